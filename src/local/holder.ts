import { randomUUID } from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';
import { getErrorCode } from '#core/errors.ts';

/**
 * Creates a lease holder id for this process: `host/boot/namespace/pid/start/nonce`. Boot id, pid namespace and start
 * time distinguish it from a later process with the same pid. Only Linux has them; elsewhere they are `-`.
 */
export const createLeaseHolderId = (): string =>
  [...readMachineIds(), process.pid, readProcessStartTime(process.pid) ?? '-', randomUUID()].join('/');

const failedHolders = new Set<string>();

/** Lets this process take over from a run of its own that could not end its lease, as on a full disk or in an outage. */
export const markHolderFailed = (holder: string): void => void failedHolders.add(holder);

/**
 * True only if the holder's process has certainly ended: it ran on this machine, in this boot and pid namespace, and its pid
 * is free or belongs to another process. A run that this process saw fail counts too. Otherwise its lease must expire.
 */
export function isHolderProcessCertainlyDead(holder: string): boolean {
  if (failedHolders.has(holder)) return true;
  const [, , , pid = '', start] = holder.split('/');
  return isHolderVisible(holder) && /^\d+$/.test(pid) && readProcessStartTime(Number(pid)) !== start;
}

/** Like `isHolderProcessCertainlyDead`, for an id stored on this machine's own disk, where another boot id proves a reboot. */
export function isLocalHolderDead(holder: string): boolean {
  const [host, boot] = holder.split('/');
  const [thisHost, thisBoot] = readMachineIds();
  return (host === thisHost && boot !== thisBoot) || isHolderProcessCertainlyDead(holder);
}

/** Whether this process can see if the holder's process runs: it was started in this boot and pid namespace of Linux. */
export function isHolderVisible(holder: string): boolean {
  const here = readMachineIds();
  return !here.includes('-') && holder.startsWith(`${here.join('/')}/`);
}

const readMachineIds = (): string[] => [
  hostname().replaceAll('/', '_'),
  readIfFound(() => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()) ?? '-',
  readIfFound(() => readlinkSync('/proc/self/ns/pid')) ?? '-',
];

/** The start time of a process, in clock ticks since boot; undefined if there is no such process. */
function readProcessStartTime(pid: number): string | undefined {
  const stat = readIfFound(() => readFileSync(`/proc/${pid}/stat`, 'utf8'));
  // The second field, the command's name in brackets, may contain brackets: fields 3 and later follow the last one.
  const fields = stat?.replace(/^.*\) /s, '').split(' ') ?? [];
  // A zombie has ended.
  return fields[0] === 'Z' ? undefined : fields[19];
}

function readIfFound(read: () => string): string | undefined {
  try {
    return read();
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes(getErrorCode(error) ?? '')) return undefined;
    throw error;
  }
}
