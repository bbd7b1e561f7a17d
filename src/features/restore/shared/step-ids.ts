import type { RestorePlan } from '#core/restore/plan.ts';
import { findEarliestRestorePoint } from '#core/restore/points.ts';

export const getSetName = (plan: RestorePlan): string =>
  `${plan.node}-${plan.seq}${findEarliestRestorePoint(plan) === undefined ? '' : '-log'}`;

export const getDataStepId = (plan: RestorePlan): string => `restore-${getSetName(plan)}`;
