/** The second question: in what condition is a backup, and each of its components? */

import { canKeyOpen } from '../evidence/queries.ts';
import type { Evidence, VaultRole } from '../evidence/record.ts';
import { type BackupData, isInRepository, listData } from '../kinds/kinds.ts';
import { type Fact, listRecordedFaults } from '../restore/faults.ts';
import type { Manifest } from '../sets/manifest.ts';
import type { Artifact } from '../sets/receipts.ts';
import { getRecipients } from '../sets/recipients.ts';
import type { Finding } from '../verify/proof.ts';

/**
 * Worst first. A backup has the worst condition of its parts.
 * - `missing`: a file or snapshot is not listed, or a file has the wrong size.
 * - `damaged`: a read has found other bytes than the manifest names.
 * - `not-checked`: its data is outside the vault, and was not looked up.
 * - `cold`: a file is in an archive class, and must be thawed before it can be read.
 */
export type Condition = 'missing' | 'damaged' | 'not-checked' | 'cold' | 'whole';

type StoredFile = Pick<Artifact, 'key' | 'size'>;

/** A part of a backup that should be in the store and is not, or has changed. */
export interface Defect {
  /** `FILE_`: in the vault. `DATA_`: a snapshot or pgBackRest backup. A file of the wrong size is missing. */
  readonly code: 'FILE_MISSING' | 'FILE_CHANGED' | 'DATA_MISSING' | 'DATA_DAMAGED';
  /** The key of the file, or the `BackupData.id`. */
  readonly about: string;
  /** Absent for a receipt, and for other damage that leaves the data of every component readable. */
  readonly component?: string;
  /** An `AcceptedLoss` names it, so it raises no alarm. */
  readonly isAccepted?: boolean;
}

export interface ComponentAnswers extends BackupData {
  readonly condition: Condition;
  /** Whether its files are listed with their sizes, and its data outside the vault is listed as usable. */
  readonly exists: Fact<boolean>;
  /** Whether it exists, and no read has found it damaged. */
  readonly isWhole: Fact<boolean>;
}

/** What is known about one backup in one store. Compare a `Fact` with `true` or `false`: not checked is neither. */
export interface BackupAnswers {
  readonly condition: Condition;
  readonly components: readonly ComponentAnswers[];
  /** These two: no if any component says no, and otherwise not checked if any is not checked. */
  readonly exists: Fact<boolean>;
  readonly isWhole: Fact<boolean>;
  /** Why it is not whole: missing parts first. */
  readonly defects: readonly Defect[];
  /** No only if a key has failed, and no known key opens it. */
  readonly opens: Fact<boolean>;
  /** Whether an earlier read or restore test counts against it. It may be whole all the same. */
  readonly hasFailedTest: boolean;
}

/** What a reader has seen of one backup in its store. */
export interface Observations {
  readonly role: VaultRole;
  readonly evidence: Evidence;
  /** The listed size of each file, by its key. */
  readonly sizes: ReadonlyMap<string, number>;
  /** The keys of the files in an archive class. */
  readonly archived: ReadonlySet<string>;
  /** By the key of an artifact: its chunks, or `damaged` if their list cannot be used. */
  readonly chunks?: ReadonlyMap<string, readonly StoredFile[] | 'damaged'>;
  /** By `BackupData.id`: the data outside the vault that is gone (a violation), or was not looked up (`unknown`). */
  readonly outside: ReadonlyMap<string, Pick<Finding, 'level' | 'text'>>;
  /** The keys of the damaged files, if every byte has just been read. Damage on record then does not count. */
  readonly damagedNow?: readonly string[] | undefined;
}

