import { expect, test } from '@jest/globals';
import { ComponentName, NodeName } from '#core/names.ts';
import { toSlot } from '#core/time/schedule.ts';
import { getProtocol } from '#protocols/registry.ts';
import { createInspector } from '#vault/checks/inspect.ts';
import { restorableCheck } from '#vault/checks/node-checks.ts';
import type { CheckedNode, VaultCheckPorts } from '#vault/checks/ports.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildReading, buildToyRun, createToySteps, generateKeys, runToyBackup } from '../../support/sets/toy-sets.ts';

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

function checkParticipant(vault: MemoryVault, now: Date, ports: Partial<VaultCheckPorts> = {}, roles?: string[]) {
  const participant = createNode('participant', true);
  const inspector = createInspector([participant, { ...createNode('sequencer', false), ...(roles && { roles }) }], {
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

const MEMBER = 'PAR::bank::1220ab';
const SYNCHRONIZER = 'sync::1220cd::35-0';

/** Backs up a node with one database, of which it takes these notes. Its ledger has no rules. */
async function backUpNotes(vault: MemoryVault, role: string, protocol: string, notes: Record<string, string>, n = 1) {
  const components = [{ component: ComponentName.parse(role), role }];
  const run = buildToyRun(toSlot(hour(n)), { node: NodeName.parse(role), protocol, components });
  const steps = createToySteps({ vault, keys, protocol: lookupWithoutRules(protocol), now: () => hour(n) }, run, {});
  const { finish } = steps.ports.captures;
  Object.assign(steps.ports.captures, { finish: async (handle: string) => ({ ...(await finish(handle)), notes }) });

  await steps.claim();
  await steps.capture();
  await steps.seal();
}

function lookupWithoutRules(name: string) {
  const { roles, ...protocol } = getProtocol(name);
  const optional = Object.entries(roles).map(([role, each]) => [role, { ...each, required: false }] as const);
  return { ...protocol, roles: Object.fromEntries(optional), laws: [], sameIdentity: [] };
}

test('status fails a Splice validator that a sequencer of the config has disabled', async () => {
  const vault = new MemoryVault();
  await backUpNotes(vault, 'participant', 'splice', { identity: MEMBER, synchronizers: SYNCHRONIZER });
  await backUpNotes(vault, 'sequencer', 'splice-sv', { historyScope: SYNCHRONIZER, excludedMembers: MEMBER });
  const check = (roles: string[]) => checkParticipant(vault, hour(2), { lookupProtocol: lookupWithoutRules }, roles);

  expect(await check(['sequencer'])).toMatchObject([{ level: 'fail', text: expect.stringContaining('would refuse') }]);
  expect(await check(['participant'])).toMatchObject([{ level: 'ok' }]);
});

test('status says how to go back after a premature upgrade', async () => {
  const vault = new MemoryVault();
  await backUpNotes(vault, 'participant', 'canton', { 'schema.version': '6.9', synchronizers: SYNCHRONIZER });
  await backUpNotes(vault, 'participant', 'canton', { 'schema.version': '8.0', synchronizers: SYNCHRONIZER }, 2);

  expect(await checkParticipant(vault, hour(3), { lookupProtocol: lookupWithoutRules })).toMatchObject([
    { level: 'ok', text: expect.stringContaining('from participant/1') },
    { problem: 'BACKUP_CANNOT_START', remedy: expect.stringContaining('restore run --node participant') },
  ]);
});
