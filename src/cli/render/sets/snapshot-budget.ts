import { describeSnapshotBudget } from '../../../core/snapshots/budget.ts';
import type { ToldBudget } from '../../../features/backup/snapshot-budget.ts';
import { formatTable } from '../../../features/shared/format.ts';

export function formatSnapshotBudgets(budgets: readonly ToldBudget[]): string[] {
  if (budgets.length === 0) return [];
  return [
    '',
    ...formatTable(
      budgets.flatMap((budget) => [
        ['RDS', `${describeSnapshotBudget(budget)}, unless AWS has raised it`],
        ...(budget.overrun === undefined
          ? []
          : [
              ['  warning', budget.overrun.text],
              ['', budget.overrun.remedy],
            ]),
      ]),
    ),
  ];
}
