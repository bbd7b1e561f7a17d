import { formatBytes } from '#core/text/format-bytes.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import type { CopyProgress } from '#vault/copies/copy-object.ts';
import type { BaseContext } from '../context.ts';

/** Before this, opening the connections outweighs the transfer. */
const FIRST_LINE_MS = 2_000;
const LINE_EVERY_MS = 10_000;
/** The first few documents show the latency of a link, but not its speed. */
const MIN_SAMPLE_BYTES = 50_000;

interface ProgressOptions {
  readonly onEstimate?: ((secondsLeft: number) => void) | undefined;
  /** Monotonic, in milliseconds. */
  readonly now?: () => number;
}

/** Reports lines such as `copied 1.2 GB of 3.4 GB, 120 MB/s, about 18 s left`. A short transfer reports nothing. */
export function createCopyProgress(
  { report }: Pick<BaseContext, 'report'>,
  verb: string,
  { onEstimate, now = () => performance.now() }: ProgressOptions = {},
): CopyProgress {
  let total = 0;
  let done = 0;
  let startedAt = now();
  let nextLineMs = FIRST_LINE_MS;

  return {
    expect: (bytes) => {
      if (done === 0) startedAt = now();
      total += bytes;
    },
    advance: (bytes) => {
      done += bytes;
      const elapsedMs = now() - startedAt;
      if (elapsedMs < nextLineMs || done < MIN_SAMPLE_BYTES) return;
      nextLineMs = elapsedMs + LINE_EVERY_MS;
      if (done >= total) return report({ type: 'progress', message: `${verb} ${formatBytes(done)}` });

      const rate = done / (elapsedMs / 1000);
      const secondsLeft = Math.ceil((total - done) / rate);
      const amount = `${formatBytes(done)} of ${formatBytes(total)}, ${formatBytes(Math.round(rate))}/s`;
      report({ type: 'progress', message: `${verb} ${amount}, about ${formatSeconds(secondsLeft)} left` });
      onEstimate?.(secondsLeft);
    },
  };
}
