import { findRestoreTest, getRepositoryReadAt, listDamage, listFailuresOnBase } from '../evidence/queries.ts';
import type { Evidence, VaultRole } from '../evidence/record.ts';
import { type BackupData, findBase } from '../kinds/kinds.ts';
import { COLD, isColdFinding } from '../verify/cold.ts';
import type { Finding } from '../verify/proof.ts';
import { describeAgeAndLimit } from './set-age.ts';

export interface NotChecked {
  /** A sentence that says what was not checked, and why. */
  readonly notChecked: string;
  /** Another machine checks it, and this one never can. */
  readonly isCheckedElsewhere?: true;
}

/** What is not checked gives no fault, and is no good news either: `listUnchecked` names it. */
export type Fact<T> = T | NotChecked;

export const explainUnchecked = (fact: unknown): string | undefined =>
  (fact as Partial<NotChecked> | undefined)?.notChecked;

export const isCheckedElsewhere = (fact: unknown): boolean =>
  (fact as Partial<NotChecked> | undefined)?.isCheckedElsewhere === true;

export const getIfChecked = <T>(fact: Fact<T>): T | undefined =>
  explainUnchecked(fact) === undefined ? (fact as T) : undefined;

/** What the evidence is asked about. */
interface Subject {
  /** Undefined for data that somebody else has backed up. */
  readonly seq: number | undefined;
  readonly data: readonly Pick<BackupData, 'id'>[];
  /** The keys of its files, including those that it shares with other backups. */
  readonly files: readonly string[];
  /** The vault whose copy is judged. */
  readonly role: VaultRole;
}

/** All that decides whether a backup can be restored. Only the catalogue makes one. */
export interface BackupFacts extends Subject {
  readonly seq: number;
  /** `unreadable`: the key of a newer record that cannot be used. */
  readonly evidence: Evidence & { readonly unreadable?: string };
  /** Whether retention has removed its files. */
  readonly expired: Fact<boolean>;
  /** From verifying its documents and files. */
  readonly findings: Fact<readonly Finding[]>;
  /** The keys of its files in an archive class. */
  readonly archived: Fact<readonly string[]>;
  /** From looking for its data outside the vault. */
  readonly gone: Fact<readonly Finding[]>;
  /** Components whose snapshots are in another account or Region than the databases, and have no copy there. */
  readonly uncopied: Fact<readonly string[]>;
  /** As `explainUnacceptedSource` returns it. */
  readonly replaced: Fact<string | undefined>;
  /** As `explainDiscarded` returns it. */
  readonly discarded: Fact<string | undefined>;
  /** Why no version of the node's software can run it, as its manifest shows. */
  readonly unstartable?: string | undefined;
  /** The config's databases that it does not have. */
  readonly lacking: Fact<readonly string[]>;
  /** A sentence for each component that was taken from another address than the config's. */
  readonly moved: Fact<readonly string[]>;
  /** When its first capture started: the state may be as old as this. ISO 8601, UTC. */
  readonly takenAt: string;
}

export interface AgeLimit {
  readonly now: Date;
  readonly policy: AgePolicy;
}

/** From the ledger: a node that is restored from an older backup cannot join the network again. */
export interface AgePolicy {
  readonly maxAgeDays: number;
  readonly maxAgeReason: string;
}

/** A reason against restoring a backup. */
export interface Fault {
  readonly cause:
    | 'damaged'
    | 'unverified'
    | 'replaced'
    | 'discarded'
    | 'unstartable'
    | 'test-failed'
    | 'archived'
    | 'other-source'
    | 'too-old';
  /** What it means for a plan. The user can accept only the first two. */
  readonly hazard: 'unproven' | 'old' | 'damaged' | 'violated' | 'expired' | 'incomplete';
  readonly text: string;
  /** The file or data that is damaged, and the code of the finding, if there is one. */
  readonly about?: string;
  readonly code?: string;
  /** When it was recorded. */
  readonly at?: string;
}

/** Any other violation is `damaged`. */
const HAZARDS: Readonly<Record<string, Fault['hazard']>> = {
  ARTIFACT_MISSING: 'incomplete',
  ARTIFACT_UNREADABLE: 'incomplete',
  SNAPSHOT_MISSING: 'incomplete',
  ORDER_VIOLATED: 'violated',
  POSITIONS_VIOLATED: 'violated',
  // A new cluster may import the snapshot.
  VOLUME_GONE: 'unproven',
};

/** The one judge: the checks, every plan, retention and the console get a backup's faults here, worst first. */
export function listFaults(facts: BackupFacts, age?: AgeLimit): Fault[] {
  const list = <T>(fact: Fact<readonly T[]>) => getIfChecked(fact) ?? [];
  const findings = [...list(facts.findings), ...list(facts.gone)];
  const uncopied = list(facts.uncopied).join(', ');
  const notCopied = `its snapshots of ${uncopied} were not copied to this account and Region`;
  const otherSources = [...list(facts.lacking).map((name) => `it has no ${name}`), ...list(facts.moved)];
  return [
    ...toFaults('damaged', 'expired', facts.expired === true ? 'retention has removed its files' : undefined),
    ...listViolations(findings),
    ...toFaults('damaged', 'incomplete', uncopied === '' ? undefined : notCopied),
    ...listDoubts(findings),
    ...toFaults('replaced', 'unproven', getIfChecked(facts.replaced)),
    ...toFaults('discarded', 'unproven', getIfChecked(facts.discarded)),
    ...toFaults('unstartable', 'unproven', facts.unstartable),
    ...listRecordedFaults(facts.evidence, facts),
    ...listColdKeys(list(facts.archived), findings).map(toArchivedFault),
    ...toFaults('other-source', 'unproven', otherSources.length === 0 ? undefined : otherSources.join('; ')),
    ...toFaults('too-old', 'old', age && explainTooOld(facts.takenAt, age.now, age.policy)),
  ];
}

