import type { CopyReader } from '#core/drills/ports.ts';
import type { RdsTarget } from '#core/restore/rds.ts';
import type { Facts } from '#core/sets/facts.ts';
import { type ComponentReading, type Reading } from '#core/sets/positions.ts';
import { isSnapshotReferenceKey, parseComponentFromReferenceKey } from '#core/snapshots/janitor.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { type DatabaseReading, findComponentDatabase } from '#protocols/readers/component-database.ts';
import { type StoredManifest, toRecordedPosition } from '#vault/logs/manifests.ts';
import { RestoredDiffers } from '#vault/sets/restorable.ts';
import { getAttestedPositions, type RestoredReading } from '#vault/sets/restored-positions.ts';
import type { SetStatus } from '#vault/sets/status.ts';

/** The set under test, with the results of verifying its manifest and receipts. */
export interface DrilledSet extends Pick<SetStatus, 'expired' | 'findings' | 'receipts'> {
  readonly manifest: StoredManifest;
  /** By component: the database that the config names. */
  readonly databases: Readonly<Record<string, string | undefined>>;
  /** The config gives the node `objectives.recoveryTime`. */
  readonly hasTimeObjective?: boolean;
}

/** A component's positions as read from a restored snapshot. */
export type RestoredDatabaseReading = DatabaseReading;

/** A component, and the database that its `positions` name. */
export interface TestedComponent extends Pick<ComponentReading, 'component' | 'role'> {
  readonly database?: string | undefined;
}

/** The components whose databases are in this snapshot. */
export const listSnapshotComponents = ({ value }: StoredManifest, { snapshot }: RdsTarget): TestedComponent[] =>
  value.components.filter(({ artifacts }) =>
    artifacts
      .filter(isSnapshotReferenceKey)
      .some(({ key }) => parseComponentFromReferenceKey(key) === snapshot.component),
  );

/** Reads these components in their restored snapshot. Rejects like `CopyReader`. */
export async function readRestoredComponents(
  reader: Pick<CopyReader, 'read'>,
  target: RdsTarget,
  parts: readonly TestedComponent[],
  protocol: Pick<Protocol, 'name' | 'positions'>,
): Promise<RestoredDatabaseReading[]> {
  const names = parts.map(({ database }) => database);
  const only = names.every((name) => name !== undefined) ? names : undefined;
  const databases = await reader.read(target, protocol.name, only);
  return parts.map((part) => selectComponentDatabaseReading(part, protocol, databases));
}

/** Reads the database that the config names, as a recovery does. Without a name, it looks for the only one that fits. */
export function selectComponentDatabaseReading(
  part: TestedComponent,
  protocol: Pick<Protocol, 'positions'>,
  databases: Readonly<Record<string, Facts>>,
): RestoredDatabaseReading {
  const { component, role, database } = part;
  if (database === undefined) return findComponentDatabase(part, protocol, databases);
  const facts = databases[database];
  const missing = { status: 'refused', reason: `it has no database ${database}` } as const;
  return { component, database, reading: facts === undefined ? missing : protocol.positions.read(role, facts) };
}

/** Pairs each component's recorded reading with the restored one. A file keeps the reading of its receipt. */
export function listRestoredReadings(set: DrilledSet, read: readonly RestoredDatabaseReading[]): RestoredReading[] {
  return set.manifest.value.components.map((part) => {
    const end = set.receipts.get(part.component);
    const { inSnapshot: _, ...captured } = toRecordedPosition(part, end);
    const restored = read.find(({ component }) => component === part.component);
    return { ...captured, ...getAttestedPositions(end), ...(restored && { reading: requireReading(restored) }) };
  });
}

/** Throws `RestoredDiffers` if the database is certainly not one of that role. */
export function requireReading({ component, reading }: RestoredDatabaseReading): Reading {
  if (reading.status === 'refused') throw new RestoredDiffers(component, reading.reason);
  return reading;
}
