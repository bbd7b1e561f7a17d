import { setTimeout as sleep } from 'node:timers/promises';
import type { ServerOrder } from '#aws/snapshots/servers.ts';
import type { CaptureOrder } from '#core/ports.ts';
import type { Captured } from '#core/sets/receipts.ts';
import type { PendingSnapshot, VolumeSnapshotContext } from '#core/sets/volumes.ts';
import { SourceUnusable } from '#core/snapshots/rds.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { createValidatingPositionReader } from '#protocols/readers/position-reader.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { resolveRdsSourceOrReason, toRdsComponent } from '../shared/databases/rds-database.ts';
import { getDatabaseVolumes } from '../shared/inventory/node-snapshots.ts';
import type { PreparedNode } from '../shared/nodes.ts';
import type { CaptureControl, LocalCapture } from './capture/captures.ts';
import type { CapturePorts } from './capture/database-capture.ts';
import { withServiceStopped } from './capture/halts.ts';
import { type QuietDatabase, type QuietMoment, snapshotWhileWritersStopped } from './capture/quiesce.ts';
import { createHaltPorts, WRITERS } from './halted-nodes.ts';
import type { BackupLedger, StopRisk } from './ledger.ts';
import { listSnapshotSources, type SnapshotSource } from './snapshot-sources.ts';
import { snapshotVolumes } from './volumes/snapshots.ts';

/** Snapshots by component: of RDS servers, and of the volumes that the config names. */
interface ServerSnapshots {
  readonly rds: ReadonlyMap<string, Captured>;
  readonly volumes: ReadonlyMap<string, PendingSnapshot>;
}

/** The node was not stopped, because it might not start again. All of its databases are dumped. */
interface NotStopped {
  readonly unstoppable: StopRisk;
}

/**
 * Stops the node's writers, and resolves to the state of all its databases at that moment. Rejects with the `refusal` of
 * a `StopRisk`.
 */
export type Quiesce = (
  order: CaptureOrder,
  control: CaptureControl,
) => Promise<QuietMoment<ServerSnapshots> | NotStopped>;

/** The pause between polls of RDS. Each poll costs a call for each instance and some queries to each database. */
const POLL_MS = 5_000;

/**
 * Creates the function that stops the node's writers for a run. Only the first call stops them; later calls share its
 * result. Undefined if the config does not say how to stop the writers.
 */
export function createOneTimeQuiesceIfConfigured(
  ctx: LoadedConfig,
  prepared: PreparedNode,
  ports: CapturePorts & Pick<VolumeSnapshotContext, 'onBegun'> & { readonly ledger: BackupLedger },
): Quiesce | undefined {
  const { node, plan } = prepared;
  const { env, clock, vault, ledger, onBegun } = ports;
  const writers = getSetLedger(node.protocol).writers?.(node);
  if (writers === undefined) return undefined;
  const sources = plan.waves
    .flat()
    .flatMap((name) => listSnapshotSources(node).filter((each) => each.component === name));
  const snapshotRdsServers = async (
    order: CaptureOrder,
    { signal, progress }: CaptureControl,
    assertStillQuiet: () => Promise<void>,
  ) => {
    if (sources.length === 0) return new Map<string, Captured>();
    const { createRdsSnapshotCapturer } = await import('#aws/snapshots/open.ts');
    const servers = [...Map.groupBy(sources, getServerKey).values()];
    const orders = servers.flatMap(([first]) =>
      first === undefined ? [] : [buildRdsSnapshotOrder(first, order, prepared)],
    );
    const rds = createRdsSnapshotCapturer(vault, clock);
    const captured = await rds.capture(orders, async (message) => {
      progress({ bytes: 0, message });
      await sleep(POLL_MS, undefined, { signal });
      await assertStillQuiet();
    });
    return new Map(
      captured.flatMap((each, at) => (servers[at] ?? []).map(({ component }) => [component, each] as const)),
    );
  };
  let quiet: ReturnType<Quiesce> | undefined;
  const snapshotWhileStopped = async (order: CaptureOrder, control: CaptureControl) => {
    const databases = await resolveDatabasesInCaptureOrder(ctx, prepared);

    const unstoppable = await ledger.findStopRisk?.({ ...ctx, childEnv: env }, prepared);
    if (unstoppable !== undefined) {
      // Only dumps keep their order without the stop.
      if (databases.some(({ withServer }) => withServer)) throw unstoppable.refusal;
      return { unstoppable };
    }

    await ports.beforeStop?.(WRITERS);
    const target = { node: order.node, component: WRITERS };
    const snapshotContext = { attempt: order, environment: env, signal: control.signal, onBegun };
    return snapshotWhileWritersStopped(databases, {
      options: { environment: env },
      clock,
      ledger,
      signal: control.signal,
      withWritersStopped: (work) =>
        withServiceStopped(target, writers, createHaltPorts(ctx, clock), control.signal, work),
      captureServers: async (assertStillQuiet) => {
        const volumes = await snapshotVolumes(getDatabaseVolumes(node), snapshotContext);
        return { volumes, rds: await snapshotRdsServers(order, control, assertStillQuiet) };
      },
    });
  };
  return (order, control) => {
    quiet ??= snapshotWhileStopped(order, control);
    return quiet;
  };
}

