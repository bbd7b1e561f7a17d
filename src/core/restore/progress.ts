/** How far the restore of a database is. */
export interface LoadProgress {
  /** Bytes of the dump that were read. */
  readonly bytes: number;
  /** Indexes that were built, including those of constraints. */
  readonly indexes: number;
  readonly allIndexes: number;
  /** Bytes of rows that wait for their indexes. */
  readonly unindexedBytes: number;
}

/** The part of a table's restore time that its indexes take, roughly. */
const INDEX_SHARE = 1 / 3;

/** Estimates the rest of a restore from its time so far. Undefined before it has begun, and when only small steps remain. */
export function estimateSecondsLeft(
  { bytes, unindexedBytes }: LoadProgress,
  dumpBytes: number,
  elapsedSeconds: number,
): number | undefined {
  const done = Math.round(bytes - INDEX_SHARE * unindexedBytes);
  return done > 0 && done < dumpBytes ? (elapsedSeconds * (dumpBytes - done)) / done : undefined;
}
