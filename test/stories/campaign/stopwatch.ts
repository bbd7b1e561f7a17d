/** Adds up the time during which any measured work runs. Work that overlaps counts once. */
export interface Stopwatch {
  measure<T>(work: () => Promise<T>): Promise<T>;
  readMs(): number;
}

export function createStopwatch(): Stopwatch {
  let running = 0;
  let since = 0;
  let total = 0;

  return {
    async measure(work) {
      if (running === 0) since = performance.now();
      running += 1;
      try {
        return await work();
      } finally {
        running -= 1;
        if (running === 0) total += performance.now() - since;
      }
    },
    readMs: () => total + (running > 0 ? performance.now() - since : 0),
  };
}

/**
 * Resolves to a fact for a round's report. Ledgerhold's share is all of `recover` but the starts and stops that `nodes`
 * measures, so it includes Ledgerhold's waits for the nodes.
 */
export async function timeRecovery(
  nodes: Stopwatch,
  recover: () => Promise<unknown>,
  transact: () => Promise<unknown>,
): Promise<string> {
  const startedAt = performance.now();
  const nodesBefore = nodes.readMs();
  await recover();
  const ofNodes = nodes.readMs() - nodesBefore;
  const own = performance.now() - startedAt - ofNodes;
  await transact();

  const format = (ms: number) => `${Math.round(ms / 1000)} s`;
  return `first transaction after ${format(performance.now() - startedAt)} (Ledgerhold ${format(own)}, starts ${format(ofNodes)})`;
}