const getServerKey = ({ kind, id }: SnapshotSource): string => `${kind} ${id}`;

/**
 * Builds the order for a server's snapshot, which is named after the server's first component. It has no predecessors,
 * because all components are captured at the same moment.
 */
function buildRdsSnapshotOrder(
  { component, kind, id }: SnapshotSource,
  order: CaptureOrder,
  prepared: PreparedNode,
): ServerOrder {
  const part = prepared.components.find((each) => each.component === component);
  const target = { component: component as CaptureOrder['component'], role: part?.role ?? component, predecessors: [] };
  return { source: { kind, id }, order: { ...order, ...target } };
}

/** Lists the node's databases in capture order. Makes one RDS request for each database that is hosted in RDS. */
async function resolveDatabasesInCaptureOrder(ctx: LoadedConfig, prepared: PreparedNode): Promise<QuietDatabase[]> {
  const { node, protocol, components, databases, plan } = prepared;
  const volumes = getDatabaseVolumes(node);
  const found: QuietDatabase[] = [];
  for (const component of plan.waves.flat()) {
    const part = components.find((each) => each.component === component);
    if (part?.source?.kind !== 'database' && part?.source?.kind !== 'instance') continue;
    const readPositions = createValidatingPositionReader(
      protocol,
      part,
      getSetLedger(node.protocol).getIdentity?.(node),
    );
    const source = databases.get(component);
    // A volume snapshot may take hours, so no database transaction is kept open until that snapshot is ready.
    const withServer = source === undefined || volumes.has(component);
    found.push({
      component,
      readPositions,
      source: source ?? (await resolveRdsPostgresConnection(ctx, prepared, component)),
      ...(withServer && { withServer }),
    });
  }
  return found;
}

async function resolveRdsPostgresConnection(
  ctx: LoadedConfig,
  { node }: PreparedNode,
  name: string,
): Promise<PostgresSource> {
  const source = await resolveRdsSourceOrReason(ctx, toRdsComponent(node, name));
  if (typeof source === 'string') throw new SourceUnusable(source, 'Check the database in RDS.');
  return source;
}

/** Creates the capture of a database in RDS: a snapshot of its whole server while the writers are stopped. */
export function createRdsSnapshotCapture(
  { component, kind, id }: SnapshotSource,
  quiesce: Quiesce,
  ctx: LoadedConfig,
  prepared: PreparedNode,
  { vault, clock, env }: CapturePorts,
): LocalCapture {
  return {
    source: { kind: 'rds', at: `rds:${kind}:${id}` },
    // Runs before any capture, to detect problems before the node's writers are stopped.
    check: async () => {
      const { createRdsSnapshotCapturer } = await import('#aws/snapshots/open.ts');
      await createRdsSnapshotCapturer(vault, clock).check({ kind, id });
      const source = await resolveRdsPostgresConnection(ctx, prepared, component);
      await (await openSession(parseConnection(source), { environment: env })).close();
    },
    take: async (order, control) => {
      const quiet = await quiesce(order, control);
      if ('unstoppable' in quiet) throw quiet.unstoppable.refusal;

      const { read, servers } = quiet;
      const position = read.get(component);
      const server = servers.rds.get(component);
      if (position === undefined || server === undefined)
        throw new Error(`${component} was not backed up with its server`);
      return {
        ...server,
        startedAt: position.at,
        reading: position.reading,
        notes: { ...server.notes, ...position.notes },
      };
    },
  };
}
