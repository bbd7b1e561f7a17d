import { existsSync } from 'node:fs';
import { chmod, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { Instant } from '#core/names.ts';
import type { LeftOut } from '#core/restore/left-out.ts';
import type { LeftoverDatabase } from '#core/restore/leftover-databases.ts';
import { RestorePlan } from '#core/restore/plan.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import { type CliFixture, readText, startCliFixture } from '#test/support/cli/fixture.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';
import { appendRestoreEntryForPlan } from '#vault/records/restores.ts';

const built = existsSync(join(import.meta.dirname, '../../../../dist/ledgerhold.js'));
const describeHere = built
  ? describeWithPostgres
  : (name: string, tests: () => void) => describe.skip(`${name} (dist is not built)`, tests);

const STRANGER = ['--vault', 'vault', '--public-key', 'public-key.pem', '--config', 'none.yaml'];

describeHere('restore and restore test from the command line', () => {
  let fixture: CliFixture;
  const cli: CliFixture['run'] = (args) => fixture.run(args);

  beforeAll(async () => {
    // More than is read of a dump before anything is restored.
    fixture = await startCliFixture({ megabytes: 8 });
    await ask(
      'CREATE TABLE public.names (name text)',
      'CREATE ROLE modest LOGIN CREATEDB',
      `CREATE FUNCTION public.low(text) RETURNS text LANGUAGE internal IMMUTABLE STRICT AS 'lower'`,
      'CREATE UNIQUE INDEX once ON public.names (public.low(name))',
    );
    expect((await cli(['backup'])).json).toMatchObject({ code: 'SEALED' });
  });
  afterAll(() => fixture.stop());

  test('an extracted file has its original bytes, is readable only by its owner, and overwrites nothing', async () => {
    const only = ['restore', '--only', 'identities', '--to', 'identities.json', '--identity', 'identity.txt'];
    expect(await cli(only)).toMatchObject({ status: 0, json: { code: 'WRITTEN', set: 'validator-1/1' } });
    expect(JSON.parse(await readText(fixture, 'identities.json'))).toMatchObject({ id: fixture.network.who.id });
    expect((await stat(join(fixture.folder, 'identities.json'))).mode & 0o777).toBe(0o600);
    expect(await cli(only)).toMatchObject({ status: 2, json: { code: 'FILE_EXISTS' } });
  });

  test.each([
    [['restore'], 2, 'USAGE_ERROR'],
    [['restore', '--only', 'particpant', '--to', 'x'], 2, 'USAGE_ERROR'],
    [['restore', '--only', 'participant', '--to', 'x'], 2, 'IDENTITY_NEEDED'],
    [['restore', 'plan', '--only', 'participant', '--out', 'x'], 5, 'PARTIAL_RESTORE'],
    [['restore', 'plan', '--to', '2020-01-01', '--out', 'x'], 5, 'NO_SAFE_SET'],
    [['restore', 'plan', '--set', '7', '--out', 'x'], 2, 'NO_SUCH_SET'],
    [['restore', 'plan', '--to', 'noon', '--out', 'x'], 2, 'USAGE_ERROR'],
    [['restore', 'apply', 'identity.txt'], 2, 'PLAN_UNREADABLE'],
    [['restore', 'apply', 'absent.json'], 2, 'USAGE_ERROR'],
    [['drill'], 2, 'IDENTITY_NEEDED'],
  ])('the restore command %j is refused with exit code %i, and writes nothing', async (args, status, code) => {
    const result = await cli(args);
    expect([result.status, result.json.code]).toEqual([status, code]);
    expect(existsSync(join(fixture.folder, 'x'))).toBe(false);
    expect(result.stdout + result.stderr).not.toContain('AGE-SECRET-KEY');
  });

  test('a restore test’s result is stored, and shown by verify and status', async () => {
    const drilled = await cli(['drill', '--identity', 'identity.txt', '--jobs', '3']);
    expect(drilled).toMatchObject({
      status: 0,
      json: { code: 'DRILL_PASSED', record: 'drills/validator-1/00000001.json' },
    });
    expect((await cli(['verify', '--all'])).json).toMatchObject({ code: 'PROVEN' });
    expect((await cli(['status'])).json).toMatchObject({ nodes: [{ drill: { outcome: 'passed' } }] });
  });

  test('a restore test that cannot be recorded still reports its result', async () => {
    const records = join(fixture.folder, 'vault/drills');
    const aside = join(fixture.folder, 'aside');
    await rename(records, aside);
    await writeFile(records, 'no folder');
    const drilled = await cli(['drill', '--identity', 'identity.txt']);
    await rm(records);
    await rename(aside, records);
    expect(drilled).toMatchObject({
      status: 2,
      json: { ok: false, code: 'DRILL_PASSED', record: null },
      stdout: expect.stringContaining('"unrecorded":"InvalidKey: '),
    });
  });

  test('a restore test runs the user’s --start command with owner rights on the restored databases', async () => {
    const command = `sh -c 'psql -c "ALTER TABLE names ADD more int" "$DRILL_PARTICIPANT_URL" && test -z "$VALIDATOR_SECRET"'`;
    const result = await cli(['drill', '--identity', 'identity.txt', '--start', command]);
    expect(result).toMatchObject({ status: 0, json: { code: 'DRILL_PASSED' } });
    expect(result.stderr).toContain('must not reach the live network');
    const { steps } = result.json as unknown as { readonly steps: readonly { name: string; outcome: string }[] };
    expect(steps.at(-1)).toMatchObject({ name: 'start the node', outcome: 'passed' });
    expect(await cli(['drill', '--stay', '5 minutes'])).toMatchObject({ status: 2, json: { code: 'USAGE_ERROR' } });
  });

  test('a restore plan says why it could not query the database server', async () => {
    const url = Object.assign(new URL(fixture.env['PARTICIPANT_DB_URL'] ?? ''), { password: 'wrong' }).href;
    const planned = await fixture.run(['restore', 'plan', '--out', 'unasked.json'], { PARTICIPANT_DB_URL: url });
    expect(planned.json['plan']).toMatchObject({
      foreseen: expect.arrayContaining([
        expect.objectContaining({
          component: 'participant',
          what: 'a connection to the server',
          why: expect.stringContaining('password authentication failed'),
        }),
      ]),
    });
  });

  test('the vault, public key and decryption key are enough to test a restore and to get the files', async () => {
    const drilled = await cli(['drill', '--identity', 'identity.txt', ...STRANGER]);
    expect(drilled).toMatchObject({ status: 0, json: { code: 'DRILL_PASSED', record: null } });
    const planned = await cli(['restore', 'plan', '--out', 'stranger.json', ...STRANGER]);
    expect(planned).toMatchObject({
      status: 0,
      json: { plan: { components: [{}, { target: { kind: 'file' } }, {}] } },
    });
    const { foreseen } = planned.json['plan'] as { foreseen: { make: string }[] };
    const makes = foreseen.map(({ make }) => make);
    // `pg_restore --create` creates the databases, and only then has their settings.
    expect(makes.filter((make) => make.startsWith('CREATE DATABASE '))).toEqual([]);
    expect(new Set(makes).size).toBe(makes.length);
    expect(await cli(['restore', 'apply', 'stranger.json', '--fenced'])).toMatchObject({ status: 2 });
  });

  test('a stopped node is restored from a plan, and the restore can be undone', async () => {
    const apply = ['restore', 'apply', 'plan.json', '--identity', 'identity.txt'];
    expect(await cli(['restore', 'plan', '--out', 'plan.json'])).toMatchObject({
      status: 0,
      json: { code: 'PLANNED' },
    });
    expect(await cli(apply)).toMatchObject({ status: 5, json: { code: 'FENCE_MISSING' } });
    expect(await cli([...apply, '--fenced'])).toMatchObject({ status: 5, json: { code: 'TARGET_IN_USE' } });
    expect(await cli([...apply, '--dry-run'])).toMatchObject({ status: 0, json: { code: 'PREVIEWED' } });
    expect(await cli([...apply, '--dry-run', '--fenced'])).toMatchObject({ status: 5, json: { code: 'PREVIEWED' } });
    for (const jobs of ['0', '1.5', 'all']) expect(await cli([...apply, '--jobs', jobs])).toMatchObject({ status: 2 });
    await fixture.network.halt();
    const ahead = await ledgerEnd();
    expect(await cli([...apply, '--dry-run'])).toMatchObject({ status: 0, json: { code: 'PREVIEWED' } });
    expect(await ledgerEnd()).toBe(ahead);
    const mend = await damageEndOf('participant.dump');
    const failed = await cli([...apply, '--fenced', '--jobs', '1']);
    expect(failed).toMatchObject({ status: 1, json: { ok: false } });
    await mend();
    expect(failed.stderr).toContain('database validator_validator-1-1 is restored, next to the database in use');
    expect(failed.stderr).toContain('ledgerhold restore apply plan.json --fenced --undo');
    // Of the damaged one there is as much as was read before the damage.
    expect(await left()).toContainEqual(['validator_validator-1-1', 'unfinished', true]);
    expect(await cli([...apply, '--fenced'])).toMatchObject({
      status: 0,
      json: {
        code: 'RESTORED',
        undo: 'ledgerhold restore apply plan.json --fenced --undo',
        remove: 'ledgerhold restore remove validator_before_validator-1-1 participant_before_validator-1-1',
        databases: [{ database: 'validator' }, { keptAs: 'participant_before_validator-1-1' }],
      },
    });
    expect(await ledgerEnd()).toBeLessThan(ahead);
    expect(await cli([...apply, '--fenced'])).toMatchObject({ status: 0, json: { code: 'RESTORED' } });
    expect(await cli([...apply, '--fenced', '--undo'])).toMatchObject({ status: 0, json: { code: 'UNDONE' } });
    expect(await ledgerEnd()).toBe(ahead);
    expect(await cli([...apply, '--fenced', '--undo'])).toMatchObject({ status: 0, json: { code: 'UNDONE' } });
    expect(await left()).toEqual([
      ['participant_validator-1-1', 'taken-back', true],
      ['validator_validator-1-1', 'taken-back', true],
    ]);
    expect(await cli(['restore', 'remove', 'participant'])).toMatchObject({
      status: 5,
      json: { code: 'NOT_LEFT_OVER' },
    });
    const both = ['participant_validator-1-1', 'validator_validator-1-1'];
    expect(await cli(['restore', 'remove', ...both])).toMatchObject({ status: 0, json: { code: 'REMOVED' } });
    expect(await left()).toEqual([]);
    // The databases do not show any more that there was a restore, but the vault does.
    expect(await cli([...apply, '--fenced', '--undo'])).toMatchObject({ status: 3, json: { code: 'NOT_UNDONE' } });
    const { json } = await cli(['status']);
    expect(json['nodes']).toMatchObject([{ restored: { n: 2, act: 'undone', set: 'validator-1/1' } }]);
    expect(await cli(['verify', '--public-key', 'public-key.pem'])).toMatchObject({ status: 0 });
  });

  test('with two-person approval on, a restore needs someone else to approve the exact plan', async () => {
    const config = await fixture.config('two.yaml', `${fixture.yaml}\nrestore: { people: 2 }\n`);
    const two = (...args: string[]) => cli(['restore', ...args, '--config', config]);
    expect(await two('plan', '--out', 'agreed.json')).toMatchObject({ status: 0 });
    const apply = ['apply', 'agreed.json', '--identity', 'identity.txt'];
    const missing = { status: 5, json: { code: 'APPROVAL_MISSING' } };
    expect(await two(...apply, '--fenced')).toMatchObject(missing);
    expect(await two('approve', 'agreed.json', '--because', 'the disk is broken')).toMatchObject({
      status: 0,
      json: { code: 'APPROVED', approval: { act: 'approved' } },
    });
    // The same user does not count twice.
    expect(await two(...apply, '--fenced')).toMatchObject(missing);
    const plan = RestorePlan.parse(JSON.parse(await readText(fixture, 'agreed.json')));
    const vault = createFolderVault(join(fixture.folder, 'vault'));
    const signer = await createKeyFileSigner(join(fixture.folder, 'signing-key.pem'));
    const [at, until] = [0, 3_600_000].map((more) => Instant.parse(new Date(Date.now() + more).toISOString()));
    if (at === undefined || until === undefined) throw new Error('no time');
    await appendRestoreEntryForPlan(vault, signer, plan, {
      act: 'approved',
      at,
      until,
      user: 'somebody',
      by: 'somebody else',
    });
    expect(await two(...apply)).toMatchObject({ status: 5, json: { code: 'FENCE_MISSING' } });
    await writeFile(join(fixture.folder, 'changed.json'), JSON.stringify({ ...plan, loses: [] }));
    expect(await two('apply', 'changed.json', '--fenced')).toMatchObject(missing);
  });

  test('restoring only a Canton node’s database is refused until its app’s database is restored too', async () => {
    const restore = async (only: string) => {
      const planned = await cli(['restore', 'plan', '--only', only, '--out', `${only}.json`]);
      if (planned.status !== 0) return planned;
      return cli(['restore', 'apply', `${only}.json`, '--identity', 'identity.txt', '--fenced']);
    };
    expect(await restore('participant')).toMatchObject({ status: 5, json: { code: 'PARTIAL_RESTORE' } });
    expect(await restore('validator-app')).toMatchObject({ status: 0, json: { code: 'RESTORED' } });
    expect(await restore('participant')).toMatchObject({
      status: 0,
      json: { databases: [{ database: 'validator' }, { database: 'participant' }] },
    });
    expect(await restore('participant')).toMatchObject({ status: 5, json: { code: 'PARTIAL_RESTORE' } });
  });

  test('a restore is incomplete while an index that needs a superuser is missing', async () => {
    const { server } = fixture.network;
    const env = {
      VALIDATOR_DB_URL: server.url('validator', 'modest'),
      PARTICIPANT_DB_URL: server.url('participant', 'modest'),
    };
    await ask(
      'ALTER DATABASE validator OWNER TO modest',
      'ALTER DATABASE participant OWNER TO modest',
      `ALTER ROLE modest PASSWORD '${server.password}'`,
    );
    expect(await fixture.run(['restore', 'plan', '--out', 'modest.json'], env)).toMatchObject({ status: 0 });
    const apply = ['restore', 'apply', 'modest.json', '--identity', 'identity.txt', '--fenced'];
    const { status, json } = await fixture.run(apply, env);
    expect([status, json.code]).toEqual([1, 'RESTORED_INCOMPLETE']);
    const [, participant] = json['databases'] as { leftOut: LeftOut[] }[];
    expect(participant?.leftOut.map(({ what }) => what)).toEqual(['FUNCTION public.low(text)', 'INDEX public.once']);
  });

  /** Runs statements in the participant's database, as a superuser. */
  async function ask(...statements: string[]): Promise<void> {
    const client = await connectPostgres(fixture.network.participantUrl);
    for (const statement of statements) await client.query(statement);
    await client.end();
  }

  /** Changes the last byte of an artifact; returns what changes it back. */
  async function damageEndOf(name: string): Promise<() => Promise<void>> {
    const files = await readdir(join(fixture.folder, 'vault/sets/validator-1/runs'), { recursive: true });
    const file = files.find((each) => basename(each).startsWith(name)) ?? '';
    const path = join(fixture.folder, 'vault/sets/validator-1/runs', file);
    const bytes = await readFile(path);
    await chmod(path, 0o600);
    await writeFile(path, Buffer.concat([bytes.subarray(0, -1), Buffer.of((bytes.at(-1) ?? 0) ^ 1)]));
    return () => writeFile(path, bytes);
  }

  /** What `status` says that restores have left. */
  async function left() {
    const [node] = (await cli(['status'])).json['nodes'] as { leftDatabases: LeftoverDatabase[] }[];
    return node?.leftDatabases.map(({ database, kind, removable }) => [database, kind, removable]);
  }

  test('a restore plan that was edited is not applied', async () => {
    await cli(['restore', 'plan', '--out', 'sound.json']);
    const plan = await readText(fixture, 'sound.json');
    await writeFile(join(fixture.folder, 'changed.json'), plan.replace('/participant.dump', '/validator-app.dump'));
    const result = await cli(['restore', 'apply', 'changed.json', '--fenced', '--identity', 'identity.txt']);
    expect([result.status, result.json.code]).toEqual([5, 'PLAN_OUTDATED']);
  });

  async function ledgerEnd(): Promise<number> {
    const client = await connectPostgres(fixture.network.participantUrl);
    const { rows } = await client.query<{ end: string }>('SELECT ledger_end AS end FROM participant.lapi_parameters');
    await client.end();
    return Number(rows[0]?.end);
  }
});
