import type { RestorePlan } from '../../../core/restore/plan.ts';
import { findEarliestRestorePoint } from '../../../core/restore/points.ts';

export const getSetName = (plan: RestorePlan): string =>
  `${plan.node}-${plan.seq}${findEarliestRestorePoint(plan) === undefined ? '' : '-log'}`;

/** Also the key of the note with the status of that restore. */
export const getDataStepId = (plan: RestorePlan): string => `restore-${getSetName(plan)}`;

/** The note that is set while a node's databases swap their names, and none may answer. */
export const getRenamingNote = (node: string): string => `renaming ${node}`;
