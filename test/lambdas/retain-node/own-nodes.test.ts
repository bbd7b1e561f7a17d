/** Which of the vault's nodes the stack's retention prunes. */

import { expect, test } from '@jest/globals';
import { buildExecutionArn } from '#core/aws/executions.ts';
import { NodeName } from '#core/names.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { VaultJanitor } from '#core/vault.ts';
import { run } from '#lambdas/retain-node/run.ts';
import { getLeaseKey } from '#vault/layout/layout.ts';
import { endLeaseIfHeld } from '#vault/records/leases.ts';
import { handOverToStack } from '#vault/retention/retired-by-stack.ts';
import { requestForget } from '#vault/sets/forget-requests.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { buildToyRun, createToySteps, generateKeys, toyProtocol } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const node = NodeName.parse('toy-1');
const STACK = { account: '111111111111', region: 'eu-central-1' };
const day = (n: number) => new Date(Date.UTC(2026, 10, n));

const HOLDERS = {
  stack: buildExecutionArn(STACK, 'backup', 'run'),
  machine: 'host/-/-/1/-/nonce',
  region: buildExecutionArn({ ...STACK, region: 'eu-west-1' }, 'backup', 'run'),
  account: buildExecutionArn({ ...STACK, account: '222222222222' }, 'backup', 'run'),
};

interface Backup {
  readonly by: keyof typeof HOLDERS;
  readonly reason?: 'schedule' | 'manual';
  /** Who has made a failed attempt in the same slot. */
  readonly after?: keyof typeof HOLDERS;
}

async function createVault(...backups: readonly Backup[]) {
  const vault = new CountingVault();
  let count = 0;

  async function backUp({ by, reason = 'schedule', after }: Backup): Promise<void> {
    count += 1;
    vault.modifiedAt.setTime(day(count).getTime());
    const request = buildToyRun(toSlot(day(count)), { reason });
    const steps = createToySteps({ vault, keys, now: () => day(count) }, request);
    if (after !== undefined) {
      const { fence } = await steps.claim(HOLDERS[after]);
      await endLeaseIfHeld(steps.ports, { ...request, fence }, 'failed');
    }

    const { fence } = await steps.claim(HOLDERS[by]);
    await steps.capture(fence);
    await steps.seal(fence);
  }
  for (const backup of backups) await backUp(backup);

  const ports = {
    vault,
    network: 'toy-net',
    stack: STACK,
    signer: keys.signer,
    clock: { now: () => day(28) },
    snapshots: { list: async () => [], remove: async () => 'removed' as const },
    lookupProtocol: () => toyProtocol,
  };
  const retain = async (scheduled: string[] = [], janitor: VaultJanitor = vault) =>
    (await run({ node }, { ...ports, janitor, policy: { scheduled, keep: { keepLast: 1 }, timeZone: 'UTC' } })).expired;
  return { vault, ports, backUp, retain };
}

const OF_STACK: Backup = { by: 'stack' };
const OF_MACHINE: Backup = { by: 'machine' };

test('a scheduled node is pruned at once, whoever took its backups', async () => {
  const { retain } = await createVault(OF_MACHINE, { by: 'account' });
  expect(await retain([node])).toEqual(['toy-1/1']);
});

test.each<[string, Backup[]]>([
  ['by its schedule', [OF_MACHINE, OF_STACK]],
  ['by hand, after its schedule', [OF_STACK, { by: 'stack', reason: 'manual' }]],
  ['after a machine’s attempt had failed', [OF_STACK, { by: 'stack', after: 'machine' }]],
])('a retired node is pruned if the stack took its last backup %s', async (_, backups) => {
  const { retain } = await createVault(...backups);
  expect(await retain()).toEqual(['toy-1/1']);
});

test.each<[string, Backup[]]>([
  ['has moved to a machine', [OF_STACK, OF_MACHINE]],
  ['a machine now backs up from cron', [OF_STACK, { by: 'machine', reason: 'manual' }]],
  ['a machine schedules, and the stack has backed up by hand', [OF_MACHINE, { by: 'stack', reason: 'manual' }]],
  ['a machine has backed up after the stack’s attempt had failed', [OF_STACK, { by: 'machine', after: 'stack' }]],
  ['a stack in another Region backs up', [OF_STACK, { by: 'region' }]],
  ['a stack in another account backs up', [OF_STACK, { by: 'account' }]],
])('nothing is deleted or recorded for a node that %s', async (_, backups) => {
  const { vault, retain } = await createVault(...backups);
  const before = [...vault.objects.keys()];

  expect(await retain()).toEqual([]);
  expect([...vault.objects.keys()]).toEqual(before);
});

test('a damaged lease shows no retirement', async () => {
  const { vault, retain } = await createVault(OF_STACK, OF_STACK);
  vault.overwrite(getLeaseKey(node, toSlot(day(2)), 1), Buffer.from('{'));
  expect(await retain()).toEqual([]);
});

test('a hand-over counts only for its stack, and only until the node’s next backup', async () => {
  const { vault, backUp, retain } = await createVault(OF_MACHINE, OF_MACHINE);
  await handOverToStack(vault, { ...STACK, region: 'eu-west-1' }, node, 2);
  expect(await retain()).toEqual([]);

  await handOverToStack(vault, STACK, node, 2);
  expect(await retain()).toEqual(['toy-1/1']);

  await backUp(OF_MACHINE);
  expect(await retain()).toEqual([]);
});

test('an interrupted `--forget` of another scheduler’s backup is finished', async () => {
  const { vault, ports, retain } = await createVault(OF_MACHINE, OF_MACHINE, OF_MACHINE);
  const hasDump = (n: number) => vault.objects.has(`sets/${node}/runs/${toSlot(day(n))}/1/app.bin`);
  vault.modifiedAt.setTime(day(10).getTime());
  await requestForget(ports, node, [2], 'ann');

  const failing = { remove: () => Promise.reject(new Error('killed')), sweepUnfinished: async () => 0 };
  await expect(retain([], failing)).rejects.toThrow('killed');
  await retain();

  expect([1, 2, 3].map(hasDump)).toEqual([true, false, true]);
});

test.each<[string, Backup[]]>([
  ['the stack has retired', [OF_STACK, OF_STACK]],
  ['got its last backup by hand', [OF_STACK, { by: 'stack', reason: 'manual' }]],
  ['was handed over', [OF_MACHINE, OF_MACHINE]],
])('a node that %s takes at most one request more than a scheduled one', async (_, backups) => {
  const { vault, retain } = await createVault(...backups);
  await handOverToStack(vault, STACK, node, 2);
  const janitor = {
    remove: (key: string) => vault.remove(key),
    sweepUnfinished: async () => {
      vault.requests += 1;
      return 0;
    },
  };
  const countRequests = async (scheduled: string[]): Promise<number> => {
    vault.requests = 0;
    await retain(scheduled, janitor);
    return vault.requests;
  };

  await retain([node]);
  expect(await countRequests([])).toBeLessThanOrEqual((await countRequests([node])) + 1);
});
