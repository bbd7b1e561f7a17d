import { randomUUID } from 'node:crypto';
import { expect, jest, test } from '@jest/globals';
import { ComponentName, Fence, NodeName, Slot } from '#core/names.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { readDumpPlan } from '#features/backup/capture/previous-dump.ts';
import { createLeaseHolderId, markHolderFailed } from '#local/holder.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { forgeDocument } from '#test/support/forge.ts';
import { buildToyRun, createToySteps, generateKeys, runToyBackup } from '#test/support/sets/toy-sets.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { endLeaseIfHeld } from '#vault/records/leases.ts';

const NODE = NodeName.parse('toy-1');
const SEALED_SLOT = '2026-11-01T00:00:00Z';
const NEXT_SLOT = '2026-11-01T08:00:00Z';
const NEXT_CLOCK = { now: () => new Date(NEXT_SLOT) };

/** A vault whose newest backup suggests eight connections. */
async function createSite(sealedSlot = SEALED_SLOT) {
  const vault = new MemoryVault();
  const fixture = { vault, keys: generateKeys() };
  const report = jest.fn();
  vault.modifiedAt.setTime(Date.parse(NEXT_SLOT));

  await runToyBackup(fixture, sealedSlot);
  const facts = { 'app.suggestedJobs': '8' };
  await forgeDocument(vault.objects, fixture.keys.signer, getManifestKey(NODE, 1), () => ({ facts }));

  const begin = (slot: string, at = SEALED_SLOT, holder: string = randomUUID()) =>
    createToySteps({ ...fixture, now: () => new Date(at), isHolderGone: () => true }, buildToyRun(slot)).claim(holder);
  const readPlan = async (slot = NEXT_SLOT) => {
    const { fence } = await begin(slot);
    const order = {
      node: NODE,
      slot: Slot.parse(slot),
      fence: Fence.parse(fence),
      component: ComponentName.parse('app'),
    };
    return readDumpPlan({ vault, clock: NEXT_CLOCK }, order, report);
  };
  return { vault, report, begin, readPlan };
}

test('a dump follows the newest backup’s suggestion', async () => {
  const { readPlan, report } = await createSite();

  expect(await readPlan()).toMatchObject({ jobs: 8, setbacks: 0 });
  expect(report).not.toHaveBeenCalled();
});

test.each([
  ['the same slot', SEALED_SLOT, NEXT_SLOT],
  ['an earlier slot', SEALED_SLOT, '2026-11-01T04:00:00Z'],
  ['a named slot', SEALED_SLOT, 'before-upgrade'],
  ['a slot after a named one', 'before-upgrade', '2026-11-01T04:00:00Z'],
])('after a killed backup for %s, a dump uses one connection, and says so', async (_, sealedSlot, killedSlot) => {
  const { begin, readPlan, report } = await createSite(sealedSlot);
  await begin(killedSlot);

  expect(await readPlan()).toEqual({ jobs: 1, setbacks: 1, pause: 1 });
  expect(report).toHaveBeenCalledWith({ bytes: 0, message: expect.stringContaining('did not finish') });
});

test('an earlier backup counts only once it has failed or its process has ended, and not while it runs', async () => {
  const slot = '2026-11-01T07:55:00Z';
  const createOverlap = async () => {
    const site = await createSite();
    const holder = createLeaseHolderId();
    await site.begin(slot, slot, holder);
    return { ...site, holder };
  };

  const running = await createOverlap();
  expect(await running.readPlan()).toMatchObject({ jobs: 8, setbacks: 0 });

  const failed = await createOverlap();
  const ports = { vault: failed.vault, clock: NEXT_CLOCK, isHolderGone: () => false };
  await endLeaseIfHeld(ports, { node: NODE, slot: Slot.parse(slot), fence: Fence.parse(1) }, 'failed');
  expect(await failed.readPlan()).toMatchObject({ jobs: 1, setbacks: 1 });

  const killed = await createOverlap();
  markHolderFailed(killed.holder);
  expect(await killed.readPlan()).toMatchObject({ jobs: 1, setbacks: 1 });
});

test('a backup that failed before the newest one does not count', async () => {
  const { vault, begin, readPlan } = await createSite();
  await begin('before-upgrade');
  vault.modifiedAt.setTime(Date.parse(SEALED_SLOT) - 1);

  expect(await readPlan()).toMatchObject({ jobs: 8 });
});

test('a first dump uses one connection, and so does one that cannot read the previous backup, and says so', async () => {
  const vault = new MemoryVault();
  const report = jest.fn();
  const order = {
    node: NODE,
    slot: Slot.parse(NEXT_SLOT),
    fence: Fence.parse(1),
    component: ComponentName.parse('app'),
  };
  expect(await readDumpPlan({ vault, clock: NEXT_CLOCK }, order, report)).toMatchObject({ jobs: 1 });
  expect(report).not.toHaveBeenCalled();

  jest.spyOn(vault, 'list').mockImplementation(() => {
    throw new VaultUnavailable('access denied', 'Allow it.');
  });
  expect(await readDumpPlan({ vault, clock: NEXT_CLOCK }, order, report)).toMatchObject({ jobs: 1 });
  expect(report).toHaveBeenCalledWith({ bytes: 0, message: expect.stringContaining('access denied') });
});
