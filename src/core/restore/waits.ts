/** A restored component's progress toward a time that it must catch up to. */
export interface WaitProgress {
  /** The source whose time is tracked, such as a synchronizer. */
  readonly source: string;
  /** The source's time that the restored component has caught up to, in microseconds since 1970. */
  readonly reached: bigint;
  readonly needed: bigint;
  readonly isOver: boolean;
}

/**
 * Computes for each source whether the restored component has caught up to `seconds` after `stoppedBy`, the latest
 * time at which the old component can have stopped (in milliseconds since 1970).
 */
export const computeCatchUpProgress = (
  reached: readonly { readonly source: string; readonly value: string }[],
  { stoppedBy, seconds }: { readonly stoppedBy: number; readonly seconds: number },
): WaitProgress[] =>
  reached.map(({ source, value }) => {
    const needed = (BigInt(stoppedBy) + BigInt(seconds) * 1000n) * 1000n;
    return { source, reached: BigInt(value), needed, isOver: BigInt(value) > needed };
  });
