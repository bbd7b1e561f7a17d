import { getStepLabel } from '#core/sets/drill-step-labels.ts';
import type { DrillOptions } from '#features/restore/contracts/set-test.ts';
import { formatMilliseconds } from '#features/shared/format.ts';
import type { CliContext } from '../../command.ts';
import { computeRate, formatProgress, LINE_EVERY_MS } from '../progress.ts';
import { describeLoad } from './apply-progress.ts';

/** Prints a line for each minute of a long restore. With `--verbose`, more often, and after each long step. */
export function createDrillProgress({
  note,
  flags,
}: Pick<CliContext, 'note' | 'flags'>): Required<Pick<DrillOptions, 'onStep' | 'onProgress'>> {
  let startedAt = 0;
  let notedAt = 0;
  return {
    onStep: (step) => {
      startedAt = notedAt = performance.now();
      if (flags.verbose === true && 'outcome' in step && step.milliseconds >= LINE_EVERY_MS)
        note(`${getStepLabel(step.name)}: ${step.outcome} in ${formatMilliseconds(step.milliseconds)}`);
    },
    onProgress: (component, progress, of) => {
      if (performance.now() - notedAt < (flags.verbose === true ? LINE_EVERY_MS : 60_000)) return;
      notedAt = performance.now();
      const seconds = (notedAt - startedAt) / 1000;
      const text = formatProgress(describeLoad(progress, of, seconds), computeRate(progress.bytes, seconds));
      note(`restore ${component}: ${text}`);
    },
  };
}