/** A sentence for each thing that is not known about a backup. */
export function listUnchecked(facts: BackupFacts): string[] {
  const { unreadable } = facts.evidence;
  const reasons = Object.values(facts).flatMap((fact) => explainUnchecked(fact) ?? []);
  if (unreadable !== undefined) reasons.push(`cannot check what earlier reads found: ${unreadable} cannot be used`);
  return [...new Set(reasons)];
}

/** A chain's backup builds on every earlier file, so all damage on record counts. */
export const listChainFaults = (
  evidence: Evidence,
  findings: readonly Finding[] = [],
  archived: readonly string[] = [],
): Fault[] => [
  ...listViolations(findings),
  ...listDoubts(findings),
  ...listRecordedFaults(evidence, { files: evidence.damage.map(({ file }) => file) }),
  ...listColdKeys(archived, findings).map(toArchivedFault),
];

/** What earlier reads and restore tests hold against a backup, or against a part such as a base backup. */
export function listRecordedFaults(evidence: Evidence, about: Partial<Subject>): Fault[] {
  const { seq, data = [], files = [], role = 'first' } = about;
  const damage = listDamage(evidence, { seq: seq ?? 0, files }, role);
  const base = damage.length === 0 ? findDamagedBase(evidence, seq ?? 0, data) : undefined;
  return [
    ...damage.flatMap(({ file, text, at }) => toFaults('damaged', 'damaged', text, { about: file, at })),
    ...(base === undefined
      ? []
      : toFaults('damaged', 'damaged', `it needs ${base}, which is damaged`, { about: base })),
    ...toFaults('test-failed', 'unproven', explainFailedTest(evidence, seq, data)),
  ];
}

const toFaults = (cause: Fault['cause'], hazard: Fault['hazard'], text?: string, more?: Partial<Fault>): Fault[] =>
  text === undefined ? [] : [{ cause, hazard, text, ...more }];

const listViolations = (findings: readonly Finding[]): Fault[] =>
  findings.flatMap(({ level, code, about, text }) =>
    level === 'violation' ? toFaults('damaged', HAZARDS[code] ?? 'damaged', text, { code, about }) : [],
  );

const listDoubts = (findings: readonly Finding[]): Fault[] =>
  findings
    .filter(({ level, code }) => level === 'unknown' && code !== COLD)
    .flatMap(({ text }) => toFaults('unverified', 'unproven', text));

/** The objects that a listing or a read has found cold. */
export const listColdKeys = (archived: readonly string[], findings: readonly Finding[]): string[] => [
  ...new Set([...archived, ...findings.filter(isColdFinding).map(({ about }) => about)]),
];

const toArchivedFault = (key: string): Fault => ({
  cause: 'archived',
  hazard: 'unproven',
  text: `${key} is in an archive class, and cannot be read until it is thawed`,
});

/** A backup that was read whole needs nothing that is damaged: one read covers the whole repository. */
function findDamagedBase(evidence: Evidence, seq: number, data: Subject['data']): string | undefined {
  if (getRepositoryReadAt(evidence, seq) !== undefined) return undefined;
  return [...(evidence.repositoryDamage ?? []), ...evidence.damage.map(({ file }) => file)].find((damaged) =>
    data.some(({ id }) => findBase(id) !== undefined && findBase(id) === findBase(damaged) && damaged <= id),
  );
}

/** Its own test has failed, or that of a backup with the same base, and it has passed none since. */
function explainFailedTest(evidence: Evidence, seq: number | undefined, data: Subject['data']): string | undefined {
  const own = findRestoreTest(evidence, seq ?? 0);
  if (own?.failure !== undefined) return `its restore test failed: ${own.failure}`;
  // A failure voids earlier reads. A later one has shown which of the backups before the tested one are whole.
  const isRead =
    seq === undefined ? (evidence.repositoryRead ?? []).length > 0 : getRepositoryReadAt(evidence, seq) !== undefined;
  for (const { id } of data) {
    for (const test of listFailuresOnBase(evidence, id).filter(({ at }) => own === undefined || own.at < at)) {
      const isLater = seq === undefined ? (test.data ?? id) <= id : test.seq < seq;
      const relation = isLater ? 'builds on' : 'shares its data with';
      if (isLater || !isRead) return `it ${relation} backup ${test.seq}, whose restore test failed: ${test.failure}`;
    }
  }
  return undefined;
}

/** An unreadable date counts as too old. */
export function explainTooOld(takenAt: string, now: Date, { maxAgeDays, maxAgeReason }: AgePolicy): string | undefined {
  const days = (now.getTime() - Date.parse(takenAt)) / 86_400_000;
  return days <= maxAgeDays ? undefined : `${describeAgeAndLimit(days, maxAgeDays)}: ${maxAgeReason}`;
}
