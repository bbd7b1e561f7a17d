import type { StepCheck } from '#core/restore/steps.ts';
import type { RunState, Step } from '#features/restore/contracts/recovery.ts';
import type { StepEvent } from '#features/restore/loop/loop.ts';

/** Options for a run in which something happens each time that a step ends. */
export const after = (id: string, happen: () => unknown) => ({
  onStep: ({ type, step }: StepEvent) => type === 'ended' && step.id === id && happen(),
});

/** `wanted`: for each step, the ids of conditions that it must have, with spaces between them. */
export const listMissingGuards = (steps: readonly Step[], wanted: Readonly<Record<string, string>>): string[] =>
  Object.entries(wanted).flatMap(([step, ids]) => {
    const found = steps.find(({ id }) => id === step)?.requires?.map(({ id }) => id) ?? [];
    return ids.split(' ').flatMap((id) => (found.includes(id) ? [] : `${step} lacks ${id}`));
  });

/** Reads one condition, or else a step's check. In a whole run, the next one would often hide that it is broken. */
export async function readGuard(steps: readonly Step[], id: string, run: RunState): Promise<StepCheck> {
  const condition = steps.flatMap(({ requires = [] }) => requires).find((each) => each.id === id);
  const read = condition?.read ?? steps.find((each) => each.id === id)?.check;
  if (read === undefined) throw new Error(`there is no ${id} in ${steps.map((each) => each.id).join(', ')}`);
  return read(run);
}
