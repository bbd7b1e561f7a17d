/** A benchmark's result: our value, a named peer's value and a limit, all from the same run. */
export interface BenchResult {
  readonly name: string;
  readonly unit: string;
  readonly ours: number;
  readonly peer: { readonly name: string; readonly value: number };
  /** ours ÷ peer. */
  readonly ratio: number;
  /** Absent if the benchmark has no goal. */
  readonly limit?: { readonly name: string; readonly value: number };
}
