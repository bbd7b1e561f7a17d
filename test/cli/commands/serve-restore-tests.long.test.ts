import { chmod, mkdir, readdir, readFile, rm, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { findLastGoodRestore, getReadAt } from '#core/evidence/queries.ts';
import { testFreshBackup } from '#features/restore/drill/keyless-test.ts';
import { serveOnce } from '#features/serve/serve.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readEvidence } from '#vault/records/evidence.ts';
import { type CliFixture, startCliFixture, waitForResult } from '../../support/cli/fixture.ts';
import { loadTestContext } from '../../support/context.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { pollUntilDefined } from '../../support/processes.ts';

let fixture: CliFixture;
const stops: (() => Promise<void>)[] = [];
const at = (...names: string[]) => join(fixture.folder, ...names);

describeWithPostgres('automatic restore tests under serve', () => {
  beforeAll(async () => {
    fixture = await startCliFixture();
    stops.push(fixture.stop);
    await chmod(fixture.folder, 0o755);
    await mkdir(at('scratch'));
  });
  afterAll(() => Promise.all(stops.map((stop) => stop())));

  async function load(hours: number, dir = 'scratch') {
    await fixture.config(
      'ledgerhold.yaml',
      `${fixture.yaml}secondVault: { folder: second }\nrestoreTests: { every: 12 hours, dir: ${dir} }\n`,
    );
    const events: ProgressEvent[] = [];
    const clock = { now: () => new Date(Date.now() - (24 - hours) * 3_600_000) };
    const ctx = await loadTestContext({ cwd: fixture.folder, env: { ...process.env, ...fixture.env }, clock, events });
    const vault = await ctx.openVault();
    const read = async () => {
      const trust = await resolveTrustedKeys(vault, await ctx.readTrustedKeys());
      return readEvidence({ vault, network: 'acme', trust }, 'validator-1', clock.now());
    };
    return { ctx, read, log: () => events.map(({ message }) => message).join('\n') };
  }

  test('a restore test that lacks disk space does not mark the backup as failed, and says what to do', async () => {
    const { ctx, read, log } = await load(0, 'missing');
    expect(await serveOnce(ctx)).toMatchObject({ errors: [], slots: [{ end: { state: 'done' } }] });
    expect(log()).toMatch(/restore test of validator-1\/1 was not run: .*restoreTests\.dir/);
    expect(await read()).toMatchObject({ restores: [], failures: [{ task: 'restore-test' }] });
    expect(getReadAt(await read(), { seq: 1 }, 'second')).toBeDefined();
  });

  test('`serve` can run a restore test without the operator’s decryption key', async () => {
    const { ctx, read } = await load(4);
    expect((await serveOnce(ctx)).errors).toEqual([]);
    expect(await read()).toMatchObject({ restores: [{ seq: 2 }], keys: [], failures: [] });
    expect(findLastGoodRestore(await read())?.seq).toBe(2);
    expect(await readdir(at('scratch'))).toEqual([]);
    const manifest = await readFile(at('vault/sets/validator-1/manifests/00000002.json'), 'utf8');
    expect([...new Set(manifest.match(/age1\w+/g))]).toEqual(fixture.yaml.match(/age1\w+/g));
  });

  test('`serve` runs no restore test before the next one is due, unless asked to', async () => {
    const { ctx, read } = await load(8);
    await serveOnce(ctx);
    expect((await read()).restores).toHaveLength(1);
    expect(await testFreshBackup(ctx, { node: 'validator-1' })).toEqual({
      set: 'validator-1/4',
      outcome: 'passed',
    });
  });

  const MANUAL = ['restore', 'test', '--identity', 'identity.txt', '--json'];

  test.each([[[]], [['--vault', 'second']]])(
    'a manual test with %j uses `restoreTests.dir`',
    async (more: string[]) => {
      await load(8, 'missing');
      const { status, stdout } = await waitForResult(fixture.start([...MANUAL, ...more]));
      expect([status, JSON.parse(stdout).error.name]).toEqual([4, 'NoRoomForTest']);
    },
  );

  test('a manual test runs in a folder with a long path, and SIGHUP leaves nothing there', async () => {
    const dir = 'long'.repeat(20);
    await mkdir(at(dir));
    await load(8, dir);
    await writeFile(at('node.sh'), `touch ${at('started')}; exec sleep 600`);
    const child = fixture.start([...MANUAL, '--start', `sh ${at('node.sh')}`]);
    const ended = waitForResult(child);
    await pollUntilDefined(async () => (await readdir(at())).find((each) => each === 'started'), 'the node', 50);
    expect(await readdir(at(dir))).toHaveLength(1);
    child.kill('SIGHUP');
    expect([(await ended).status, await readdir(at(dir))]).toEqual([129, []]);
  });

  test('`serve` removes the folder that a power cut has left', async () => {
    const holder = at('scratch/ledgerhold-test-left/holder');
    await mkdir(join(holder, '..'));
    await writeFile(holder, 'another-host/boot/pid/1/1/nonce');
    await utimes(holder, 0, 0);
    await serveOnce((await load(8)).ctx);
    expect(await readdir(at('scratch'))).toEqual([]);
  });

  test('on a new machine, the off-site vault, public key and decryption key are enough to restore', async () => {
    await mkdir(at('new'));
    await rm(at('vault'), { recursive: true });
    const server = await startTestPostgres();
    stops.push(server.stop);
    const env = { VALIDATOR_DB_URL: server.url('validator'), PARTICIPANT_DB_URL: server.url('participant') };
    const run = async (...args: string[]) => {
      const { status, stderr } = await waitForResult(
        fixture.start([...args, '--config', 'new/ledgerhold.yaml', '--identity', 'identity.txt'], env),
      );
      return status === 0 ? 0 : stderr;
    };
    expect(await run('init', '--vault', 'second', '--public-key', 'public-key.pem')).toBe(0);
    expect(await run('restore', 'plan', '--set', '2', '--out', 'plan.json')).toBe(0);
    expect(await run('restore', 'apply', 'plan.json', '--fenced')).toBe(0);
  });
});
