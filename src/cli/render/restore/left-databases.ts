import type { LeftByPlan } from '../../../features/restore/apply/left-by-plan.ts';
import type { FoundDatabase } from '../../../features/restore/apply/left-databases.ts';
import { formatBytes } from '../../../features/shared/format.ts';

const STATES: Readonly<Record<LeftByPlan['state'], string>> = {
  part: 'half restored, beside the one in use',
  whole: 'restored, beside the one in use',
  'in-place': 'in place',
};

/** The lines after a failed restore. */
export const leftByPlanText = (left: readonly LeftByPlan[], undo: string): string[] => [
  ...left.map(({ component, database, state }) => `${component}: database ${database} is ${STATES[state]}`),
  `apply the same plan again to continue, or undo it: ${undo}`,
];

/** Rows for a table, one for each database: its name, when it may go, and the command that removes it. */
export const leftRows = (left: readonly (FoundDatabase & { readonly remove: string })[]): [string, string][] =>
  left.map(({ database, bytes, removable, when, remove }) => {
    const size = bytes === null ? '' : `, ${formatBytes(bytes)}`;
    return ['left over', `${database}${size}, may go ${when}${removable ? `: ${remove}` : ''}`];
  });

export const removedText = (removed: readonly FoundDatabase[]): string[] =>
  removed.map(({ database, bytes }) => `${database} is removed${bytes === null ? '' : `: ${formatBytes(bytes)}`}.`);

/** Says that a restore can no longer be undone, and how to remove the rest of its old databases. */
export const orphanText = (orphans: readonly FoundDatabase[], remove: (names: readonly string[]) => string): string[] =>
  [...Map.groupBy(orphans, ({ set }) => set)].map(([set, each]) => {
    const names = each.map(({ database }) => database);
    return `the restore from ${set} cannot be undone any more, so ${names.join(', ')} is of no use: ${remove(names)}`;
  });
