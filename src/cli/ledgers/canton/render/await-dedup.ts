import { formatWaitProgress } from '#cli/render/restore/check.ts';
import type { WaitState } from '#features/restore/survey/waits.ts';
import type { Deduplication } from '#ledgers/canton/restore/await-dedup.ts';

export const formatDeduplicationRestoredMessage = ({ waits }: Deduplication): string[] => [
  'Commands can be submitted again: the participant rejects duplicates of earlier ones.',
  ...formatDedupWaitProgress(waits),
];

export const formatDedupWaitProgress = (waits: readonly WaitState[]): string[] =>
  waits.flatMap(({ text, progress }) => [
    `${text}:`,
    ...(progress.length === 0 ? ['  not yet: it is connected to no synchronizer'] : []),
    ...progress.map((each) => `  ${formatWaitProgress(each)}`),
  ]);
