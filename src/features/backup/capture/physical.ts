import { narrowRangeNotes } from '#core/history/range.ts';
import { toInstant } from '#core/names.ts';
import type { CaptureOrder } from '#core/ports.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { capRunningLeads } from '#core/sets/running-lead.ts';
import { assertSharedBackupsKeepOrder } from '#core/sets/waves.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { openSnapshotWithoutNotes } from '#io/postgres/sessions/snapshot.ts';
import { createValidatingPositionReader } from '#protocols/readers/position-reader.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import type { CaptureControl, LocalCapture } from './captures.ts';
import type { CapturePorts } from './database-capture.ts';
import type { QuietReading } from './quiesce.ts';

/** A backup of a running server whose content is fixed. It may not be ready for a restore yet. */
export interface TakenBackup {
  readonly id: string;
  /** Stores the artifact of one of its databases. `position` was read before the backup. */
  store(order: CaptureOrder, position: QuietReading, control: CaptureControl): Promise<Captured>;
}

/**
 * Creates the capture of databases whose servers are backed up while they run. `take` is called once for each server that
 * `getServer` names, between two readings of its databases' positions. Throws `SharedSource` if that breaks the order.
 */
export function createPhysicalCapture(
  prepared: PreparedNode,
  ports: Pick<CapturePorts, 'clock' | 'env' | 'ledger'>,
  getServer: (component: string) => string | undefined,
  take: (server: string, order: CaptureOrder, control: CaptureControl) => Promise<TakenBackup>,
): LocalCapture['take'] {
  const servers = new Map<string, string>();
  for (const component of prepared.plan.waves.flat()) {
    const server = getServer(component);
    if (server !== undefined) servers.set(component, server);
  }
  assertSharedBackupsKeepOrder(prepared.plan, servers);
  const backUpServer = async (server: string, order: CaptureOrder, control: CaptureControl) => {
    const components = [...servers.keys()].filter((component) => servers.get(component) === server);
    const before = toLowerLimits(await readPositions(components, prepared, ports), prepared);
    const taken = await take(server, order, control);
    return { before, taken, after: await readPositions(components, prepared, ports) };
  };
  const begun = new Map<string, ReturnType<typeof backUpServer>>();
  return async (order, control) => {
    const server = servers.get(order.component);
    if (server === undefined) throw new TypeError(`${order.component} has no physical backup`);
    const key = `${order.prefix} ${server}`;
    const backup = begun.get(key) ?? backUpServer(server, order, control);
    begun.set(key, backup);
    const { before, taken, after } = await backup;
    const [first, last] = [before, after].map((positions) => positions.get(order.component));
    if (first === undefined || last === undefined) throw new TypeError(`${order.component} has no database`);
    // Without both limits, nothing is known about the backup's position.
    const reading = last.reading.status === 'unknown' ? last.reading : first.reading;
    const notes = narrowRangeNotes(first.notes, last.notes);
    const captured = await taken.store(order, { ...first, reading, notes }, control);
    return { ...captured, physical: { id: taken.id, after: last.reading } };
  };
}

/** A busy orderer is always some blocks ahead of its sequencer. A backup of both equals a crash, from which they start. */
function toLowerLimits(
  positions: ReadonlyMap<string, QuietReading>,
  { components, protocol }: PreparedNode,
): ReadonlyMap<string, QuietReading> {
  const readings = components.flatMap(({ component, role }) => {
    const reading = positions.get(component)?.reading;
    return reading === undefined ? [] : { component, role, reading };
  });

  const capped = capRunningLeads(readings, protocol.laws);
  return new Map([...positions].map(([name, read]) => [name, { ...read, reading: capped.get(name) ?? read.reading }]));
}

/** Reads in the given order, so that no reader seems to be ahead of a source on the same server. */
async function readPositions(
  names: readonly string[],
  { node, protocol, components, databases }: PreparedNode,
  { clock, env, ledger }: Pick<CapturePorts, 'clock' | 'env' | 'ledger'>,
): Promise<ReadonlyMap<string, QuietReading>> {
  const registered = getSetLedger(node.protocol).getIdentity?.(node);
  const positions = new Map<string, QuietReading>();
  for (const name of names) {
    const part = components.find(({ component }) => component === name);
    const source = databases.get(name);
    if (part === undefined || source === undefined) continue;
    const at = toInstant(clock.now());
    await using snapshot = await openSnapshotWithoutNotes(parseConnection(source), { environment: env });
    const { queryFacts, serverVersion } = snapshot;
    const reading = await createValidatingPositionReader(protocol, part, registered)(queryFacts);
    positions.set(name, { at, serverVersion, reading, notes: (await ledger.queryNotes?.(queryFacts)) ?? {} });
  }
  return positions;
}
