import { setTimeout as sleep } from 'node:timers/promises';
import type { ServerOrder } from '../../aws/snapshots/servers.ts';
import { ComponentName } from '../../core/names.ts';
import type { CaptureOrder } from '../../core/ports.ts';
import type { Captured } from '../../core/sets/receipts.ts';
import type { PendingSnapshot, VolumeSnapshotContext } from '../../core/sets/volumes.ts';
import { SourceUnusable } from '../../core/snapshots/rds.ts';
import { type PostgresSource, parseConnection } from '../../io/postgres/connection.ts';
import { openSession } from '../../io/postgres/sessions/session.ts';
import { getSetLedger } from '../../protocols/registry.ts';
import { reachInRds } from '../restore/plan/rds.ts';
import type { LoadedConfig } from '../shared/config.ts';
import type { PreparedNode } from '../shared/nodes.ts';
import type { LocalCapture, Watch } from './capture/captures.ts';
import type { CapturePorts } from './capture/database-capture.ts';
import { whileHalted } from './capture/halts.ts';
import { positionsOf } from './capture/positions.ts';
import { captureQuiet, type QuietDatabase, type QuietMoment } from './capture/quiesce.ts';
import { haltPorts, WRITERS } from './halts.ts';
import { databaseVolumes } from './own-snapshots.ts';
import { type SnapshotSource, snapshotSources } from './snapshot-sources.ts';
import { cutVolumes } from './volumes/take.ts';

/** By component: snapshots of servers in RDS, and of volumes that the config names. */
interface WithServers {
  readonly rds: ReadonlyMap<string, Captured>;
  readonly volumes: ReadonlyMap<string, PendingSnapshot>;
}

/** Resolves to what all databases of the node had at one moment. */
export type Quieten = (order: CaptureOrder, watch: Watch) => Promise<QuietMoment<WithServers>>;

/** Each look costs a call for each instance, and some questions to each database. */
const LOOK_MS = 5_000;

/**
 * The moment of a run in which the node's writers are stopped: the first call brings it about. Undefined if the config does
 * not say how to stop them.
 */
export function quietenOnce(
  loaded: LoadedConfig,
  prepared: PreparedNode,
  ports: CapturePorts & Pick<VolumeSnapshotContext, 'onBegun'>,
): Quieten | undefined {
  const { node, plan } = prepared;
  const { env, clock, vault, onBegun } = ports;
  const writers = getSetLedger(node.protocol).writers?.(node);
  if (writers === undefined) return undefined;
  const sources = plan.waves.flat().flatMap((name) => snapshotSources(node).filter((each) => each.component === name));
  const captureRds = async (order: CaptureOrder, { signal, progress }: Watch, refuseWriters: () => Promise<void>) => {
    if (sources.length === 0) return new Map<string, Captured>();
    const { openServerCaptures } = await import('../../aws/snapshots/open.ts');
    const servers = [...Map.groupBy(sources, placeOf).values()];
    const orders = servers.flatMap(([first]) => (first === undefined ? [] : [orderFor(first, order, prepared)]));
    const rds = openServerCaptures(vault, clock);
    const captured = await rds.capture(orders, async (message) => {
      progress({ bytes: 0, message });
      await sleep(LOOK_MS, undefined, { signal });
      await refuseWriters();
    });
    return new Map(
      captured.flatMap((each, at) => (servers[at] ?? []).map(({ component }) => [component, each] as const)),
    );
  };
  let quiet: ReturnType<Quieten> | undefined;
  const begin = async (order: CaptureOrder, watch: Watch) => {
    const databases = await databasesInOrder(loaded, prepared);
    const of = { node: order.node, component: WRITERS };
    const cutting = { attempt: order, environment: env, signal: watch.signal, onBegun };
    return captureQuiet(databases, {
      options: { environment: env },
      clock,
      signal: watch.signal,
      halted: (work) => whileHalted(of, writers, haltPorts(loaded, clock), watch.signal, work),
      captureServers: async (refuseWriters) => {
        const volumes = await cutVolumes(databaseVolumes(node), cutting);
        return { volumes, rds: await captureRds(order, watch, refuseWriters) };
      },
    });
  };
  return (order, watch) => {
    quiet ??= begin(order, watch);
    return quiet;
  };
}

const placeOf = ({ kind, id }: SnapshotSource): string => `${kind} ${id}`;

/** The snapshot of a server is named after its first component. Nothing has to end before it: all are captured at one moment. */
function orderFor({ component, kind, id }: SnapshotSource, order: CaptureOrder, prepared: PreparedNode): ServerOrder {
  const part = prepared.components.find((each) => each.component === component);
  const of = { component: component as CaptureOrder['component'], role: part?.role ?? component, predecessors: [] };
  return { source: { kind, id }, order: { ...order, ...of } };
}

/** In the order of the waves. Makes a call to RDS for each database there. */
async function databasesInOrder(loaded: LoadedConfig, prepared: PreparedNode): Promise<QuietDatabase[]> {
  const { node, protocol, components, databases, plan } = prepared;
  const volumes = databaseVolumes(node);
  const found: QuietDatabase[] = [];
  for (const component of plan.waves.flat()) {
    const part = components.find((each) => each.component === component);
    if (part?.source?.kind !== 'database' && part?.source?.kind !== 'instance') continue;
    const readPositions = positionsOf(protocol, part, getSetLedger(node.protocol).getIdentity?.(node));
    const source = databases.get(component);
    // A snapshot of a volume may take hours: no transaction may wait for it.
    const withServer = source === undefined || volumes.has(component);
    found.push({
      component,
      readPositions,
      source: source ?? (await sourceInRds(loaded, prepared, part)),
      ...(withServer && { withServer }),
    });
  }
  return found;
}

type Part = Pick<PreparedNode['components'][number], 'component' | 'role'>;

async function sourceInRds(
  loaded: LoadedConfig,
  { node }: PreparedNode,
  { component, role }: Part,
): Promise<PostgresSource> {
  const about = { id: `${node.name}/${component}`, node: node.name, component: ComponentName.parse(component), role };
  const reached = await reachInRds(loaded, { ...about, config: node }, undefined);
  if (typeof reached === 'string') throw new SourceUnusable(reached, 'Look at it in RDS.');
  return reached.source;
}

/** A component whose database is in RDS, captured by the snapshot of its whole server while nothing writes. */
export function serverCapture(
  { component, kind, id }: SnapshotSource,
  quieten: Quieten,
  loaded: LoadedConfig,
  prepared: PreparedNode,
  { vault, clock, env }: CapturePorts,
): LocalCapture {
  return {
    source: { kind: 'rds', at: `rds:${kind}:${id}` },
    // Whatever would fail while the writers are stopped.
    check: async () => {
      const { openServerCaptures } = await import('../../aws/snapshots/open.ts');
      await openServerCaptures(vault, clock).check({ kind, id });
      const source = await sourceInRds(loaded, prepared, { component, role: component });
      await (await openSession(parseConnection(source), { environment: env })).close();
    },
    take: async (order, watch) => {
      const { read, servers } = await quieten(order, watch);
      const own = read.get(component);
      const server = servers.rds.get(component);
      if (own === undefined || server === undefined) throw new Error(`${component} was not captured with its server`);
      return { ...server, startedAt: own.at, reading: own.reading, notes: { ...server.notes, ...own.notes } };
    },
  };
}
