import { formatSeconds } from '#core/time/format-seconds.ts';

/** Steps take minutes, and half a minute without any output looks like a hang. */
const EVERY_MS = 20_000;

interface Output {
  readonly isTTY?: boolean;
  write(text: string): unknown;
}

/** Prints the elapsed time until the result is disposed. On a terminal, the next output overwrites it. */
export function showElapsedTime(stream: Output = process.stdout): Disposable {
  let elapsedMs = 0;
  const timer = setInterval(() => {
    elapsedMs += EVERY_MS;
    stream.write(`  … ${formatSeconds(elapsedMs / 1000).padEnd(12)}${stream.isTTY ? '\r' : '\n'}`);
  }, EVERY_MS);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}
