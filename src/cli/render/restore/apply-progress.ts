import { estimateSecondsLeft, type LoadProgress } from '#core/restore/progress.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { RestoreProgress } from '#features/restore/contracts/target.ts';
import type { RestoreStep } from '#features/restore/kinds/dump/load/restore.ts';
import type { CliContext } from '../../command.ts';
import { type ShownProgress } from '../../command.ts';
import { computeRate } from '../progress.ts';

const STEP_TEXTS: Readonly<Record<Exclude<RestoreStep['kind'], 'restoring'>, string>> = {
  checked: 'restored under a temporary name, and checked',
  'found-checked': 'found restored by an earlier attempt',
  'found-in-place': 'already restored',
  'in-place': 'restored',
};

/** Shows the progress of a restore, one task for each component. */
export async function openRestoreProgress(cli: CliContext, components: readonly string[]): Promise<RestoreProgress> {
  const view = await cli.progress(components);
  const startedAt = new Map<string, number>();
  const beginComponentOnce = (component: string) => {
    if (startedAt.has(component)) return;
    startedAt.set(component, performance.now());
    view.begin(component);
  };
  return {
    onStep: (step) => {
      const { component } = step;
      beginComponentOnce(component);
      if (step.kind === 'in-place') return view.end(component, STEP_TEXTS[step.kind]);
      if (step.kind !== 'restoring') return view.update(component, { bytes: 0, message: STEP_TEXTS[step.kind] });
      const seconds = (performance.now() - (startedAt.get(component) ?? 0)) / 1000;
      view.update(component, describeLoad(step, step.of, seconds), computeRate(step.bytes, seconds));
    },
    close: () => view.close(),
  };
}

/** The bytes, the indexes and the time left of a dump of `of` bytes, after `seconds`. */
export function describeLoad(progress: LoadProgress, of: number, seconds: number): ShownProgress {
  const { bytes, indexes, allIndexes } = progress;
  const message = allIndexes === 0 ? {} : { message: `${indexes} of ${formatCount(allIndexes, 'index', 'indexes')}` };
  return { bytes, of, ...message, secondsLeft: estimateSecondsLeft(progress, of, seconds) };
}
