import pLimit from 'p-limit';
import { type ChainSettings, findLatestDueSlot } from '../../src/core/chain/settings.ts';
import { LedgerholdError } from '../../src/core/errors.ts';
import type { LogFields } from '../../src/core/ports.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import { readStoredOrDefaultSettings } from '../../src/vault/chain/settings.ts';
import { loadPinnedAndEndorsedKeys } from '../../src/vault/trust.ts';
import type { WatchedNode, watchdog } from './contract.ts';
import { type SnapshotInventory, type WatchdogPorts } from './ports.ts';
import { emitChainHistoryMetrics, getConsensusStallFlag } from './watch-chain.ts';
import { emitEndangeredKmsKeyCount } from './watch-keys.ts';
import {
  emitNewestDrillMetrics,
  emitNewestSetMetrics,
  emitScheduleSilenceAndRunDuration,
  emitSecretFaultCount,
  getOrderViolationFlag,
  type WatchContext,
} from './watch-node.ts';
import { emitRdsReplicationFaultCount } from './watch-replication.ts';

/** Nodes measured at once. 100 nodes of about 20 S3 reads each then take seconds, far below S3's 5,500 reads/s. */
const NODE_CONCURRENCY = 10;

/** Takes all measurements once. A failed measurement is logged and emits no value; the others still run. */
export async function run(
  { network, snapshots, ofNetwork, nodes, keys }: InputOf<typeof watchdog>,
  ports: WatchdogPorts,
): Promise<OutputOf<typeof watchdog>> {
  const { vault, clock, gauges, publicKeyPem, snapshotQuotaUsed } = ports;
  const measurer = createMeasurementErrorHandler(ports);
  const getInventory = memoizeAsync(() => (snapshots ? ports.fetchSnapshotInventory(network) : EMPTY_INVENTORY));
  const getTrustedKeys = memoizeAsync(async () => loadPinnedAndEndorsedKeys(vault, [await publicKeyPem()]));
  const limit = pLimit(NODE_CONCURRENCY);
  const emitReplicationAndNodeMetrics = async (watched: WatchedNode) => {
    const isSnapshotAvailable = async (snapshotId: string) => (await getInventory()).available.has(snapshotId);
    const createWatchContext = async (): Promise<WatchContext> => ({
      network,
      now: clock.now(),
      trust: await getTrustedKeys(),
      isSnapshotAvailable,
    });
    // Query RDS even if the vault is unreadable.
    await measurer.tryMeasure('ReplicationFaults', { node: watched.node }, () =>
      emitRdsReplicationFaultCount(network, watched, ports),
    );
    return emitNodeMetrics(watched, createWatchContext, ports, measurer);
  };
  const [seen] = await Promise.all([
    Promise.all(nodes.map((node) => limit(() => emitReplicationAndNodeMetrics(node)))),
    ofNetwork &&
      measurer.tryMeasure('KeysEndangered', {}, async () =>
        emitEndangeredKmsKeyCount(
          network,
          [...ports.keys, ...ports.vaultKeys, ...keys, ...(await getInventory()).keys],
          ports,
        ),
      ),
    ofNetwork &&
      snapshots &&
      measurer.tryMeasure('SnapshotQuotaUsed', {}, async () =>
        gauges.set('SnapshotQuotaUsed', await snapshotQuotaUsed(), { network }),
      ),
  ]);
  const watched = seen.filter(Boolean).length;
  // With no nodes configured, report 1 anyway, because 0 would look like a watchdog that could measure nothing.
  gauges.set('NodesWatched', nodes.length === 0 ? 1 : watched, { network });
  gauges.set('NodesUnreadable', nodes.length - watched, { network });
  measurer.throwUnexpectedError();
  return { watched, unreadable: nodes.length - watched };
}

const EMPTY_INVENTORY: Promise<SnapshotInventory> = Promise.resolve({
  available: new Set<string>(),
  keys: new Set<string>(),
});

/** Measures one node. Resolves to whether the vault could be read. */
async function emitNodeMetrics(
  watched: WatchedNode,
  createRunContext: () => Promise<WatchContext>,
  ports: WatchdogPorts,
  { tryMeasure }: Measurer,
): Promise<boolean> {
  const { node } = watched;
  const context = await tryMeasure('Trust', { node }, createRunContext);
  if (context === undefined) return false;
  const { network } = context;
  if (watched.chain !== undefined) return emitChainMetrics(watched, watched.chain, context, ports, tryMeasure);
  const sets = await tryMeasure('RpoAge', { node }, () => emitNewestSetMetrics(watched, context, ports));
  const attempt = await tryMeasure('ScheduleSilence', { node }, () =>
    emitScheduleSilenceAndRunDuration(watched, context, ports),
  );
  if (sets !== undefined && attempt !== undefined) {
    ports.gauges.set('OrderViolations', sets.violations + getOrderViolationFlag(attempt), { network, node });
  }
  if (watched.credentials.length > 0 || watched.identities !== undefined) {
    await tryMeasure('IdentityFaults', { node }, () => emitSecretFaultCount(watched, sets?.newest, context, ports));
  }
  await tryMeasure('DrillAge', { node }, () => emitNewestDrillMetrics(watched, context, ports));
  return sets !== undefined && attempt !== undefined;
}

async function emitChainMetrics(
  watched: WatchedNode,
  defaultSettings: ChainSettings,
  context: WatchContext,
  ports: WatchdogPorts,
  tryMeasure: Measurer['tryMeasure'],
): Promise<boolean> {
  const { node } = watched;
  const { network } = context;
  const settings = await tryMeasure('Settings', { node }, () =>
    readStoredOrDefaultSettings(ports.vault, node, defaultSettings),
  );
  if (settings === undefined) return false;
  const seen = await tryMeasure('RpoAge', { node }, async () => {
    await emitChainHistoryMetrics(watched, settings, context, ports);
    return true;
  });
  const due = findLatestDueSlot(settings, watched.timeZone, context.now);
  const attempt = await tryMeasure('ScheduleSilence', { node }, () =>
    emitScheduleSilenceAndRunDuration(watched, context, ports, due ?? null),
  );
  if (attempt === undefined) return false;
  ports.gauges.set('ConsensusStalls', getConsensusStallFlag(attempt), { network, node });
  await tryMeasure('DrillAge', { node }, () => emitNewestDrillMetrics(watched, context, ports));
  return seen === true;
}

interface Measurer {
  /** Resolves to undefined, and logs the error, if the measurement fails. */
  tryMeasure<T>(name: string, about: LogFields, measure: () => Promise<T>): Promise<T | undefined>;
  /** Fails the Lambda if any measurement threw an unexpected error. Call it after all measurements. */
  throwUnexpectedError(): void;
}

function createMeasurementErrorHandler({ journal }: WatchdogPorts): Measurer {
  const bugs: unknown[] = [];
  return {
    tryMeasure: async (name, about, measure) => {
      try {
        return await measure();
      } catch (error) {
        journal.failure('not measured', { measure: name, ...about }, error);
        if (!(error instanceof LedgerholdError)) bugs.push(error);
        return undefined;
      }
    },
    throwUnexpectedError: () => {
      if (bugs.length > 0) throw bugs[0];
    },
  };
}

/** Calls `make` at the first use, and shares its result. */
function memoizeAsync<T>(make: () => Promise<T>): () => Promise<T> {
  let made: Promise<T> | undefined;
  return () => {
    made ??= make();
    return made;
  };
}
