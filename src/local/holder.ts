import { randomUUID } from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';

/**
 * The holder of a lease on this machine: `host/boot/namespace/pid/start/nonce`. Boot id, pid namespace and start time tell
 * this process from a later one with the same pid. Only Linux has them; elsewhere they are `-`.
 */
export const thisHolder = (): string => [...place(), process.pid, startOf(process.pid) ?? '-', randomUUID()].join('/');

/**
 * True only if the holder's process has certainly ended: it ran on this machine, in this boot and pid namespace, and its pid
 * is free or belongs to another process. In every other case its lease must expire.
 */
export function holderGone(holder: string): boolean {
  const [host, boot, namespace, pid, start] = holder.split('/');
  const here = place();
  if (here.includes('-') || [host, boot, namespace].join('/') !== here.join('/')) return false;
  return !/^\d+$/.test(pid ?? '') ? false : startOf(Number(pid)) !== start;
}

/** The same for a note on this machine's own disk, where another boot means that the machine was started again. */
export function endedHere(holder: string): boolean {
  const [host, boot] = holder.split('/');
  const [thisHost, thisBoot] = place();
  return (host === thisHost && boot !== thisBoot) || holderGone(holder);
}

const place = (): string[] => [
  hostname().replaceAll('/', '_'),
  orDash(() => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()),
  orDash(() => readlinkSync('/proc/self/ns/pid')),
];

/** The start time of a process, in clock ticks since boot; undefined if there is no such process. */
function startOf(pid: number): string | undefined {
  try {
    // The second field, the command's name in brackets, may contain brackets: fields 3 and later follow the last one.
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
      .replace(/^.*\) /s, '')
      .split(' ');
    // A zombie has ended.
    return fields[0] === 'Z' ? undefined : fields[19];
  } catch (error) {
    if (absent(error)) return undefined;
    throw error;
  }
}

function orDash(read: () => string): string {
  try {
    return read();
  } catch (error) {
    if (absent(error)) return '-';
    throw error;
  }
}

const absent = (error: unknown): boolean => ['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '');
