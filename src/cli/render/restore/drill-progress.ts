import { formatBytes } from '../../../core/format-bytes.ts';
import type { DrillOptions } from '../../../features/restore/drill/drill-set.ts';
import { formatMilliseconds } from '../../../features/shared/format.ts';
import type { CliContext } from '../../command.ts';

const NOTE_EVERY_BYTES = 2 ** 28;

/** Prints a line after each step, and during long ones. */
export function createDrillProgress({ note }: CliContext): Required<Pick<DrillOptions, 'onStep' | 'onBytes'>> {
  let reported = 0;
  return {
    onStep: (step) => {
      reported = 0;
      if ('outcome' in step) note(`${step.name}: ${step.outcome} in ${formatMilliseconds(step.milliseconds)}`);
    },
    onBytes: (component, bytes, of) => {
      if (bytes - reported < NOTE_EVERY_BYTES) return;
      reported = bytes;
      note(`restore ${component}: ${formatBytes(bytes)} of ${formatBytes(of)}`);
    },
  };
}
