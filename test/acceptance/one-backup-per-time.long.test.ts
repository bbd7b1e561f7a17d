import { once } from 'node:events';
import { mkdtemp, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { type CliFixture, startCliFixture, waitForResult } from '../support/cli/fixture.ts';
import {
  expectNothingVisible,
  listFilesRecursively,
  readVaultState,
  type VaultState,
} from '../support/cli/vault-state.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { listProcesses, pollUntilDefined } from '../support/processes.ts';
import { readAllFiles } from '../support/secret-finder.ts';
import { onlyInLongRun } from '../support/seeds.ts';

/** What the files say that are new in the vault. */
type Sign = (files: readonly string[], slot: string) => boolean;

const inTheMidst: Sign = (files, slot) =>
  has('receipts/participant.start.json')(files, slot) &&
  files.some((file) => /^\.ledgerhold-tmp\/(?!reserve$)/.test(file));

const isSealed: Sign = (files) => files.some((file) => /\/manifests\/\d+\.json$/.test(file));
const LAST = 'signs the manifest';

/** How far a run has come. */
const MOMENTS: readonly (readonly [moment: string, sign: Sign])[] = [
  ['has taken its lock', (files, slot) => files.some((file) => file.startsWith(`leases/validator-1/${slot}/`))],
  ...onlyInLongRun(['starts its first component', has('receipts/identities.start.json')]),
  ...onlyInLongRun(['has stored the identities', has('identities.json.zst.age')]),
  ...onlyInLongRun(['has finished the app’s database', has('receipts/validator-app.end.json')]),
  ...onlyInLongRun(['starts the participant’s dump', has('receipts/participant.start.json')]),
  ['is in the midst of the participant’s dump', inTheMidst],
  ...onlyInLongRun(['has stored the participant’s dump', has('participant.dump.zst.age')]),
  ['has finished its last component', has('receipts/participant.end.json')],
  [LAST, (files) => files.some((file) => file.endsWith('.sig'))],
];

function has(name: string): Sign {
  return (files, slot) => files.some((file) => file.includes(`runs/${slot}/`) && file.endsWith(`/${name}`));
}

describeWithPostgres('one scheduled time', () => {
  let fixture: CliFixture;
  let before: VaultState;
  let slow: string;
  let slower: string;
  let scratch: string;
  const vault = () => join(fixture.folder, 'vault');
  const backup = (slot: string) => fixture.run(['backup', '--slot', slot]);
  const start = (slot: string, config: string) =>
    fixture.start(['backup', '--slot', slot, '--config', config], { TMPDIR: scratch });
  const isSeen = async (sign: Sign, slot: string) =>
    sign(
      (await listFilesRecursively(vault())).filter((file) => !before.files.includes(file)),
      slot,
    );
  /** Starts a run whose last dump would take a good while; resolves in the midst of it. */
  const dumpingFor = async (slot: string) => {
    const run = start(slot, slower);
    await pollUntilDefined(async () => (await isSeen(inTheMidst, slot)) || undefined, `the last dump of ${slot}`);
    return run;
  };
  /** Kills a run at a moment; resolves to its slot. A run that has sealed its set before we were done with it is not killed. */
  const killedAt = async (moment: string, sign: Sign): Promise<string> => {
    for (let n = 1; ; n += 1) {
      const slot = `${moment.replaceAll(/[^a-z]+/g, '-')}-${n}`;
      const run = start(slot, slow);
      const gone = waitForResult(run);
      const look = async () => run.exitCode !== null || (await isSeen(sign, slot)) || undefined;
      await pollUntilDefined(look, `a moment of ${slot}`);
      run.kill('SIGKILL');
      const { status } = await gone;
      // The last moment is short: its set may be whole.
      if (status === null && (moment === LAST || !(await isSeen(isSealed, slot)))) return slot;
      if (n === 20) throw new Error(`no run could be killed when it ${moment}`);
      before = await readVaultState(fixture);
    }
  };
  const dumping = async () =>
    (await listProcesses()).filter(
      ({ line }) => line.includes('pg_dump') && line.includes(`port='${fixture.network.server.port}'`),
    );

  beforeAll(async () => {
    fixture = await startCliFixture({ megabytes: 2 });
    const limited = (rate: string) =>
      fixture.yaml.replace('protocol: splice', `protocol: splice\n    rateLimit: ${rate}`);
    slow = await fixture.config('slow.yaml', limited('3 MB/s'));
    slower = await fixture.config('slower.yaml', limited('400 kB/s'));
    expect(await backup('good')).toMatchObject({ status: 0 });
  });
  afterAll(() => fixture.stop());
  beforeEach(async () => {
    scratch = await mkdtemp(join(fixture.folder, 'tmp-'));
    before = await readVaultState(fixture);
    expect(before.proof).toBe('0 PROVEN');
  });

  async function expectOneMoreSet(): Promise<void> {
    const after = await readVaultState(fixture);
    expect(after).toMatchObject({ proof: '0 PROVEN', sets: [...before.sets, expect.any(String)] });
  }

  /** Nothing goes on behind a run that has ended, and nothing of it lies about. */
  async function expectNothingLeft(): Promise<void> {
    await pollUntilDefined(async () => ((await dumping()).length === 0 ? true : undefined), 'no pg_dump remains');
    // Who is killed in the very moment may leave a folder, or what has not been written to.
    expect((await readAllFiles(scratch)).filter(({ bytes }) => bytes.length > 0)).toEqual([]);
  }

  test('a second backup for the same scheduled time is not taken, even with a different --reason', async () => {
    const first = await backup('again');
    const second = await fixture.run(['backup', '--slot', 'again', '--reason', 'pre-upgrade']);
    expect(first.json).toMatchObject({ code: 'SEALED' });
    expect(second.json).toMatchObject({
      ok: true,
      code: 'ALREADY_SEALED',
      set: first.json['set'],
      manifest: first.json['manifest'],
    });
    expect(second.status).toBe(0);
    await expectOneMoreSet();
  });

  test('three simultaneous `backup` runs make one backup; the other two exit with 0 or 4', async () => {
    const all = await Promise.all([1, 2, 3].map(() => waitForResult(fixture.start(['backup', '--slot', 'thrice']))));
    const codes = all.map(({ status, json }) => `${status} ${json.code}`).sort();
    expect(codes.filter((code) => code === '0 SEALED')).toHaveLength(1);
    for (const code of codes) expect(['0 SEALED', '0 ALREADY_SEALED', '4 SLOT_RUNNING']).toContain(code);
    await expectOneMoreSet();
  });

  test.each(MOMENTS)(
    'if a backup is killed when it %s, rerunning it gives exactly one backup',
    async (moment, sign) => {
      const slot = await killedAt(moment, sign);
      await expectNothingLeft();
      expect((await fixture.run(['status'])).json).toMatchObject({ nodes: [{ running: [] }] });
      const next = await backup(slot);
      const sealedBefore = moment === LAST && next.json.code === 'ALREADY_SEALED';
      const fence = sealedBefore ? 1 : 2;
      expect(next.json).toMatchObject({ ok: true, code: sealedBefore ? 'ALREADY_SEALED' : 'SEALED', fence });
      await expectOneMoreSet();
      const { json } = await fixture.run(['show', slot]);
      const cited = JSON.stringify([json['signed'], json['receipts']]).match(/"sets\/[^"]*\/runs\/[^"]*"/g) ?? [];
      expect(cited.length).toBeGreaterThan(8);
      expect(cited.filter((key) => !key.includes(`/runs/${slot}/${fence}/`))).toEqual([]);
    },
  );

  test.each([['SIGTERM', 143], ...onlyInLongRun(['SIGINT', 130])] as const)(
    'a backup stopped by %s during a dump exits with %i, stores nothing, and releases its lock',
    async (signal, status) => {
      const slot = signal.toLowerCase();
      const run = await dumpingFor(slot);
      const result = waitForResult(run);
      run.kill(signal);
      expect(await result).toMatchObject({
        status,
        json: { ok: false, code: 'INTERRUPTED', error: { name: 'Interrupted' } },
      });
      expect(await readdir(scratch)).toEqual([]);
      await expectNothingLeft();
      const after = await readVaultState(fixture);
      expectNothingVisible(before, after);
      // Its dump was not waited for.
      expect(after.files.filter((file) => has('participant.dump.zst.age')([file], slot))).toEqual([]);
      expect(after.files.filter((file) => file.startsWith('.ledgerhold-tmp/'))).toEqual(
        before.files.filter((file) => file.startsWith('.ledgerhold-tmp/')),
      );
      expect((await fixture.run(['status'])).json).toMatchObject({ nodes: [{ running: [], failed: { slot } }] });
      expect((await backup(slot)).json).toMatchObject({ ok: true, code: 'SEALED', fence: 2 });
      await expectOneMoreSet();
    },
  );

  test('a backup force-quit by a second Ctrl-C does not block the next backup', async () => {
    const run = await dumpingFor('impatient');
    const exit = once(run, 'exit');
    run.kill('SIGINT');
    run.kill('SIGINT');
    expect(await exit).toEqual([130, null]);
    await expectNothingLeft();
    expect((await backup('impatient')).json).toMatchObject({ ok: true, code: 'SEALED', fence: 2 });
    await expectOneMoreSet();
  });
});
