import { beforeEach, describe, expect, test } from '@jest/globals';
import { evaluateInvariants, type InvariantInput, type Reading } from '#core/sets/positions.ts';
import { run as finishCapture } from '#lambdas/finish-capture/run.ts';
import { run as planWaves } from '#lambdas/plan-waves/run.ts';
import { run as startCapture } from '#lambdas/start-capture/run.ts';
import { verifySetContents } from '#vault/verify/deep.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildReading, buildToyRun, createToySteps, generateKeys, toyProtocol } from '../../support/sets/toy-sets.ts';
import { createSnapshotCaptures } from '../../support/snapshots/sets.ts';

const keys = generateKeys();
const now = () => new Date('2026-11-01T00:00:00Z');
const REFERENCE = 'sets/toy-1/runs/slot/1/app.snapshot.json';
let vault: MemoryVault;

/** A backup of snapshots. `mapHandle` changes the handle that finishing a capture receives. */
async function sealed(mapHandle = (handle: string) => handle, readings: Readonly<Record<string, Reading>> = {}) {
  const run = buildToyRun('slot', { reason: 'manual' });
  const steps = createToySteps({ vault, keys, now }, run);
  const captures = createSnapshotCaptures(vault, { ledger: 'cluster' }, now);
  const ports = {
    ...steps.ports,
    captures: {
      ...captures,
      finish: async (handle: string) => {
        const read = readings[JSON.parse(handle).component];
        return { ...(await captures.finish(mapHandle(handle))), ...(read && { reading: read }) };
      },
    },
  };
  const { fence } = await steps.claim();
  for (const ticket of (await planWaves({ run, fence }, ports)).waves.flat()) {
    const { handle } = await startCapture({ ticket, components: run.components }, ports);
    await finishCapture({ ticket, handle }, ports);
  }
  await steps.seal();
}

beforeEach(async () => {
  vault = new MemoryVault();
  await sealed();
});

const proved = (deep: boolean) => {
  const options = { vault, publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol };
  return verifyVault({
    ...options,
    depth: 'bytes',
    ...(deep && { deep: (proof, manifest) => verifySetContents(proof, manifest, options) }),
  });
};

describe.each([
  ['verify', false],
  ['verify --deep', true],
] as const)('`%s` checks a backup made of RDS snapshots', (_, deep) => {
  test('a backup of RDS snapshots verifies without calling RDS, and says what was not checked', async () => {
    const { status, sets } = await proved(deep);
    expect({ status, comparisons: sets[0]?.comparisons }).toEqual({ status: 'proven', comparisons: [] });
    expect(sets[0]?.findings.map(({ level, code, about }) => ({ level, code, about }))).toEqual([
      { level: 'note', code: 'POSITIONS_IN_SNAPSHOT', about: 'app' },
      { level: 'note', code: 'POSITIONS_IN_SNAPSHOT', about: 'ledger' },
    ]);
  });

  test('verify detects any change to the stored metadata of an RDS snapshot', async () => {
    const whole = vault.objects.get(REFERENCE) ?? Buffer.of();
    for (const at of [0, Math.floor(whole.length / 2), whole.length - 1]) {
      vault.objects.set(
        REFERENCE,
        whole.map((byte, n) => (n === at ? byte ^ 1 : byte)),
      );
      expect((await proved(deep)).status).toBe('violated');
    }
    vault.objects.delete(REFERENCE);
    expect((await proved(deep)).status).toBe('violated');
  });

  test('verify refuses correctly signed metadata that points to another backup’s RDS snapshot', async () => {
    vault = new MemoryVault();
    await sealed((handle) => JSON.stringify({ ...JSON.parse(handle), slot: 'another' }));
    const { status, sets } = await proved(deep);
    expect(status).toBe('violated');
    expect(sets[0]?.findings.map(({ code }) => code)).toContain('REFERENCE_FOREIGN');
  });
});

describe('a backup whose components share one snapshot', () => {
  const toApp = (handle: string) => JSON.stringify({ ...JSON.parse(handle), component: 'app', predecessors: [] });
  const positions = (app: number, ledger: number) => ({
    app: buildReading('app', 'seen', app),
    ledger: buildReading('ledger', 'end', ledger),
  });

  test.each([false, true])(
    'databases in one RDS snapshot verify if their ledger positions are consistent (--deep: %s)',
    async (deep) => {
      vault = new MemoryVault();
      await sealed(toApp, positions(7, 7));
      const { status, sets, claimed } = await proved(deep);
      expect({ status, findings: sets[0]?.findings }).toEqual({ status: 'proven', findings: [] });
      expect(claimed.map(({ code }) => code)).toContain('SNAPSHOTS');
      expect(sets[0]?.comparisons).toMatchObject([{ difference: '0' }]);
    },
  );

  test('two databases in the same snapshot are rejected if their ledger positions conflict or are missing', async () => {
    vault = new MemoryVault();
    await expect(sealed(toApp, positions(8, 7))).rejects.toMatchObject({ name: 'OrderViolated' });
    vault = new MemoryVault();
    await sealed(toApp);
    const { status, sets } = await proved(false);
    expect([status, sets[0]?.findings.map(({ code }) => code)]).toEqual([
      'violated',
      expect.arrayContaining(['ORDER_VIOLATED']),
    ]);
  });
});

describe('the consistency of snapshots', () => {
  const law = toyProtocol.laws[0];
  if (law === undefined) throw new Error('the toy has a law');
  const second = { ...law, id: 'wallet-behind-ledger', lower: { role: 'wallet', counter: 'seen' } };
  const dump = (component: string, counter: string, value: number) => ({
    component,
    role: component,
    reading: buildReading(component, counter, value),
  });
  const snapshot = (component: string) => ({ component, role: component, inSnapshot: true });
  const verdict = (
    readings: InvariantInput['readings'],
    order: InvariantInput['order'] = [
      ['app', 'ledger'],
      ['wallet', 'ledger'],
    ],
  ) => evaluateInvariants({ laws: [law, second], sameIdentity: [], readings, order }).status;

  test('snapshots count as consistent only if they were taken in the required order', () => {
    for (const readings of [
      [snapshot('app'), snapshot('ledger')],
      [dump('app', 'seen', 9), snapshot('ledger')],
      [snapshot('app'), dump('ledger', 'end', 1)],
      [dump('app', 'seen', 9), dump('wallet', 'seen', 9), snapshot('ledger')],
    ]) {
      expect(verdict(readings)).toBe('proven');
      expect(verdict(readings, [['ledger', 'app']])).toBe('unknown');
    }
  });

  test('verify checks the dumps’ ledger positions in a backup that mixes dumps and snapshots', () => {
    expect(verdict([dump('app', 'seen', 9), snapshot('wallet'), dump('ledger', 'end', 8)])).toBe('violated');
    expect(verdict([dump('app', 'seen', 8), snapshot('wallet'), dump('ledger', 'end', 8)])).toBe('proven');
    const unread = { component: 'app', role: 'app', reading: { status: 'unknown', reason: 'a schema' } as const };
    expect(verdict([unread, snapshot('ledger')])).toBe('unknown');
    expect(verdict([{ component: 'app', role: 'app' }, snapshot('ledger')])).toBe('unknown');
    // Without the counter nothing of it was compared with the dump, whatever lies in a snapshot beside.
    const other = { ...snapshot('other'), role: 'ledger' };
    const order = [
      ['app', 'ledger'],
      ['app', 'other'],
    ] as const;
    expect(verdict([dump('app', 'none', 1), dump('ledger', 'end', 1), other], order)).toBe('unknown');
  });
});
