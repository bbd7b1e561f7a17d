import type { ChildProcess } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

/** Waits until a program ends, and returns its peak resident memory in MB. */
export async function measurePeakMemory(program: ChildProcess): Promise<number> {
  let peak = 0;
  while (program.exitCode === null && program.signalCode === null) {
    const status = await readFile(`/proc/${program.pid}/status`, 'utf8').catch(() => '');
    peak = Math.max(peak, Number(/^VmHWM:\s+(\d+) kB$/m.exec(status)?.[1] ?? 0) / 1024);
    await sleep(20);
  }
  if (peak === 0) throw new Error('the program exited before its memory could be read');
  return peak;
}
