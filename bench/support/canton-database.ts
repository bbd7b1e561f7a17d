import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { SCHEMA } from '#test/support/restore/toy-synchronizer.ts';

/**
 * Shaped like a real participant, with about 120 tables and 200 indexes. Twelve tables grow with every transaction:
 * four have payloads that are half random, and the others only look things up.
 */
const GROWING_TABLES = Array.from({ length: 12 }, (_, n) => ({ name: `growing_${n}`, hashes: n < 4 ? 10 : 0 }));
const IDLE_TABLES = Array.from({ length: 100 }, (_, n) => `idle_${n}`);

/** So many transactions make a gigabyte of tables and indexes. */
const TRANSACTIONS_PER_GIGABYTE = 110_000;

const TABLES = [
  SCHEMA.participant,
  'ALTER TABLE common_sequenced_events ADD PRIMARY KEY (physical_synchronizer_idx, ts);',
  ...GROWING_TABLES.map(
    ({ name }) => `CREATE TABLE ${name} (id bigint PRIMARY KEY, party int, hash bytea, payload bytea);
      CREATE INDEX ON ${name} (party, id); CREATE INDEX ON ${name} (hash);`,
  ),
  ...IDLE_TABLES.map((name, n) => `CREATE TABLE ${name} (id bigint PRIMARY KEY, name text ${n < 65 ? 'UNIQUE' : ''});`),
];

/** The newest transaction is dated now, so that the node does not count as standing still. */
function buildTransactionsSql(first: number, last: number): string[] {
  const numbers = `generate_series(${first}, ${last}) n`;
  const now = Date.now() * 1000;
  const random = 'float8send(random())';
  return [
    ...GROWING_TABLES.map(
      ({ name, hashes }) => `INSERT INTO ${name} SELECT n, n % 50, sha256(${random}),
        ${`sha512(${random}) || `.repeat(hashes)} repeat('participant::122', ${4 * hashes})::bytea FROM ${numbers};`,
    ),
    `INSERT INTO common_sequenced_events SELECT 1, ${now - last} + n FROM ${numbers};`,
    `UPDATE lapi_parameters SET ledger_end = ${last};`,
    `UPDATE lapi_ledger_end_synchronizer_index SET record_time = ${now};`,
  ];
}

function runSql(tools: string, url: string, statements: readonly string[]): void {
  execFileSync(join(tools, 'psql'), ['-Xq', '--set=ON_ERROR_STOP=1', url], { input: statements.join('\n') });
}

/** Fills an empty database with a made-up Canton participant. */
export function fillCantonDatabase(tools: string, url: string, gigabytes: number): void {
  runSql(tools, url, TABLES);
  growCantonDatabase(tools, url, 0, gigabytes);
}

/** Adds transactions until a database of `from` gigabytes has `to`. */
export function growCantonDatabase(tools: string, url: string, from: number, to: number): void {
  const count = (gigabytes: number) => Math.ceil(gigabytes * TRANSACTIONS_PER_GIGABYTE);
  runSql(tools, url, buildTransactionsSql(count(from) + 1, count(to)));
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

/** The node of that config for `restore run`. Its start command writes one event, and the file `started`. */
export function describeRestartableNode(tools: string): object {
  const now = 'extract(epoch FROM now()) * 1e6';
  const event = `INSERT INTO common_sequenced_events VALUES (1, ${now});
    UPDATE lapi_ledger_end_synchronizer_index SET record_time = ${now}`;
  // It holds its connection until the server stops.
  const toy = `PGAPPNAME=toy ${join(tools, 'psql')} -Xq -d "$(cat url.txt)" -c '${event}'`;

  return {
    name: 'node',
    protocol: 'canton',
    components: { participant: { postgres: { url: { file: './url.txt' } } } },
    deployment: {
      commands: { stop: 'true', start: `${toy} -c 'SELECT pg_sleep(600)' > /dev/null 2>&1 & touch started` },
    },
  };
}
