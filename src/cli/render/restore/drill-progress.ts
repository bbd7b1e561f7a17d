import type { DrillOptions } from '../../../features/restore/apply/drill.ts';
import { formatBytes, formatMilliseconds } from '../../../features/shared/format.ts';
import type { CliContext } from '../../command.ts';

/** Prints a line after each step, and during long ones. */
const NOTE_EVERY_BYTES = 2 ** 28;

export function drillProgress({ note }: CliContext): Required<Pick<DrillOptions, 'onStep' | 'onBytes'>> {
  let told = 0;
  return {
    onStep: (step) => {
      told = 0;
      if ('outcome' in step) note(`${step.name}: ${step.outcome} in ${formatMilliseconds(step.milliseconds)}`);
    },
    onBytes: (component, bytes, of) => {
      if (bytes - told < NOTE_EVERY_BYTES) return;
      told = bytes;
      note(`restore ${component}: ${formatBytes(bytes)} of ${formatBytes(of)}`);
    },
  };
}
