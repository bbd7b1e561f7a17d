import type { Deduplication, DedupWait } from '../../../features/restore/await-dedup.ts';
import { progressText } from './check.ts';

export const formatDeduplication = ({ waits }: Deduplication): string[] => [
  'Commands can be submitted again: the participant rejects duplicates of earlier ones.',
  ...formatWaits(waits),
];

export const formatWaits = (waits: readonly DedupWait[]): string[] =>
  waits.flatMap(({ text, progress }) => [
    `${text}:`,
    ...(progress.length === 0 ? ['  not yet: it is connected to no synchronizer'] : []),
    ...progress.map((each) => `  ${progressText(each)}`),
  ]);
