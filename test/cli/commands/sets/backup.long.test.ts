import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { type CliFixture, startCliFixture, waitForResult } from '#test/support/cli/fixture.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';
import { FAULTS, type FaultName } from '#test/support/sets/endpoint-faults.ts';

const built = existsSync(join(import.meta.dirname, '../../../../dist/ledgerhold.js'));
const describeHere = built
  ? describeWithPostgres
  : (name: string, tests: () => void) => describe.skip(`${name} (dist is not built)`, tests);

describeHere('backup of a running validator', () => {
  let fixture: CliFixture;
  const cli: CliFixture['run'] = (args, env) => fixture.run(args, env);
  const setsNow = async () => ((await cli(['sets'])).json['sets'] as { set: string }[]).length;

  beforeAll(async () => {
    fixture = await startCliFixture();
  });
  afterAll(() => fixture.stop());

  test('`backup` is idempotent for the same scheduled time', async () => {
    const first = await cli(['backup', '--slot', '2026-11-21T10:00:00+01:00', '--reason', 'pre-upgrade']);
    expect(first.json).toMatchObject({
      ok: true,
      code: 'SEALED',
      set: first.json['set'],
      slot: '2026-11-21T09:00:00Z',
    });
    const again = await cli(['backup', '--slot', '2026-11-21T09:00:00Z']);
    expect(again.json).toMatchObject({ ok: true, code: 'ALREADY_SEALED', set: first.json['set'] });
    const proof = await cli(['verify', '--deep', '--identity', 'identity.txt']);
    expect(proof.json).toMatchObject({ ok: true, code: 'PROVEN_DEEP' });
    const doctor = await cli(['doctor', '--identity', 'identity.txt']);
    expect(doctor.json).toMatchObject({ ok: true, code: 'HEALTHY' });
  });

  test('`backup` warns if the Splice network’s public information API (Scan) is unreachable', async () => {
    const yaml = fixture.yaml.replace('    identities:', '    scan: http://127.0.0.1:9\n    identities:');
    const outcome = await cli(['backup', '--slot', 'scan-away', '--config', await fixture.config('scan.yaml', yaml)]);
    expect(outcome.json).toMatchObject({ ok: true, code: 'SEALED' });
    const reported = expect.stringMatching(/identities\.serial is unavailable: /);
    expect(outcome.json['warnings']).toContainEqual(reported);
    expect(outcome.stderr).toEqual(reported);
  });

  /** Starts a run with a limit to its speed; resolves once it has claimed its slot. */
  const claimed = async (slot: string, rateLimit: string) => {
    const yaml = fixture.yaml.replace('protocol: splice', `protocol: splice\n    rateLimit: ${rateLimit}`);
    const run = fixture.start(['backup', '--config', await fixture.config(`${slot}.yaml`, yaml), '--slot', slot]);
    const result = waitForResult(run);
    const lease = join(fixture.folder, 'vault/leases/validator-1', slot);
    const findLease = async () => (await readdir(lease).catch(() => [])).find((name) => /^\d+\.json$/.test(name));
    await pollUntilDefined(findLease, `a lease of ${slot}`);
    return { run, result };
  };

  test('two overlapping runs for one scheduled time make one backup', async () => {
    const before = await setsNow();
    const { run, result } = await claimed('twice', '200 kB/s');
    run.kill('SIGSTOP');
    const second = await cli(['backup', '--slot', 'twice']).finally(() => run.kill('SIGCONT'));
    expect(second).toMatchObject({ status: 4, json: { code: 'SLOT_RUNNING' } });
    expect(await result).toMatchObject({ status: 0, json: { code: 'SEALED' } });
    expect(await setsNow()).toBe(before + 1);
  });

  test.each<[FaultName, string]>([
    ['withheld', 'KeysNotGivenOut'],
    ['not-found', 'IdentitiesNotServed'],
    ['unauthorized', 'NotAnAdministrator'],
  ])('if fetching a validator’s identity keys fails (%s), its databases are still backed up', async (fault, name) => {
    const before = await setsNow();
    fixture.validator.fail(FAULTS[fault]);
    const result = await cli(['backup', '--slot', `fault-${fault}`]).finally(() => fixture.validator.fail(undefined));
    const reported = { name, message: expect.any(String), remedy: expect.any(String) };
    expect(result.json).toMatchObject({
      ok: false,
      code: 'SEALED_WITHOUT_IDENTITIES',
      verdict: 'proven',
      error: reported,
    });
    expect(result.status).toBe(4);
    expect(await setsNow()).toBe(before + 1);
    expect((await cli(['verify', '--deep', '--identity', 'identity.txt'])).json).toMatchObject({
      code: 'PROVEN_DEEP',
    });
    expect(result.stdout + result.stderr).not.toContain(fixture.secret);
  });

  test.each([
    [
      'a server that is down',
      { PARTICIPANT_DB_URL: 'postgres://u:sentinel-pw@127.0.0.1:1/participant' },
      'DatabaseUnavailable',
      4,
    ],
    ['a database that is not there', { PARTICIPANT_DB_URL: '/nowhere' }, 'NoSuchDatabase', 2],
    ['a variable that is not set', { PARTICIPANT_DB_URL: '' }, 'SecretMissing', 2],
    ['the app’s database twice', { PARTICIPANT_DB_URL: '/validator' }, 'ConfigInvalid', 2],
    ['another component’s database', { PARTICIPANT_DB_URL: '/postgres' }, 'WrongDatabase', 1],
  ])('a backup with %s fails with a specific error, and leaks no password', async (_what, env, name, exit) => {
    const url = env.PARTICIPANT_DB_URL;
    const meant = url.startsWith('/') ? fixture.network.participantUrl.replace(/\/participant$/, url) : url;
    const result = await cli(['backup', '--slot', 'bad-database'], { PARTICIPANT_DB_URL: meant });
    expect(result.json).toMatchObject({ ok: false, error: { name } });
    expect(result.status).toBe(exit);
    expect(result.stdout + result.stderr).not.toContain('sentinel-pw');
  });

  test('backup refuses a participant whose id differs from the one in the config', async () => {
    const yaml = fixture.yaml.replace(
      'protocol: splice',
      `protocol: splice\n    participant: PAR::other::1220${'0'.repeat(64)}`,
    );
    const result = await cli(['backup', '--config', await fixture.config('foreign.yaml', yaml)]);
    expect(result.json).toMatchObject({ ok: false, error: { name: expect.stringMatching(/^Foreign/) } });
    expect(result.status).toBe(1);
  });

  test('an interrupted run exits with 130, leaves no partial backup, and can be repeated', async () => {
    const before = await setsNow();
    const { run, result } = await claimed('interrupted', '2 kB/s');
    await sleep(500);
    run.kill('SIGINT');
    expect(await result).toMatchObject({ status: 130, json: { ok: false, code: 'INTERRUPTED' } });
    expect(await setsNow()).toBe(before);
    // Kept for the day on which the disk is full.
    expect(await readdir(join(fixture.folder, 'vault/.ledgerhold-tmp'))).toEqual(['reserve']);
    expect((await cli(['status'])).json).toMatchObject({ nodes: [{ failed: { slot: 'interrupted' } }] });
    const again = await cli(['backup', '--slot', 'interrupted']);
    expect(again.json).toMatchObject({ code: 'SEALED', fence: 2 });
  });

  test('a database with an unknown schema is backed up, with exit code 3', async () => {
    const client = await connectPostgres(fixture.network.appUrl);
    const schema = (
      await client.query("SELECT schemaname FROM pg_tables WHERE tablename = 'store_last_ingested_offsets'")
    ).rows[0].schemaname;
    await fixture.network.load.stop();
    const rename = (from: string, to: string) =>
      client.query(`ALTER TABLE "${schema}".store_last_ingested_offsets RENAME COLUMN ${from} TO ${to}`);
    await rename('last_ingested_offset', 'newest_offset');
    const result = await cli(['backup', '--slot', 'unknown-schema']);
    await rename('newest_offset', 'last_ingested_offset');
    await client.end();
    expect(result.status).toBe(3);
    expect(result.json).toMatchObject({ ok: false, code: 'SEALED_UNPROVEN', verdict: 'unknown' });
    expect((await cli(['verify'])).status).toBe(3);
  });

  test('backup warns on every run if encryption is off', async () => {
    const yaml = fixture.yaml.replace(/encryption: .*/, 'encryption: none').replace('./vault', './clear');
    const result = await cli(['backup', '--config', await fixture.config('clear.yaml', yaml)]);
    expect(result.status).toBe(0);
    expect(result.stderr).toContain('warning: encryption: none');
    const names = await readdir(join(fixture.folder, 'clear'), { recursive: true });
    expect(names.filter((name) => name.endsWith('.age'))).toEqual([]);
  });

  test('`backup` puts no secret or node key in its output or in the vault’s metadata files', async () => {
    const { stdout, stderr } = await cli(['backup', '--slot', 'sentinel']);
    const keys = fixture.network.who.keys.map(({ keyPair }) => Buffer.from(keyPair).toString('base64'));
    const vault = join(fixture.folder, 'vault');
    const files = (await readdir(vault, { recursive: true })).filter((name) => /\.(json|pem|sig)$/.test(name));
    const texts = await Promise.all(files.map((name) => readFile(join(vault, name), 'latin1')));
    for (const secret of [fixture.secret, ...keys]) expect([stdout, stderr, ...texts].join()).not.toContain(secret);
  });
});
