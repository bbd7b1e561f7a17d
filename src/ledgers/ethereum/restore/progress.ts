import { formatBytes } from '#core/text/format-bytes.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';

const LINE_EVERY_MS = 10_000;

/** Returns a function that takes each block that the client reaches, and now and then reports rate and time left. */
export function createImportProgress(
  { from, to }: { readonly from: number; readonly to: number },
  report: (message: string) => void,
  elapsed: () => number = () => performance.now(),
): (block: number) => void {
  let reportedAt = elapsed();
  // The rate counts from the first block, because the client may take a minute to start.
  let first: { readonly block: number; readonly at: number } | undefined;
  return (block) => {
    const now = elapsed();
    if (block <= from || block >= to) return;
    first ??= { block, at: now };
    if (now - reportedAt < LINE_EVERY_MS) return;
    reportedAt = now;
    if (block <= first.block) return report(`block ${block} of ${to}`);
    const rate = (1000 * (block - first.block)) / (now - first.at);
    const left = formatSeconds(Math.ceil((to - block) / rate));
    report(`block ${block} of ${to}, ${rate.toFixed(rate < 10 ? 1 : 0)} blocks/s, about ${left} left`);
  };
}

/** Returns a function that takes the size of each chunk of a state, and now and then reports rate and time left. */
export function createUnpackProgress(
  totalBytes: number,
  report: (message: string) => void,
  elapsed: () => number = () => performance.now(),
): (bytes: number) => void {
  const startedAt = elapsed();
  let reportedAt = startedAt;
  let done = 0;

  return (bytes) => {
    const now = elapsed();
    done += bytes;
    if (now - reportedAt < LINE_EVERY_MS || done >= totalBytes) return;

    reportedAt = now;
    const rate = (1000 * done) / (now - startedAt);
    const left = formatSeconds(Math.ceil((totalBytes - done) / rate));
    report(`unpacked ${formatBytes(done)} of ${formatBytes(totalBytes)}, ${formatBytes(rate)}/s, about ${left} left`);
  };
}

/** The block that a line in the log of Besu, geth or GoQuorum names as imported. */
export function parseImportedBlock(line: string): number | undefined {
  const digits = /(?:Import at block +|Imported new chain segment.*? number=)([\d,]+)/.exec(line)?.[1];
  return digits === undefined ? undefined : Number(digits.replaceAll(',', ''));
}
