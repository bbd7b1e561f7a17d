import type { CopyReader } from '../../src/core/drills/ports.ts';
import type { RdsTarget } from '../../src/core/restore/rds.ts';
import type { Facts } from '../../src/core/sets/facts.ts';
import {
  type ComponentReading,
  evaluateInvariants,
  matchesRecordedReading,
  type Reading,
} from '../../src/core/sets/positions.ts';
import { isSnapshotReferenceKey, parseComponentFromReferenceKey } from '../../src/core/snapshots/janitor.ts';
import { getWorstFindingStatus } from '../../src/core/verify/proof.ts';
import type { Protocol } from '../../src/protocols/protocol.ts';
import { type StoredManifest, toRecordedPosition } from '../../src/vault/logs/manifests.ts';
import type { SetStatus } from '../../src/vault/sets/status.ts';
import type { DrillStepResult } from '../shared/drill-results.ts';

/** The set under test, with the results of verifying its manifest and receipts. */
export interface DrilledSet extends Pick<SetStatus, 'expired' | 'findings' | 'receipts'> {
  readonly manifest: StoredManifest;
  /** By component: the database that the config names. */
  readonly databases: Readonly<Record<string, string | undefined>>;
}

/** Turns the verification findings for the set's manifest and receipts into a drill step result. */
export function evaluateSetFindings({ expired, findings }: DrilledSet): DrillStepResult {
  if (expired) return { outcome: 'failed', text: 'retention has removed what it held' };
  const status = getWorstFindingStatus(findings);
  if (status === 'proven') return { outcome: 'passed', text: 'its signature, metadata and database order are valid' };
  const level = status === 'violated' ? 'violation' : 'unknown';
  const texts = findings.filter((finding) => finding.level === level).map(({ text }) => text);
  return { outcome: status === 'violated' ? 'failed' : 'unknown', text: texts.join('; ') };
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

/**
 * Compares the restored readings with those recorded at capture time, then checks the ledger's invariants. Components
 * stored as files use the readings in their receipts.
 */
export function checkRestoredPositions(
  set: DrilledSet,
  { laws, sameIdentity }: Protocol,
  restoredReadings: readonly RestoredDatabaseReading[],
): DrillStepResult {
  const mismatches: string[] = [];
  const readings = set.manifest.value.components.map((part): ComponentReading => {
    const { inSnapshot: _, ...captured } = toRecordedPosition(part, set.receipts.get(part.component));
    const now = restoredReadings.find(({ component }) => component === part.component)?.reading;
    if (now === undefined) return captured;
    if (now.status === 'refused') {
      mismatches.push(`${part.component}: ${now.reason}`);
      return captured;
    }
    if (captured.reading !== undefined && !matchesRecordedReading(captured.reading, now))
      mismatches.push(`${part.component} is not what was backed up`);
    return { ...captured, reading: now };
  });
  if (mismatches.length > 0) return { outcome: 'failed', text: mismatches.join('; ') };
  const verdict = evaluateInvariants({ laws, sameIdentity, readings, allowsUnrelated: true, allowsLead: true });
  if (verdict.status === 'violated') return { outcome: 'failed', text: verdict.violations.join('; ') };
  if (verdict.status === 'unknown') return { outcome: 'unknown', text: verdict.reasons.join('; ') };
  return {
    outcome: 'passed',
    text: `within the ledger’s consistency rules: ${verdict.comparisons.length} comparisons`,
  };
}
