import type { HealthFinding } from '#core/checks/findings.ts';
import { formatSetId } from '#core/names.ts';
import type { NodeActivityJson, ViewData } from '../contract.ts';

type Assessment = ViewData<'overview'>['assessment'];

/** Lets the other views follow the checks of the Overview. It makes no request itself. */
export interface VerdictWatch {
  note(assessment: Assessment, nodes: readonly NodeActivityJson[]): void;
  /** How often the verdict has changed. */
  countChanges(): number;
  /** Whether the last verdict had damage that no record has. */
  hasDamage(): boolean;
}

/** The checks find a missing or cut file themselves, and record nothing. */
export const isSeenDamage = ({ problem }: Pick<HealthFinding, 'problem'>): boolean => problem === 'BACKUP_DAMAGED';

export function createVerdictWatch(): VerdictWatch {
  let last: string | undefined;
  let changes = 0;
  let hasDamage = false;
  return {
    note(assessment, nodes) {
      const verdict = summarizeVerdict(assessment, nodes);
      if (last !== undefined && last !== verdict) changes += 1;
      last = verdict;
      hasDamage = assessment.findings.some(isSeenDamage);
    },
    countChanges: () => changes,
    hasDamage: () => hasDamage,
  };
}

/** Leaves out times, and a new backup: the views are read again for that anyway. */
function summarizeVerdict({ recovery, findings }: Assessment, nodes: readonly NodeActivityJson[]): string {
  const newestIds = nodes.map(({ name, newest }) => formatSetId(name, newest));
  const answers = recovery.map(({ node, restorable, backup = '' }) => [
    node,
    restorable,
    newestIds.includes(backup) || backup,
  ]);
  const alarms = findings.filter(({ alarm }) => alarm !== undefined).map(({ subject, problem }) => [subject, problem]);
  return JSON.stringify([answers, alarms.map(String).toSorted()]);
}
