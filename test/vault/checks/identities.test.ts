import { expect, test } from '@jest/globals';
import { NO_EVIDENCE } from '#core/evidence/record.ts';
import { ComponentName } from '#core/names.ts';
import type { CaptureOrder } from '#core/ports.ts';
import { buildKeyNotes } from '#core/rotation/node-keys.ts';
import type { Reading } from '#core/sets/positions.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { identitiesCheck } from '#vault/checks/identities.ts';
import type { Inspector } from '#vault/checks/inspect.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildToyRun, createToySteps, generateKeys, toyProtocol, whole } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const protocol: Protocol = {
  ...toyProtocol,
  roles: {
    participant: { kind: 'database', holds: 'the ledger', required: true },
    identities: { kind: 'identities', holds: 'who it is', required: false },
  },
  order: [],
  laws: [],
};
const components = ['participant', 'identities'].map((role) => ({ component: ComponentName.parse(role), role }));

/** `node`: the participant's id, and then its keys. */
async function backUp(vault: MemoryVault, slot: string, node: string, readings: Record<string, Reading> = {}) {
  const [identity = '', ...held] = node.split(' ');
  const participant: Reading = { status: 'known', role: 'participant', identity, counters: [] };
  const steps = createToySteps({ vault, keys, protocol }, buildToyRun(slot, { components, reason: 'config-change' }), {
    participant,
    ...readings,
  });
  const { finish } = steps.ports.captures;
  steps.ports.captures = {
    ...steps.ports.captures,
    finish: async (handle) => {
      const captured = await finish(handle);
      const isParticipant = (JSON.parse(handle) as CaptureOrder).role === 'participant';
      return isParticipant ? { ...captured, notes: buildKeyNotes({ keys: held, kmsKeys: [] }) } : captured;
    },
  };
  await steps.claim();
  await steps.capture();
  await steps.seal();
}

test.each([
  ['has the same keys', 'bank k1 k2', false, false],
  ['has dropped a key', 'bank k1', false, false],
  ['has a new key', 'bank k1 k3', false, true],
  ['no longer tells its keys', 'bank', false, true],
  ['is another participant', 'fund k1 k2', false, true],
  ['has the same keys, but their file is gone', 'bank k1 k2', true, true],
])('identities that were given out once, for a node that %s', async (_, node, isGone, lacks) => {
  const vault = new MemoryVault();
  await backUp(vault, 'once', 'bank k1 k2', whole);
  for (const slot of ['later', 'latest']) await backUp(vault, slot, node);
  if (isGone) vault.objects.delete('sets/toy-1/runs/once/1/identities.bin');
  const readTrust = () => resolveTrustedKeys(vault, [keys.publicKey]);
  const ports = { vault, network: 'toy-net', readTrust, lookupProtocol: () => protocol };
  const newest = { set: { manifest: await findNewestManifest(vault, 'toy-1') } };
  const inspector = { ...ports, readBackups: async () => ({ newest }), readEvidence: async () => NO_EVIDENCE };
  const findings = await identitiesCheck.run({ name: 'toy-1', kind: 'sets' }, inspector as unknown as Inspector);
  expect(findings.some(({ alarm }) => alarm === 'IDENTITIES_MISSING')).toBe(lacks);
});
