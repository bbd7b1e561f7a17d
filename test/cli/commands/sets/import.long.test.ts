import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { VALIDATOR_APP_SCHEMA } from '#cli/demo/network/schema.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { requireParticipantId } from '#protocols/canton/positions.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { serve } from '#test/support/loopback.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { fillCantonNode, RECORDED_AT, runSql } from '#test/support/sets/canton-databases.ts';
import { CANTON_ROLES, loadRecordedFacts } from '#test/support/sets/canton-facts.ts';
import { buildIdentitiesDump } from '#test/support/sets/identities.ts';

/** Sets the time in the header of a custom-format dump: seven integers, of a sign and four bytes each. */
function setDumpTime(file: string, at: Date): void {
  const dump = readFileSync(file);
  // From archive version 1.15 on, the compression takes one byte instead of five.
  const start = dump.readUInt8(6) < 15 ? 16 : 12;
  const time = [at.getUTCSeconds(), at.getUTCMinutes(), at.getUTCHours()];
  const date = [at.getUTCDate(), at.getUTCMonth(), at.getUTCFullYear() - 1900];
  for (const [n, value] of [...time, ...date, 0].entries()) dump.writeUInt32LE(value, start + 5 * n + 1);
  writeFileSync(file, dump);
}

/** Set a is in the right order, and set b has the sequencer first. The validator app has no data yet. */
async function writeDumps(folder: string): Promise<void> {
  const server = await startTestPostgres();
  let seconds = 0;
  const writeDump = (database: string, fill: (database: string) => void) => {
    const file = join(folder, `${database}.dump`);
    runSql(server, 'postgres', `CREATE DATABASE "${database}"`);
    fill(database);
    execFileSync(join(server.tools, 'pg_dump'), ['-Fc', '-f', file, server.url(database)]);
    seconds += 1;
    setDumpTime(file, new Date(RECORDED_AT.getTime() + seconds * 1000));
  };
  try {
    for (const set of ['a', 'b'] as const)
      for (const role of CANTON_ROLES)
        writeDump(`${set}-${role}`, (database) => fillCantonNode(server, database, role, set));
    writeDump('validator', (database) => runSql(server, database, VALIDATOR_APP_SCHEMA));
  } finally {
    await server.stop();
  }
}

