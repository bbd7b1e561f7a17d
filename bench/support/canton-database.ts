import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateAgeIdentity } from '../../src/io/age.ts';

/** The tables of a participant that grow with every transaction. */
const GROWING_TABLES = [
  'common_sequenced_events',
  'lapi_command_completions',
  'lapi_events_activate_contract',
  'lapi_events_deactivate_contract',
  'lapi_filter_activate_stakeholder',
  'lapi_filter_deactivate_stakeholder',
  'lapi_update_meta',
  'par_active_contracts',
  'par_command_deduplication',
  'par_contracts',
  'par_fresh_submitted_transaction',
  'par_journal_requests',
];

/** So many copies of the recorded transactions make a gigabyte of tables and indexes. */
const COPIES_PER_GIGABYTE = 1900;

/** In each copy, offsets and times move on, ids get a new beginning, and half of each payload is random. */
const buildCopySql = (first: number, last: number): string => `
  CREATE FUNCTION pg_temp.noise(size int) RETURNS bytea LANGUAGE sql AS $$
    SELECT substr(string_agg(sha512(float8send(random())), ''), 1, size) FROM generate_series(0, size / 64) $$;
  SELECT format('INSERT INTO %s OVERRIDING SYSTEM VALUE SELECT %s FROM generate_series(${first}, ${last}) n, %1$s
      WHERE xmin = (SELECT xmin FROM %1$s WHERE ctid = ''(0,1)'') ORDER BY n',
    attrelid::regclass, string_agg(format(CASE
      WHEN atttypid = 'bigint'::regtype THEN '%I + n * 1000000000::bigint'
      WHEN atttypid = 'bytea'::regtype THEN 'overlay(%1$I PLACING pg_temp.noise(length(%1$I) / 2) FROM 1)'
      WHEN atttypid = 'varchar'::regtype AND attname ~ 'command_id|submission_id|hash'
        THEN 'overlay(%1$I PLACING md5(%1$I || n) FROM 1)'
      ELSE '%I' END, attname), ', ' ORDER BY attnum))
  FROM pg_attribute WHERE attnum > 0 AND attrelid = ANY ('{${GROWING_TABLES.join(',')}}'::regclass[])
  GROUP BY attrelid \\gexec`;

/** Fills an empty database with the recorded dump of a Canton participant, and repeats its transactions. */
export function fillCantonDatabase(tools: string, url: string, recordedDump: string, gigabytes: number): void {
  execFileSync(join(tools, 'pg_restore'), ['--no-owner', '--no-privileges', `--dbname=${url}`, recordedDump]);
  growCantonDatabase(tools, url, 0, gigabytes);
}

/** Adds transactions until a database of `from` gigabytes has `to`. */
export function growCantonDatabase(tools: string, url: string, from: number, to: number): void {
  const input = buildCopySql(Math.ceil(from * COPIES_PER_GIGABYTE) + 1, Math.ceil(to * COPIES_PER_GIGABYTE));
  execFileSync(join(tools, 'psql'), ['-Xq', '--set=ON_ERROR_STOP=1', url], { input });
}

/** Writes new keys, and a config for a participant with this database. `more` has further keys of the config. */
export async function writeParticipantConfig(cwd: string, url: string, more: object = {}): Promise<void> {
  const { identity, recipient } = await generateAgeIdentity();
  writeFileSync(join(cwd, 'identity.txt'), `${identity}\n`, { mode: 0o600 });
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync(join(cwd, 'signing-key.pem'), privateKey.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 });
  writeFileSync(join(cwd, 'url.txt'), url, { mode: 0o600 });
  const participant = { postgres: { url: { file: './url.txt' } } };
  const config = {
    network: 'bench',
    vault: { folder: './vault' },
    encryption: { recipients: [recipient] },
    signing: { keyFile: './signing-key.pem' },
    nodes: [{ name: 'node', protocol: 'canton', every: '4 hours', components: { participant } }],
    ...more,
  };
  writeFileSync(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
}
