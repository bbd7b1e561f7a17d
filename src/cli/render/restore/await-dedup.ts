import type { WaitProgress } from '../../../core/restore/waits.ts';
import { progressText } from './check.ts';

/** One condition, and how far each synchronizer is. */
export interface DedupWait {
  readonly id: string;
  readonly text: string;
  readonly progress: readonly WaitProgress[];
}

/** When both conditions hold. */
export const awaitedText = (waits: readonly DedupWait[]): string[] => [
  'Commands can be submitted again: the participant refuses those that it has had before.',
  ...progressOf(waits),
];

/** Each condition, and how far it is. */
export const progressOf = (waits: readonly DedupWait[]): string[] =>
  waits.flatMap(({ text, progress }) => [
    `${text}:`,
    ...(progress.length === 0 ? ['  not yet: it is connected to no synchronizer'] : []),
    ...progress.map((each) => `  ${progressText(each)}`),
  ]);
