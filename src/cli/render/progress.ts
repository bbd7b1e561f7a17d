import { formatBytes } from '#core/text/format-bytes.ts';
import { formatSeconds } from '#features/shared/format.ts';
import type { ProgressView, ShownProgress } from '../command.ts';

/** The shortest time between two lines of a task, to keep logs small. */
export const LINE_EVERY_MS = 10_000;

/** Progress as lines, if there is no terminal. Unless `isVerbose`, a task that ends within `LINE_EVERY_MS` prints nothing. */
export function createLineBasedProgressView(
  writeLine: (line: string) => void,
  taskNames: readonly string[],
  isVerbose = false,
  now: () => number = performance.now.bind(performance),
): ProgressView {
  const width = Math.max(0, ...taskNames.map((name) => name.length));
  const timers = new Map<string, NodeJS.Timeout>();
  const last = new Map<string, number>();
  const shown = new Set<string>();
  const writeTaskLine = (name: string, text: string) => {
    clearTimeout(timers.get(name));
    shown.add(name);
    last.set(name, now());
    writeLine(`${name.padEnd(width)}  ${text}`);
  };
  return {
    begin: (name) => {
      last.set(name, now());
      clearTimeout(timers.get(name));
      timers.set(name, setTimeout(writeTaskLine, LINE_EVERY_MS, name, 'in progress').unref());
    },
    update: (name, progress, rate) => {
      if (now() - (last.get(name) ?? 0) >= LINE_EVERY_MS) writeTaskLine(name, formatProgress(progress, rate));
    },
    end: (name, result) =>
      isVerbose || shown.has(name) ? writeTaskLine(name, result) : clearTimeout(timers.get(name)),
    fail: (name, why) => writeTaskLine(name, `failed: ${why}`),
    close: async () => {
      for (const timer of timers.values()) clearTimeout(timer);
    },
  };
}

/** Until then, starting the tools outweighs the transfer, and a task of one second would announce ten minutes. */
const RATE_AFTER_SECONDS = 3;

/** Average bytes per second. Undefined while the figure would mislead. */
export const computeRate = (bytes: number, seconds: number): number | undefined =>
  seconds >= RATE_AFTER_SECONDS && bytes > 0 ? bytes / seconds : undefined;

/** `1.2 GB of 3.4 GB, 35 %, 120 MB/s, 18 s left`, without unknown parts. */
export function formatProgress({ bytes, of, message, secondsLeft }: ShownProgress, bytesPerSecond?: number): string {
  const known = of !== undefined && of > 0;
  const hasRate = bytesPerSecond !== undefined && bytesPerSecond > 0;
  const left = hasRate ? (secondsLeft ?? (known && of > bytes ? (of - bytes) / bytesPerSecond : undefined)) : undefined;
  if (bytes === 0 && message !== undefined) return message;
  return [
    // The total is an estimate: the size of the previous dump, or of the database.
    known ? `${formatBytes(bytes)} of about ${formatBytes(of)}` : formatBytes(bytes),
    ...(bytesPerSecond === undefined ? [] : [`${formatBytes(bytesPerSecond)}/s`]),
    ...(left === undefined ? [] : [`about ${formatSeconds(left)} left`]),
    ...(message === undefined ? [] : [message]),
  ].join(', ');
}