/** The one judge of whether a backup and each of its components exists, is whole, and can be opened. */
export function assessBackup(manifest: Manifest, seen: Observations): BackupAnswers {
  const { seq } = manifest;
  const { evidence, role } = seen;
  const recorded = evidence.damage.filter(({ vault, file }) => vault === role && !isInRepository(file));
  const changed = new Set(seen.damagedNow ?? recorded.map(({ file }) => file));

  const data = listData(manifest);
  const assessed = data.map((each) => assessComponent(manifest, each, changed, seen));
  const ofComponents = assessed.flatMap(({ defects }) => defects);

  // Damage that belongs to no component's data is that of a receipt.
  const ofBackup = (seen.damagedNow ?? recorded.flatMap((each) => (each.seq === seq ? each.file : [])))
    .filter((file) => !ofComponents.some(({ about }) => about === file))
    .map((about): Defect => ({ code: 'FILE_CHANGED', about }));
  const defects = [...ofComponents, ...ofBackup].sort((a, b) => Number(isMissing(b)) - Number(isMissing(a)));

  const components = assessed.map(({ answers }) => answers);
  const exists = combineAnswers(components.map((each) => each.exists));
  const isCold = components.some(({ condition }) => condition === 'cold');

  return {
    condition: toCondition(defects, exists, isCold),
    components,
    exists,
    isWhole: defects.length === 0 ? exists : false,
    defects,
    opens: canKeyOpen(evidence, { seq, recipients: getRecipients(manifest) }) ?? UNTESTED,
    hasFailedTest: listRecordedFaults(evidence, { seq, data, role }).length > 0,
  };
}

const UNTESTED = { notChecked: 'no key was tried on it' };

const isMissing = ({ code }: Defect): boolean => code === 'FILE_MISSING' || code === 'DATA_MISSING';

export const hasOpenLoss = ({ defects }: BackupAnswers): boolean =>
  defects.some(({ isAccepted }) => isAccepted !== true);

function toCondition(defects: readonly Defect[], exists: Fact<boolean>, isCold: boolean): Condition {
  if (exists === false) return 'missing';
  if (defects.length > 0) return 'damaged';
  if (exists !== true) return 'not-checked';

  return isCold ? 'cold' : 'whole';
}

const combineAnswers = (answers: readonly Fact<boolean>[]): Fact<boolean> =>
  answers.includes(false) ? false : (answers.find((answer) => answer !== true) ?? true);

/** `changed`: the keys of the node's damaged files. A chunk that is damaged for one backup is so for all that share it. */
function assessComponent(manifest: Manifest, data: BackupData, changed: ReadonlySet<string>, seen: Observations) {
  const { component, id } = data;
  const defects: Defect[] = [];
  const add = (code: Defect['code'], about: string) => defects.push({ code, about, component });
  let isCold = false;

  for (const artifact of manifest.components.find((each) => each.component === component)?.artifacts ?? []) {
    const chunks = seen.chunks?.get(artifact.key) ?? [];
    if (chunks === 'damaged') {
      add('FILE_CHANGED', artifact.key);
      continue;
    }

    for (const file of [artifact, ...chunks]) {
      if (seen.archived.has(file.key)) isCold = true;
      if (seen.sizes.get(file.key) !== file.size) add('FILE_MISSING', file.key);
      else if (changed.has(file.key)) add('FILE_CHANGED', file.key);
    }
  }

  const outside = seen.outside.get(id);
  if (outside?.level === 'violation') add('DATA_MISSING', id);
  const damagedData = data.kind.readBy === 'repository' ? findDamagedData(manifest.seq, data, seen) : undefined;
  if (damagedData !== undefined) add('DATA_DAMAGED', damagedData);

  const isSeen = outside?.level === 'unknown' ? { notChecked: outside.text } : true;
  const exists = defects.some(isMissing) ? false : isSeen;
  const condition = toCondition(defects, exists, isCold);

  return { defects, answers: { ...data, condition, exists, isWhole: defects.length === 0 ? exists : false } };
}

/** The component's pgBackRest backup, or one that it builds on. Both vaults refer to the same repository. */
function findDamagedData(seq: number, data: BackupData, { evidence }: Observations): string | undefined {
  const inRepository = { ...evidence, damage: evidence.damage.filter(({ file }) => isInRepository(file)) };
  return listRecordedFaults(inRepository, { seq, data: [data] }).find(({ about }) => about !== undefined)?.about;
}
