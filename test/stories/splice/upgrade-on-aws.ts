import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { toEnabledWatchedNodes } from '#config/aws/watched-nodes.ts';
import { getBackupNodes } from '#config/sets/backup-nodes.ts';
import { type Run, RunRequest } from '#core/sets/run.ts';
import { run as claimSlot } from '#lambdas/claim-slot/run.ts';
import { run as runWatchdog } from '#lambdas/watchdog/run.ts';
import { canton } from '#protocols/canton/canton.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import { getProtocol } from '#protocols/registry.ts';
import { createCachedRetainedSetsReader } from '#vault/rotation/retained-sets.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import type { UpgradedNetwork } from './upgraded-network.ts';

/** The run that the deployed workflow's first step passes on, with a probe that reads the network's databases. */
export async function claimDeployedRun(network: UpgradedNetwork): Promise<Run> {
  const { config, clock } = await network.load();
  const run = RunRequest.parse({ ...getBackupNodes(config)[0]?.run, slot: 'now', reason: 'manual' });
  const sources = run.components.map(({ component }) => [
    component,
    { id: component.replace('-', '_'), at: `rds:instance:${component}` },
  ]);
  const openDatabase = (_: string, id: string) => createDirectReader({ url: network.url(id) }, canton, {});
  const successors = {
    nodes: [{ node: run.node, probedNode: run.node, sources: Object.fromEntries(sources) }],
    openProbe: () => ({ openDatabase }),
  };

  const ports = { vault: new MemoryVault(), clock, isHolderGone: () => false, successors };
  return (await claimSlot({ run, holder: 'test' }, ports)).run;
}

/** Runs the watchdog over the network's vault, and resolves to the ages that it emits for RPO_EXCEEDED, in hours. */
export async function readWatchedAges(network: UpgradedNetwork): Promise<number[]> {
  const { config, clock, openVault, readTrustedKeys } = await network.load();
  const vault = await openVault();
  const nodes = toEnabledWatchedNodes(getBackupNodes(config), getCaptureSources(config), config.timeZone);
  const ages: number[] = [];
  const refuse = (): never => {
    throw new Error('this network has nothing in AWS');
  };

  await runWatchdog(
    { network: config.network, snapshots: false, ofNetwork: false, keys: [], nodes: [...nodes] },
    {
      vault,
      clock,
      lookupProtocol: getProtocol,
      gauges: {
        set: (name, seconds) => {
          if (name === 'RpoAge') ages.push(Math.floor(seconds / 3600));
        },
      },
      journal: { note: () => {}, failure: () => {} },
      publicKeyPem: async () => (await readTrustedKeys())[0] ?? '',
      keys: [],
      vaultKeys: [],
      listRetainedSets: createCachedRetainedSetsReader(vault, clock),
      findKeyProblem: refuse,
      inspectKey: refuse,
      secretState: refuse,
      fetchSnapshotInventory: refuse,
      fetchSnapshotQuotas: refuse,
    },
  );
  return ages;
}
