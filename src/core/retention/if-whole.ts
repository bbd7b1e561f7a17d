import type { BackupAnswers } from '../inventory.ts';

/** The answers that a damaged backup would have without its damage. */
export const withoutDefects = <Answers extends BackupAnswers>(answers: Answers): Answers => ({
  ...answers,
  isWhole: true,
  defects: [],
  components: answers.components.map((each) => ({ ...each, isWhole: true })),
});

/**
 * Selects the damaged backups that would stay if they were whole, because damage is never a reason to delete.
 * `listKept` applies the policy as if the given backups were whole.
 */
export async function selectKeptIfWhole<Backup>(
  damaged: readonly Backup[],
  listKept: (assumedWhole: readonly Backup[]) => Promise<Iterable<Backup>>,
): Promise<Set<Backup>> {
  const selected = new Set<Backup>();
  let undecided = damaged;

  // A damaged backup replaces no other, so the policy is applied again without those that it has kept.
  while (undecided.length > 0) {
    const kept = new Set(await listKept(undecided));
    const newlyKept = undecided.filter((backup) => kept.has(backup));
    if (newlyKept.length === 0) break;

    for (const backup of newlyKept) selected.add(backup);
    undecided = undecided.filter((backup) => !kept.has(backup));
  }

  return selected;
}
