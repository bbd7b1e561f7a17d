import pLimit from 'p-limit';
import { type ChainSettings, dueSlot } from '../../src/core/chain/settings.ts';
import { LedgerholdError } from '../../src/core/errors.ts';
import type { About, Clock } from '../../src/core/ports.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Vault } from '../../src/core/vault.ts';
import { currentSettings } from '../../src/vault/chain/settings.ts';
import { trustFrom } from '../../src/vault/trust.ts';
import type { WatchedNode, watchdog } from './contract.ts';
import { measureHistory, stalled } from './watch-chain.ts';
import { type KeyPorts, measureKeys } from './watch-keys.ts';
import {
  measureDrill,
  measureIdentities,
  measureSchedule,
  measureSets,
  refusedForOrder,
  type Turn,
} from './watch-node.ts';
import { measureReplication, type ReplicationPorts } from './watch-replication.ts';

export interface WatchdogPorts extends KeyPorts, ReplicationPorts {
  readonly vault: Vault;
  readonly clock: Clock;
  /** The key that signs manifests, from KMS and never from the vault. */
  readonly publicKeyPem: () => Promise<string>;
  /** ARNs of other keys that every backup needs. */
  readonly keys: readonly string[];
  readonly secretState: (arn: string) => Promise<{ readonly fault?: string; readonly current?: string }>;
  /** Our complete snapshots, and the keys they need. */
  readonly snapshotShelf: (network: string) => Promise<Shelf>;
  /** Percent. */
  readonly snapshotQuotaUsed: () => Promise<number>;
  /** The number of each node's newest manifest at the last turn. Kept between calls to save time. */
  readonly heads: Map<string, number>;
}

interface Shelf {
  readonly available: ReadonlySet<string>;
  readonly keys: ReadonlySet<string>;
}

/** 100 nodes with about 20 calls each take seconds. S3 allows 5,500 reads a second for one prefix. */
const NODES_AT_ONCE = 10;

/** One turn. If something cannot be measured, it is logged and gets no value, and all else is still measured. */
export async function run(
  { network, snapshots, ofNetwork, nodes, keys }: InputOf<typeof watchdog>,
  ports: WatchdogPorts,
): Promise<OutputOf<typeof watchdog>> {
  const { vault, clock, gauges, publicKeyPem, snapshotQuotaUsed } = ports;
  const measures = measuring(ports);
  const shelf = once(() => (snapshots ? ports.snapshotShelf(network) : NOTHING));
  const trust = once(async () => trustFrom(vault, [await publicKeyPem()]));
  const limit = pLimit(NODES_AT_ONCE);
  const watch = async (watched: WatchedNode) => {
    const snapshotThere = async (id: string) => (await shelf()).available.has(id);
    const turn = async (): Promise<Turn> => ({ network, now: clock.now(), trust: await trust(), snapshotThere });
    // RDS is asked even if the vault cannot be read.
    await measures.take('ReplicationFaults', { node: watched.node }, () => measureReplication(network, watched, ports));
    return watchNode(watched, turn, ports, measures);
  };
  const [seen] = await Promise.all([
    Promise.all(nodes.map((node) => limit(() => watch(node)))),
    ofNetwork &&
      measures.take('KeysEndangered', {}, async () =>
        measureKeys(network, [...ports.keys, ...ports.vaultKeys, ...keys, ...(await shelf()).keys], ports),
      ),
    ofNetwork &&
      snapshots &&
      measures.take('SnapshotQuotaUsed', {}, async () =>
        gauges.set('SnapshotQuotaUsed', await snapshotQuotaUsed(), { network }),
      ),
  ]);
  const watched = seen.filter(Boolean).length;
  // With no nodes to watch, this turn has done all its work.
  gauges.set('NodesWatched', nodes.length === 0 ? 1 : watched, { network });
  gauges.set('NodesUnreadable', nodes.length - watched, { network });
  measures.rejectIfABug();
  return { watched, unreadable: nodes.length - watched };
}

const NOTHING: Promise<Shelf> = Promise.resolve({ available: new Set<string>(), keys: new Set<string>() });

/** Measures one node. Resolves to whether the vault could be read. */
async function watchNode(
  watched: WatchedNode,
  turnOf: () => Promise<Turn>,
  ports: WatchdogPorts,
  { take }: Measures,
): Promise<boolean> {
  const { node } = watched;
  const turn = await take('Trust', { node }, turnOf);
  if (turn === undefined) return false;
  const { network } = turn;
  if (watched.chain !== undefined) return watchChain(watched, watched.chain, turn, ports, take);
  const sets = await take('RpoAge', { node }, () => measureSets(watched, turn, ports));
  const attempt = await take('ScheduleSilence', { node }, () => measureSchedule(watched, turn, ports));
  if (sets !== undefined && attempt !== undefined) {
    ports.gauges.set('OrderViolations', sets.violations + refusedForOrder(attempt), { network, node });
  }
  if (watched.credentials.length > 0 || watched.identities !== undefined) {
    await take('IdentityFaults', { node }, () => measureIdentities(watched, sets?.newest, turn, ports));
  }
  await take('DrillAge', { node }, () => measureDrill(watched, turn, ports));
  return sets !== undefined && attempt !== undefined;
}

async function watchChain(
  watched: WatchedNode,
  initial: ChainSettings,
  turn: Turn,
  ports: WatchdogPorts,
  take: Measures['take'],
): Promise<boolean> {
  const { node } = watched;
  const { network } = turn;
  const settings = await take('Settings', { node }, () => currentSettings(ports.vault, node, initial));
  if (settings === undefined) return false;
  const seen = await take('RpoAge', { node }, async () => {
    await measureHistory(watched, settings, turn, ports);
    return true;
  });
  const due = dueSlot(settings, watched.timeZone, turn.now);
  const attempt = await take('ScheduleSilence', { node }, () => measureSchedule(watched, turn, ports, due ?? null));
  if (attempt === undefined) return false;
  ports.gauges.set('ConsensusStalls', stalled(attempt), { network, node });
  await take('DrillAge', { node }, () => measureDrill(watched, turn, ports));
  return seen === true;
}

interface Measures {
  /** Resolves to undefined, and logs the error, if the measurement fails. */
  take<T>(name: string, about: About, measure: () => Promise<T>): Promise<T | undefined>;
  /** Makes the Lambda fail if there was an unexpected error, after all else was measured. */
  rejectIfABug(): void;
}

function measuring({ journal }: WatchdogPorts): Measures {
  const bugs: unknown[] = [];
  return {
    take: async (measure, about, act) => {
      try {
        return await act();
      } catch (error) {
        journal.failure('not measured', { measure, ...about }, error);
        if (!(error instanceof LedgerholdError)) bugs.push(error);
        return undefined;
      }
    },
    rejectIfABug: () => {
      if (bugs.length > 0) throw bugs[0];
    },
  };
}

/** Calls `make` at the first use, and shares its result. */
function once<T>(make: () => Promise<T>): () => Promise<T> {
  let made: Promise<T> | undefined;
  return () => {
    made ??= make();
    return made;
  };
}
