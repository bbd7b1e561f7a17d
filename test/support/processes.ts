import { readdir, readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

export interface ProcessInfo {
  readonly pid: number;
  /** The command line, joined with spaces. */
  readonly line: string;
  readonly environment: string;
}

export const listPids = async (): Promise<string[]> =>
  (await readdir('/proc').catch(() => [])).filter((name) => /^\d+$/.test(name));

/** Lists this machine's processes from `/proc`, except the ignored. One that exits meanwhile is left out. */
export async function listProcesses(ignoredPids: readonly string[] = []): Promise<ProcessInfo[]> {
  const pids = (await listPids()).filter((pid) => !ignoredPids.includes(pid));
  const read = (pid: string, name: string) => readFile(`/proc/${pid}/${name}`, 'latin1').catch(() => '');
  const all = pids.map(async (pid) => {
    const [line, environment] = await Promise.all([read(pid, 'cmdline'), read(pid, 'environ')]);
    return { pid: Number(pid), line: line.replaceAll('\0', ' '), environment };
  });
  return (await Promise.all(all)).filter(({ line }) => line !== '');
}

/** Long enough for a busy machine: only a real hang reaches it. */
const POLL_TIMEOUT_MS = 300_000;

/**
 * Calls `probe` until it returns a value. Pauses for as long as the last call took, and at least `pauseMs`, to leave
 * processor time for the awaited work.
 */
export async function pollUntilDefined<T>(probe: () => Promise<T | undefined>, what: string, pauseMs = 2): Promise<T> {
  for (const end = performance.now() + POLL_TIMEOUT_MS; ;) {
    const start = performance.now();
    const found = await probe();
    if (found !== undefined) return found;
    const now = performance.now();
    if (now > end) throw new Error(`timed out waiting for: ${what}`);
    await sleep(Math.max(pauseMs, now - start));
  }
}
