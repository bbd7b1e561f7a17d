import { KMSClient } from '@aws-sdk/client-kms';
import { createKeyInspector, findKeyUnusableReason } from '#aws/kms/key-states.ts';
import { inspectSecret } from '#aws/secrets/secret-states.ts';
import { readSnapshotInventory } from '#aws/snapshots/inventory.ts';
import { openRestoreNeeds } from '#aws/snapshots/open.ts';
import { fetchSnapshotQuotas } from '#aws/snapshots/quotas.ts';
import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { listSourceNodes, toEnabledWatchedNodes } from '#config/aws/watched-nodes.ts';
import { isChainNode } from '#config/order.ts';
import { getBackupNodes } from '#config/sets/backup-nodes.ts';
import { getInitialChainSettings, getIntervalSeconds } from '#config/sets/every.ts';
import { WatchedNode } from '#core/checks/watched-node.ts';
import type { LogFields } from '#core/ports.ts';
import { createMessenger } from '#lambdas/shared/messenger.ts';
import { run } from '#lambdas/watchdog/run.ts';
import { getProtocol } from '#protocols/registry.ts';
import { hasKeySecrets } from '#protocols/schema/chain-node.ts';
import { createCachedRetainedSetsReader } from '#vault/rotation/retained-sets.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import type { Site } from './site.ts';

/** Runs the watchdog as if the site's config were deployed. Resolves to each gauge's highest value, and to its log. */
export async function runWatchdog(site: Site) {
  const { config, clock, openVault } = await site.load();
  const { network, timeZone } = config;
  const vault = await openVault();
  const chains = config.nodes.filter(isChainNode).map((node) =>
    WatchedNode.parse({
      node: node.name,
      everySeconds: getIntervalSeconds(node),
      timeZone,
      components: ['history'],
      chain: getInitialChainSettings(node),
      credentials: [],
      ...(hasKeySecrets(node) && { hasKeySecrets: true }),
    }),
  );
  const others = toEnabledWatchedNodes(getBackupNodes(config), getCaptureSources(config), timeZone).map((node) =>
    // A deployment keeps the identities in a secret.
    node.components.some((name) => name === 'identities') ? { identities: 'identities', ...node } : node,
  );
  const gauges = new Map<string, number>();
  const log: (LogFields & { readonly message: string })[] = [];
  const note = (message: string, fields: LogFields = {}) => void log.push({ ...fields, message });
  const messages: string[] = [];
  const messenger = createMessenger({
    vault: new MemoryVault(),
    clock,
    topic: { publish: async ({ text }) => void messages.push(text), listSubscriptions: async () => [] },
    journal: { note: () => {}, failure: () => {} },
  });
  const rds = site.rds.client();
  const sources = listSourceNodes(getBackupNodes(config));
  await run(
    { network, snapshots: true, ofNetwork: true, keys: [], nodes: [...others, ...chains], sources },
    {
      vault,
      clock,
      messenger,
      lookupProtocol: getProtocol,
      gauges: { set: (name, value) => void gauges.set(name, Math.max(value, gauges.get(name) ?? 0)) },
      journal: { note, failure: note },
      publicKeyPem: async () => site.keys.publicKey,
      keys: [],
      vaultKeys: [],
      listRetainedSets: createCachedRetainedSetsReader(vault, clock),
      findKeyProblem: (arn) => findKeyUnusableReason(new KMSClient({}), arn),
      inspectKey: createKeyInspector({}),
      secretState: (id) => inspectSecret(id, undefined),
      openRestoreNeeds,
      fetchSnapshotInventory: (name, servers) => readSnapshotInventory(rds, name, servers),
      fetchSnapshotQuotas: () => fetchSnapshotQuotas(rds),
    },
  );
  return { gauges, log, messages };
}
