import { describe, expect, jest, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { POLICY_WAITS } from '#core/sets/retention-state.ts';
import { run as pruneCopies } from '#lambdas/prune-copies/run.ts';
import { run as retainNode } from '#lambdas/retain-node/run.ts';
import { getProtocol } from '#protocols/registry.ts';
import { createInspector } from '#vault/checks/inspect.ts';
import type { VaultCheckPorts } from '#vault/checks/ports.ts';
import { retentionWaitCheck } from '#vault/checks/retention.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readBackNode } from '#vault/read-back/read-back.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { NETWORK } from '../../support/growth/long-histories.ts';
import { createPruningNode, DAY_MS } from '../../support/history/node.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const START = Date.UTC(2026, 5, 1);

/** The participant `bank` on AWS. The store and the functions have a clock each. */
function createDeployment(startMs = START) {
  const vault = new CountingVault();
  const node = createPruningNode(vault, vault, keys, startMs);
  const clock = { now: () => new Date(node.time.ms) };
  const readTrust = () => resolveTrustedKeys(vault, [keys.publicKey]);
  const ports = { vault, janitor: vault, network: NETWORK, signer: keys.signer, clock };
  const snapshots = { list: async () => [], remove: async () => 'removed' as const };
  const gauges = { set: jest.fn() };
  vault.modifiedAt.setTime(startMs);
  return {
    ...node,
    gauges,
    vault,
    clock,
    pass(days: number, storeDays = days) {
      node.time.ms += days * DAY_MS;
      vault.modifiedAt.setTime(vault.modifiedAt.getTime() + storeDays * DAY_MS);
    },
    async retain(keep: RetentionPolicy) {
      const more = {
        snapshots,
        gauges,
        policy: { scheduled: ['bank'], keep, timeZone: 'UTC' },
        lookupProtocol: getProtocol,
      };
      return (await retainNode({ node: NodeName.parse('bank') }, { ...ports, ...more })).expired;
    },
    async readBack(bytesPerPass: number) {
      const reader = { ...ports, trust: await readTrust(), signal: AbortSignal.any([]) };
      return readBackNode(reader, { node: 'bank', kind: 'sets', bytesPerDay: 1, bytesPerPass });
    },
    async check() {
      const checked = { name: 'bank', kind: 'sets' } as const;
      const inspector = createInspector([checked], {
        vault,
        now: clock.now(),
        readTrust,
      } as unknown as VaultCheckPorts);
      return retentionWaitCheck.run(checked, inspector);
    },
  };
}

describe('a shortened policy', () => {
  /** Three backups, a year apart, each with transactions of its own. */
  async function backUpYearly() {
    const node = createDeployment(START - 3 * 365 * DAY_MS);
    for (const year of [0, 1, 2]) {
      node.pass(365);
      await node.backUp({ bound: 10 * year, end: 10 * year + 10 });
    }
    // Retention distrusts the clock for a week after such a pause.
    node.pass(10);
    return node;
  }
  const OLD = ['bank/1', 'bank/2'];
  const LONG = { yearly: 7 };
  const SHORT = { yearly: 1 };

  test.each<[RetentionPolicy, RetentionPolicy, string]>([
    [LONG, SHORT, 'yearly: 7'],
    [{ monthly: 3 }, { keepLast: 1 }, 'monthly: 3'],
    [{ history: 'forever' }, { daily: 1 }, 'history: forever'],
  ])('%j, changed to %j, applies for seven more days, and notifies', async (before, after, text) => {
    const node = await backUpYearly();
    expect([await node.retain(before), await node.check()]).toEqual([[], []]);
    expect(await node.retain(after)).toEqual([]);
    expect(node.gauges.set.mock.calls).toEqual([['PolicyWaits', 1, { network: NETWORK }]]);
    const [finding] = await node.check();
    expect(finding).toMatchObject({ alarm: 'POLICY_SHORTENED' });
    expect(JSON.stringify(finding)).toMatch(new RegExp(`${text}.* until 2026-06-18T00:00:00.*; 2 backups`));
    node.pass(6.9);
    expect([await node.retain(after), await node.check()]).toEqual([[], [finding]]);
    node.pass(0.2);
    expect([await node.retain(after), await node.check()]).toEqual([OLD, []]);
  });

  test.each<[string, RetentionPolicy | undefined, RetentionPolicy]>([
    ['another rule', { keepLast: 3 }, { keepLast: 1 }],
    ['a policy without an earlier record', undefined, SHORT],
  ])('%s acts at once', async (_, before, after) => {
    const node = await backUpYearly();
    if (before !== undefined) await node.retain(before);
    expect([await node.retain(after), await node.check()]).toEqual([OLD, []]);
  });

  test.each([LONG, {}])('ends with the correction %j, and the next mistake gets a whole week', async (corrected) => {
    const node = await backUpYearly();
    for (const keep of [LONG, SHORT, corrected]) await node.retain(keep);
    expect(await node.check()).toEqual([]);
    node.pass(8);
    expect(await node.retain(SHORT)).toEqual([]);
  });

  test('each of two changes has its own week', async () => {
    const node = await backUpYearly();
    for (const keep of [LONG, { yearly: 2 }]) await node.retain(keep);
    node.pass(6);
    await node.retain(SHORT);
    node.pass(2);
    expect(await node.retain(SHORT)).toEqual(['bank/1']);
    node.pass(6);
    expect(await node.retain(SHORT)).toEqual(['bank/2']);
  });

  test.each([
    ['the machine’s clock', 9, 1],
    ['the clock of a folder’s machine', 400, 400],
    ['that clock by weeks', 16, 16],
  ])('a jump of %s does not shorten the week', async (_, days, storeDays) => {
    const node = await backUpYearly();
    for (const keep of [LONG, SHORT]) await node.retain(keep);
    node.pass(days, storeDays);
    expect(await node.retain(SHORT)).toEqual([]);
    node.pass(7.1);
    expect(await node.retain(SHORT)).toEqual(OLD);
  });

  test('a record without a trusted signature does not end the wait', async () => {
    const node = await backUpYearly();
    for (const keep of [LONG, SHORT]) await node.retain(keep);
    const record = JSON.parse(
      String(Buffer.from(node.vault.objects.get('evidence/bank.retention/99999/997.json') ?? [])),
    );
    record.state.first.earlier = [];
    node.vault.overwrite('evidence/bank.retention/99999/996.json', Buffer.from(JSON.stringify({ ...record, n: 3 })));
    expect(await node.retain(SHORT)).toEqual([]);
  });

  test('nothing is deleted while the record cannot be listed', async () => {
    const node = await backUpYearly();
    await node.retain(LONG);
    const list = node.vault.list.bind(node.vault);
    node.vault.list = (prefix, after) => {
      if (prefix.includes('.retention')) throw new Error('denied');
      return list(prefix, after);
    };
    await expect(node.retain(SHORT)).rejects.toThrow('denied');
    expect(node.vault.objects.has(node.getDumpKey(1))).toBe(true);
  });

  test('the second account waits by a record of its own, and logs it', async () => {
    const node = createDeployment();
    const second = new CountingVault();
    for (const year of [0, 1, 2]) {
      node.pass(365);
      second.modifiedAt.setTime(node.time.ms);
      await node.backUp({ bound: 0, end: year + 1 });
      await copyMissingVaultObjects(node.vault, second);
    }
    node.pass(10);
    await node.retain({ keepLast: 1 });
    await copyMissingVaultObjects(node.vault, second);
    const notes: unknown[] = [];
    const prune = async (keep: RetentionPolicy, days: number) => {
      node.pass(days);
      second.modifiedAt.setTime(node.time.ms);
      const copies = { list: async () => [], remove: async () => 'removed' as const };
      const journal = { note: (...args: unknown[]) => void notes.push(args), failure: () => {} };
      const ports = { network: NETWORK, vault: second, janitor: second, copies, journal, clock: node.clock };
      const policy = { keep, timeZone: 'UTC' };
      return (await pruneCopies({}, { ...ports, policy, fetchChosenAt: async () => new Date(0) })).removedFiles;
    };
    expect([await prune(LONG, 0), await prune(SHORT, 0), await prune(SHORT, 6), await prune(SHORT, 2)]).toEqual([
      0, 0, 0, 2,
    ]);
    expect(notes[0]).toEqual([
      POLICY_WAITS,
      { from: 'yearly: 7', backups: 2, until: expect.stringMatching(/^2029-06-17/) },
    ]);
    // The bucket's policy denies the first account any write there.
    expect([...second.objects.keys()].filter((key) => key.includes('.retention'))[0]).toMatch(/^copy-drills\//);
  });
});

describe('backups that are larger than a day’s budget and than a pass', () => {
  const KEEP = { keepLast: 1, history: 'forever' } as const;

  /** Two backups a day of a node that keeps the transactions of five days. Resolves to the number of dumps each day. */
  async function live(node: ReturnType<typeof createDeployment>, days: number, passes: number) {
    const counts = [];
    for (let n = 1; n <= 2 * days; n += 1) {
      node.pass(0.5);
      await node.backUp({ bound: Math.max(0, n - 10), end: n });
      await node.retain(KEEP);
      for (let pass = 0; pass < passes; pass += 1) await node.readBack(20);
      if (n % 2 === 0) counts.push([...node.vault.objects.keys()].filter((key) => key.endsWith('.bin')).length);
    }
    return counts;
  }

  test('are read back and expire, without an alarm', async () => {
    const node = createDeployment();
    const counts = await live(node, 16, 4);
    // The history needs four of the 32.
    expect(Math.max(...counts)).toBeLessThanOrEqual(8);
    expect(await node.check()).toEqual([]);
  });

  test('raise an alarm after a week without a read-back, which ends when they expire', async () => {
    const node = createDeployment();
    await live(node, 7, 0);
    expect(await node.check()).toEqual([]);
    node.pass(2);
    await node.retain(KEEP);
    expect(await node.check()).toMatchObject([{ alarm: 'READ_BACK_OVERDUE' }]);
    await node.readBack(Infinity);
    expect(await node.retain(KEEP)).toHaveLength(12);
    expect(await node.check()).toEqual([]);
  });
});
