import type { RecordTime, UpdatesAround } from '#core/aws/probe.ts';
import { toLogicalSynchronizerId } from './upgrades.ts';

type Synchronizer = UpdatesAround['synchronizers'][number];

/** Where an application continues on a participant that has numbered its updates again. */
export type Resumption =
  | { readonly kind: 'unknown'; readonly why: string }
  /** The participant has not processed the application's record time on this synchronizer yet. */
  | { readonly kind: 'behind'; readonly synchronizer: Synchronizer }
  | {
      readonly kind: 'offset';
      /** Exclusive: the application reads what follows it. */
      readonly offset: bigint;
      /** No offset separates what the application has from what it lacks, so it gets some updates again. */
      readonly mayRepeat: boolean;
      /** The participant has pruned past the application's record time. */
      readonly mayMiss: boolean;
      /** The participant's synchronizers of which the application has no record time. */
      readonly uncovered: readonly string[];
    };

/** The highest offset up to the record times, but never one after an update that the application may lack. */
export function findResumption(times: readonly RecordTime[], { prunedUpTo, synchronizers }: UpdatesAround): Resumption {
  const why = explainMismatch(times, synchronizers);
  if (why !== undefined) return { kind: 'unknown', why };

  const covered = synchronizers.filter(({ ingestedUpTo }) => ingestedUpTo !== undefined);
  const behind = covered.find(({ processedUpTo, ingestedUpTo = 0 }) => BigInt(processedUpTo) < BigInt(ingestedUpTo));
  if (behind !== undefined) return { kind: 'behind', synchronizer: behind };

  const [highest = 0n] = sortOffsets([{ offset: prunedUpTo }, ...covered.map(({ last }) => last)]).toReversed();
  const [firstLacking = highest + 1n] = sortOffsets(covered.map(findFirstLacking));
  const isInterleaved = firstLacking <= highest;
  return {
    kind: 'offset',
    offset: isInterleaved ? firstLacking - 1n : highest,
    mayRepeat: isInterleaved || covered.some(mayBeTruncated),
    mayMiss: prunedUpTo !== '0' && covered.some(({ last }) => last === undefined),
    uncovered: synchronizers.filter((each) => !covered.includes(each)).map(({ id }) => id),
  };
}

function explainMismatch(times: readonly RecordTime[], synchronizers: readonly Synchronizer[]): string | undefined {
  if (times.length === 0) return 'its database has no record time';

  for (const { synchronizer } of times) {
    if (synchronizer === undefined && synchronizers.length === 1) continue;
    if (synchronizer === undefined)
      return `its participant has ${synchronizers.length} synchronizers, and no \`synchronizerColumn\` names that of its record time`;
    if (!synchronizers.some(({ id }) => id === toLogicalSynchronizerId(synchronizer)))
      return `its participant does not know the synchronizer ${synchronizer}`;
  }
  return undefined;
}

const sortOffsets = (updates: readonly ({ readonly offset: string } | undefined)[]): bigint[] =>
  updates.flatMap((update) => (update === undefined ? [] : BigInt(update.offset))).toSorted((a, b) => Number(a - b));

/** A repair or an import gives several updates one record time, and the application may have only some of them. */
const findFirstLacking = ({ last, firstAtTime, next }: Synchronizer) =>
  firstAtTime !== undefined && firstAtTime.offset !== last?.offset ? firstAtTime : next;

/** A time that was stored without its microseconds lies just before the update that it stands for. */
function mayBeTruncated({ ingestedUpTo = '0', next }: Synchronizer): boolean {
  const time = BigInt(ingestedUpTo);
  const precision = [1_000_000n, 1000n].find((unit) => time % unit === 0n) ?? 0n;
  return next !== undefined && BigInt(next.recordTime) < time + precision;
}
