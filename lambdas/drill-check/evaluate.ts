import type { CopyReader } from '#core/drills/ports.ts';
import type { RdsTarget } from '#core/restore/rds.ts';
import type { Facts } from '#core/sets/facts.ts';
import { type ComponentReading, type Reading } from '#core/sets/positions.ts';
import { isSnapshotReferenceKey, parseComponentFromReferenceKey } from '#core/snapshots/janitor.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { type StoredManifest, toRecordedPosition } from '#vault/logs/manifests.ts';
import { RestoredDiffers } from '#vault/sets/restorable.ts';
import { getAttestedPositions, type RestoredReading } from '#vault/sets/restored-positions.ts';
import type { SetStatus } from '#vault/sets/status.ts';

/** The set under test, with the results of verifying its manifest and receipts. */
export interface DrilledSet extends Pick<SetStatus, 'expired' | 'findings' | 'receipts'> {
  readonly manifest: StoredManifest;
  /** By component: the database that the config names. */
  readonly databases: Readonly<Record<string, string | undefined>>;
}

/** A component's positions as read from a restored snapshot, and the database they came from. */
export interface RestoredDatabaseReading {
  readonly component: string;
  readonly database: string;
  readonly reading: Reading | { readonly status: 'refused'; readonly reason: string };
}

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
  reader: CopyReader,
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

/** Whether `name` is the database of a later migration, as `participant_4` is for `participant_3`. */
function isSuccessor(name: string, of: string): boolean {
  const split = (text: string) => /^(.*?)(\d+)$/.exec(text)?.slice(1) ?? [];
  const [stem, number] = split(name);
  const [ownStem, ownNumber] = split(of);
  return stem === ownStem && Number(number) > Number(ownNumber);
}

/** The ledger's reader rejects unrelated or empty databases. */
function findComponentDatabase(
  { component, role }: TestedComponent,
  { positions }: Pick<Protocol, 'positions'>,
  databases: Readonly<Record<string, Facts>>,
): RestoredDatabaseReading {
  const isNamed = (database: string) =>
    role === 'app' && database.toLowerCase().replaceAll('_', '-').includes(component);
  const all = Object.entries(databases).map(([database, facts]): RestoredDatabaseReading => {
    const reading = positions.read(role, facts);
    // Any database could be that of an app without a position, so only its name tells.
    if (reading.status !== 'known' || !reading.orderOnly || isNamed(database)) return { component, database, reading };
    const reason = `no database has the position of an app, or is named like ${component}`;
    return { component, database, reading: { status: 'unknown', reason } };
  });
  const known = all.filter(({ reading }) => reading.status === 'known');
  const named = known.filter(({ database }) => isNamed(database));
  const [first, ...others] = named.length > 0 ? named : known;
  // The node may use a successor that is empty, and then the earlier database proves nothing.
  const rivals = all.filter((each) => others.includes(each) || (first && isSuccessor(each.database, first.database)));
  if (first !== undefined && rivals.length > 0) {
    const names = [first, ...rivals].map(({ database }) => database).join(', ');
    const reason = `it has several databases of this role: ${names}. Name the one in use as \`positions.databaseName\``;
    return { component, database: names, reading: { status: 'unknown', reason } };
  }
  const unknownReading = all.find(({ reading }) => reading.status === 'unknown');
  const none = { component, database: 'none', reading: { status: 'refused', reason: 'it has no database' } } as const;
  return first ?? unknownReading ?? all[0] ?? none;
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