describeWithPostgres('import of dumps', () => {
  let dumps = '';
  beforeAll(async () => {
    dumps = mkdtempSync(join(tmpdir(), 'ledgerhold-dumps-'));
    await writeDumps(dumps);
  });
  afterAll(() => rmSync(dumps, { recursive: true }));

  let cwd = '';
  beforeEach(async () => {
    cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-import-'));
    await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
    cpSync(dumps, cwd, { recursive: true });
    const component = (role: string) => `      ${role}: { postgres: { url: { env: DATABASE_${role} } } }`;
    writeFileSync(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
timeZone: UTC
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: sync
    protocol: canton
    components:
${CANTON_ROLES.map(component).join('\n')}
`,
    );
  });
  afterEach(() => rmSync(cwd, { recursive: true, force: true }));

  /** No server is there: nothing may ask one. */
  const env = Object.fromEntries(
    CANTON_ROLES.map((role) => [`DATABASE_${role}`, `postgres://node:${randomUUID()}@127.0.0.1:1/${role}`]),
  );
  const cli = (now: string, ...args: string[]) =>
    runCli([...args, '--json'], { cwd, env: { ...process.env, ...env }, now: () => new Date(now) });
  const filesOf = (set: string) => CANTON_ROLES.map((role) => `${role}=${set}-${role}.dump`);

  test('import stores correctly ordered dumps as a verified backup, dated like the dumps', async () => {
    const done = await cli('2026-11-22T07:00:00Z', 'import', ...filesOf('a'));
    expect(done.json()).toMatchObject({ code: 'SEALED', set: 'sync/1' });
    const status = await cli('2026-11-22T08:00:00Z', 'status');
    const [node] = status.json()['nodes'] as { rpoSeconds: Record<string, number> }[];
    expect(Object.values(node?.rpoSeconds ?? {}).map((age) => Math.round(age / 3600))).toEqual([25, 25, 25]);
    const proved = await cli('2026-11-22T08:00:00Z', 'verify', '--deep');
    expect(proved.json()).toMatchObject({ code: 'PROVEN_DEEP' });
    expect((await cli('2026-11-22T08:00:00Z', 'drill')).json()).toMatchObject({ code: 'DRILL_PASSED' });
    const again = await cli('2026-11-22T08:00:00Z', 'import', ...filesOf('a').toReversed(), '--node', 'sync');
    expect({ exit: again.exit, code: again.json()['code'] }).toEqual({ exit: 5, code: 'NEWER_SET_THERE' });
    const late = await cli('2026-12-23T08:00:00Z', 'restore', 'plan');
    // Past the age limit, which is waived because the sequencer is in the set.
    expect(late.json()).toMatchObject({ code: 'PLANNED', plan: { accepted: [{ hazard: 'old' }] } });
  });

  test('`import` accepts a Splice validator’s existing dumps however old, and newer ones afterwards', async () => {
    const id = requireParticipantId(loadRecordedFacts('a').participant);
    await using validator = await serve((_request, response) =>
      response.end(JSON.stringify({ ...buildIdentitiesDump(), id })),
    );
    const config = readFileSync(join(cwd, 'ledgerhold.yaml'), 'utf8');
    const splice = `protocol: splice
    identities: { url: ${validator.origin}, auth: { unsafe: { user: administrator, audience: https://example.com } } }
    components:
      participant: { postgres: { url: { env: DATABASE_participant } } }
      validator-app: { postgres: { url: { env: DATABASE_sequencer } } }
`;
    writeFileSync(join(cwd, 'ledgerhold.yaml'), config.replace(/protocol: canton[^]*/, splice));
    const files = { participant: 'a-participant.dump', 'validator-app': 'validator.dump' };
    const words = Object.entries(files).map(([component, file]) => `${component}=${file}`);
    const importedAt = async (now: string) => (await cli(now, 'import', ...words)).json();
    expect(await importedAt('2026-11-30T07:00:00Z')).toMatchObject({ set: 'sync/1' });
    for (const file of Object.values(files)) setDumpTime(join(cwd, file), new Date('2026-11-22T07:25:52Z'));
    expect(await importedAt('2026-11-30T08:00:00Z')).toMatchObject({ set: 'sync/2' });
  });

  test('import takes a SQL dump’s date from its file name, its mtime or --dumped-at', async () => {
    const config = readFileSync(join(cwd, 'ledgerhold.yaml'), 'utf8');
    writeFileSync(join(cwd, 'ledgerhold.yaml'), config.replaceAll(/ +(?:mediator|sequencer):.*\n/g, ''));
    const named = 'participant-2026-11-21T09:00:00+01:00.dump';
    execFileSync('pg_restore', ['-f', named, 'b-participant.dump'], { cwd });
    execFileSync('pg_restore', ['-f', 'older.sql', 'a-participant.dump'], { cwd });
    const now = '2026-11-22T08:00:00Z';
    const readRpo = async () => ((await cli(now, 'status')).json()['nodes'] as { rpoSeconds: object }[])[0]?.rpoSeconds;
    expect((await cli(now, 'import', `participant=${named}`)).json()).toMatchObject({ code: 'SEALED' });
    expect(await readRpo()).toEqual({ participant: 24 * 3600 });
    expect((await cli(now, 'verify', '--deep')).json()).toMatchObject({ code: 'PROVEN_DEEP' });
    expect((await cli(now, 'drill')).json()).toMatchObject({ code: 'DRILL_PASSED' });
    utimesSync(join(cwd, 'older.sql'), new Date(now), new Date(now));
    expect((await cli(now, 'import', 'participant=older.sql')).json()).toMatchObject({
      error: { name: 'NewerSetThere', message: expect.stringMatching(/as the \S+ of participant shows/) },
    });
    const later = await cli(
      '2026-11-22T07:59:00Z',
      'import',
      'participant=older.sql',
      '--dumped-at',
      '2026-11-22T07:00',
    );
    expect(later.json()).toMatchObject({ code: 'SEALED' });
  });

  test('import refuses dumps that were taken in the wrong order', async () => {
    const refused = await cli('2026-11-22T07:00:00Z', 'import', ...filesOf('b'));
    expect({ exit: refused.exit, code: refused.json()['code'] }).toEqual({ exit: 1, code: 'ORDER_VIOLATED' });
    expect(refused.stdout).toContain('Try an older dump of the node that is ahead');
    expect((await cli('2026-11-22T07:00:00Z', 'sets')).json()).toMatchObject({ sets: [] });
    // Nothing was stored, and there is no failed run that would raise an alarm.
    expect(existsSync(join(cwd, 'vault/leases'))).toBe(false);
  });

  test('import stores nothing if any dump is unreadable', async () => {
    const files = filesOf('a').with(2, 'sequencer=nowhere.dump');
    const refused = await cli('2026-11-22T07:00:00Z', 'import', ...files);
    expect([refused.exit, refused.json()['code']]).toEqual([2, 'FILE_UNREADABLE']);
    expect(refused.stderr).not.toContain('reading');
  });

  test.each([
    ['a missing file', ['participant=a-participant.dump'], 2, /no file for mediator and sequencer/],
    ['an argument without a component name', ['a-participant.dump'], 2, /names no database of sync/],
    ['another role’s dump', [...filesOf('a').slice(1), 'participant=a-sequencer.dump'], 1, /not that of a participant/],
    ['a folder without a dump', [...filesOf('a').slice(1), 'participant=.'], 3, /folder without toc.dat/],
    ['a future date', [...filesOf('a'), '--dumped-at', '2027-01-01'], 2, /in the future/],
    ['a file that is cut off', [...filesOf('a').slice(1), 'participant=cut.dump'], 1, /damaged/],
  ])('import reports %s, and makes no backup', async (_, words, exit, message) => {
    writeFileSync(join(cwd, 'cut.dump'), readFileSync(join(cwd, 'a-participant.dump')).subarray(0, -50));
    const refused = await cli('2026-11-22T07:00:00Z', 'import', ...words);
    expect({ exit: refused.exit, printed: JSON.stringify(refused.json()) }).toEqual({
      exit,
      printed: expect.stringMatching(message),
    });
  });
});
