import { expect, test } from '@jest/globals';
import { WatchedNode } from '#core/checks/watched-node.ts';
import { NetworkName, NodeName } from '#core/names.ts';
import type { WatchdogPorts } from '#lambdas/watchdog/ports.ts';
import { run } from '#lambdas/watchdog/run.ts';
import { recordAudit } from '#vault/audit/schedule.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { VersionedVault } from '../../fakes/versioned-vault.ts';
import { generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const SLOT = '2026-11-01T08:00:00Z';

function createFixture() {
  const vault = new VersionedVault();
  const keys = generateKeys();
  const backUp = (time: string) => runToyBackup({ vault, keys, now: () => new Date(time) }, SLOT);
  const failedChecks: number[] = [];
  const log: string[] = [];
  const ports: WatchdogPorts = {
    vault,
    gauges: { set: (name, value) => void (name === 'FailedChecks' && failedChecks.push(value)) },
    journal: { note: (_, about) => void log.push(JSON.stringify(about)), failure: () => {} },
    keys: [],
    vaultKeys: [],
    clock: { now: () => new Date('2026-11-01T08:10:00Z') },
    lookupProtocol: () => toyProtocol,
    publicKeyPem: async () => keys.publicKey,
    findKeyProblem: async () => undefined,
    inspectKey: async () => ({}),
    listRetainedSets: async () => ({ all: [], byKey: new Map() }),
    secretState: async () => ({}),
    fetchSnapshotInventory: async () => ({ available: new Set(), keys: new Set() }),
    fetchSnapshotQuotas: async () => ({ instance: { used: 0, max: 100 }, cluster: { used: 0, max: 100 } }),
  };
  const node = { node: 'toy-1', everySeconds: 14_400, timeZone: 'UTC', components: ['app', 'ledger'], credentials: [] };
  const input = { network: NetworkName.parse('toy-net'), snapshots: false, ofNetwork: true, keys: [] };
  const watch = (watched?: string[]) => run({ ...input, watched, nodes: [WatchedNode.parse(node)] }, ports);
  return { vault, keys, clock: ports.clock, backUp, watch, failedChecks, log };
}

test('the watchdog counts an emptied bucket as a failed check, although a new backup has followed', async () => {
  const { vault, backUp, watch, failedChecks, log } = createFixture();
  await backUp('2026-11-01T08:01:00Z');
  await watch();
  await vault.removeAll();
  await backUp('2026-11-01T08:05:00Z');
  await watch();
  expect(failedChecks).toEqual([0, 1]);
  expect(log).toContainEqual(expect.stringMatching(/VAULT_BEHIND.*asOf=.*catch-up --accept-loss --stack/));
});

test('the watchdog reports the damage of a node that no group watches, but not its age', async () => {
  const { vault, keys, clock, backUp, watch, failedChecks, log } = createFixture();
  await backUp('2026-11-01T08:01:00Z');
  await runToyBackup({ vault, keys, now: () => new Date('2026-01-01') }, 'last', { node: NodeName.parse('old') });
  await watch(['toy-1']);

  await vault.remove('sets/old/runs/last/1/app.bin');
  await recordAudit({ vault, clock, role: 'first', trust: await resolveTrustedKeys(vault, [keys.publicKey]) }, keys);
  await watch(['toy-1', 'old']);
  await watch(['toy-1']);

  expect(failedChecks).toEqual([0, 0, 1]);
  expect(log).toContainEqual(expect.stringMatching(/SET_DAMAGED.*prune --forget old\/1 --stack/));
});
