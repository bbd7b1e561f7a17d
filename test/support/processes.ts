import { readdir, readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

export interface ProcessInfo {
  readonly pid: number;
  /** Words of the command line, with blanks between them. */
  readonly line: string;
  readonly environment: string;
}

/** The processes of this machine, as `/proc` tells them; one that ends meanwhile is left out. */
export async function listProcesses(): Promise<ProcessInfo[]> {
  const pids = (await readdir('/proc').catch(() => [])).filter((name) => /^\d+$/.test(name));
  const read = (pid: string, name: string) => readFile(`/proc/${pid}/${name}`, 'latin1').catch(() => '');
  const all = pids.map(async (pid) => {
    const [line, environment] = await Promise.all([read(pid, 'cmdline'), read(pid, 'environ')]);
    return { pid: Number(pid), line: line.replaceAll('\0', ' '), environment };
  });
  return (await Promise.all(all)).filter(({ line }) => line !== '');
}

/** After so long something hangs. A machine that has others to do takes its time. */
const POLL_TIMEOUT_MS = 300_000;

/**
 * Resolves to what `look` gives once it gives something. Between two looks it pauses as long as one takes, at least
 * `pauseMs`: what it waits for needs the machine too.
 */
export async function pollUntilDefined<T>(look: () => Promise<T | undefined>, what: string, pauseMs = 2): Promise<T> {
  for (const end = performance.now() + POLL_TIMEOUT_MS; ; ) {
    const start = performance.now();
    const found = await look();
    if (found !== undefined) return found;
    const now = performance.now();
    if (now > end) throw new Error(`never came: ${what}`);
    await sleep(Math.max(pauseMs, now - start));
  }
}
