import { expect, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import type { ManagedSnapshot } from '#core/snapshots/janitor.ts';
import { parseStepOutput } from '#core/step.ts';
import { run as listNodes } from '#lambdas/list-nodes/run.ts';
import { retainNode } from '#lambdas/retain-node/contract.ts';
import { run } from '#lambdas/retain-node/run.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const node = NodeName.parse('toy-1');
const scheduled = [node];
const day = (n: number) => new Date(Date.UTC(2026, 10, n));

async function fixture(...days: number[]) {
  const vault = new MemoryVault();
  for (const n of days) await runToyBackup({ vault, keys, now: () => day(n) }, `slot-${n}`, { reason: 'manual' });
  const left: ManagedSnapshot[] = [];
  const ports = {
    vault,
    network: 'toy-net',
    janitor: vault,
    signer: keys.signer,
    clock: { now: () => day(28) },
    snapshots: { list: async () => left, remove: async () => 'removed' as const },
    lookupProtocol: () => toyProtocol,
  };
  const retain = async (keepLast: number, daily?: number) =>
    parseStepOutput(
      retainNode,
      await run({ node }, { ...ports, policy: { scheduled, keep: { keepLast, daily }, timeZone: 'UTC' } }),
    );
  return { vault, left, retain, ports };
}

test('the retention Lambda deletes the backups that its policy does not keep, and reports them', async () => {
  const { vault, retain } = await fixture(1, 2, 3);
  expect(await listNodes({}, { vault })).toEqual({ nodes: ['toy-1'] });
  expect(await retain(2)).toMatchObject({ expired: ['toy-1/1'], damaged: [], busy: [] });
  expect(await retain(2)).toMatchObject({ expired: [], bytes: 0 });
});

test('retention deletes no RDS snapshot whose backup attempt is not recorded in the vault', async () => {
  const { left, retain } = await fixture(1);
  const one = { kind: 'instance', status: 'available', slot: 'gone', fence: 1 } as const;
  left.push(...Array.from({ length: 150 }, (_, n) => ({ ...one, id: `ledgerhold-7-toy-net-5-toy-1-x-${n}` })));
  // No lease tells of that slot, so nothing of it goes: whatever is in doubt stays.
  expect((await retain(1)).snapshots).toEqual([]);
});

test('retention keeps an extra backup if the gap would exceed the age at which backups become unusable', async () => {
  const short = { ...toyProtocol, restore: { ...toyProtocol.restore, maxAgeDays: 10 } };
  // The policy keeps the last backup of each week, and these are 13 days apart.
  const { ports } = await fixture(2, 9, 14, 15);
  const policy = { scheduled, keep: { weekly: 9 }, timeZone: 'UTC' };
  const expire = async (protocol: typeof toyProtocol) =>
    (await run({ node }, { ...ports, lookupProtocol: () => protocol, policy })).expired;
  expect(await expire(short)).toEqual(['toy-1/3']);
  expect(await expire(toyProtocol)).toEqual(['toy-1/2']);
});

test('retention deletes backups signed with an old key only if that key is listed as an earlier key', async () => {
  const before = generateKeys();
  const now = generateKeys();
  const { vault, ports } = await fixture();
  for (const n of [1, 2, 3]) {
    const keysThen = n === 3 ? now : before;
    await runToyBackup({ vault, keys: keysThen, now: () => day(n) }, `slot-${n}`, { reason: 'manual' });
  }
  const policy = { scheduled, keep: { keepLast: 1 }, timeZone: 'UTC' };
  const expired = async (more: object) =>
    (await run({ node }, { ...ports, signer: now.signer, policy: { ...policy, ...more } })).expired;
  expect(await expired({})).toEqual([]);
  expect(await expired({ earlierKeys: [await before.signer.fingerprint()] })).toEqual(['toy-1/1', 'toy-1/2']);
});

test('the retention Lambda applies a node’s own policy instead of the network’s', async () => {
  const { ports } = await fixture(1, 2, 3);
  const own = [{ nodes: ['other', 'toy-1'], keep: { within: 86_400 } }];
  const policy = { scheduled, keep: { keepLast: 1, onlyWithSnapshots: true as const }, own, timeZone: 'UTC' };
  expect(await run({ node }, { ...ports, policy })).toMatchObject({ expired: ['toy-1/1'] });
});

test('the network’s policy deletes nothing of a node that had its own, until its next backup', async () => {
  const { vault, retain } = await fixture(1, 2);
  await runToyBackup({ vault, keys, now: () => day(3) }, 'own', { hasOwnRetention: true });
  expect(await retain(1)).toMatchObject({ expired: [] });
  await runToyBackup({ vault, keys, now: () => day(4) }, 'after');
  expect(await retain(1)).toMatchObject({ expired: ['toy-1/1', 'toy-1/2', 'toy-1/3'] });
});
