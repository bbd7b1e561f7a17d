import { expect, test } from '@jest/globals';
import { ComponentName, NodeName } from '#core/names.ts';
import { toSlot } from '#core/time/schedule.ts';
import { getProtocol } from '#protocols/registry.ts';
import { createInspector } from '#vault/checks/inspect.ts';
import { restorableCheck } from '#vault/checks/node-checks.ts';
import type { CheckedNode, VaultCheckPorts } from '#vault/checks/ports.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildReading, generateKeys, runToyBackup } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const hour = (n: number): Date => new Date(Date.UTC(2026, 10, 1, n));
const createNode = (name: string, enabled: boolean): CheckedNode => ({
  name,
  kind: 'sets',
  schedule: { enabled, everySeconds: 4 * 3600, timeZone: 'UTC', isOnAws: false },
});

/** Backs up a Canton node with one database, whose position is the hour. */
function backUp(vault: MemoryVault, role: 'participant' | 'sequencer', n: number) {
  const reading = buildReading(role, role === 'sequencer' ? 'position' : 'sequenced-ts', n);
  const components = [{ component: ComponentName.parse(role), role }];
  const run = { node: NodeName.parse(role), protocol: 'canton', components };
  const fixture = { vault, keys, protocol: getProtocol('canton'), now: () => hour(n) };
  return runToyBackup(fixture, toSlot(hour(n)), run, { [role]: reading });
}

function checkParticipant(vault: MemoryVault, now: Date, ports: Partial<VaultCheckPorts> = {}) {
  const participant = createNode('participant', true);
  const inspector = createInspector([participant, createNode('sequencer', false)], {
    vault,
    now,
    network: 'toy-net',
    lookupProtocol: getProtocol,
    readTrust: () => resolveTrustedKeys(vault, [keys.publicKey]),
    verifySnapshots: async () => [],
    inspectSecret: async () => ({}),
    ...ports,
  });
  return restorableCheck.run(participant, inspector);
}

test('status fails a Canton node if its sequencer has no recent backup to restore along with it', async () => {
  const vault = new MemoryVault();
  await backUp(vault, 'participant', 1);
  await backUp(vault, 'sequencer', 1);
  await backUp(vault, 'participant', 10);
  expect(await checkParticipant(vault, hour(11))).toMatchObject([{ level: 'ok' }]);
  expect(await checkParticipant(vault, hour(12))).toContainEqual(
    expect.objectContaining({ level: 'fail', remedy: expect.stringContaining('backup --node sequencer') }),
  );
});

test('the status check raises an alarm if a volume snapshot lookup fails', async () => {
  const vault = new MemoryVault();
  await backUp(vault, 'participant', 1);
  const unseen = { level: 'unknown', code: 'VOLUME_UNSEEN', about: 'data', text: 'no answer' } as const;
  expect(await checkParticipant(vault, hour(2), { verifySnapshots: async () => [unseen] })).toContainEqual(
    expect.objectContaining({ text: 'participant/1: no answer', alarm: 'CHECK_FAILED' }),
  );
});
