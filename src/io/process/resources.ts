import type { ProgramEnd } from './program.ts';

const RESOURCE_ERROR = new RegExp(
  [
    'no space left|quota exceeded|file too large|file size limit|input/output error|read-only file',
    String.raw`out ?of ?memory|cannot allocate|allocate memory|could not \w+ (?:anonymous )?shared memory|semaphore`,
    'could not fork|too many (?:open|clients)|could not (?:bind|create any|create lock)|socket path',
    String.raw`signal (?:9|15)\b|administrator command`,
  ].join('|'),
  'i',
);

/**
 * Whether a program's log shows that this machine ran out of a resource, or ended the program. Only for output without
 * error codes, such as a server's startup log or a ledger client's output.
 */
export const lacksResources = (log: string): boolean => RESOURCE_ERROR.test(log);

/** The signals with which a machine or a person ends a program. */
const KILL_SIGNALS = { SIGKILL: 9, SIGTERM: 15 };

/** A shell, like Docker, exits with this plus the number of the signal that has ended its program. */
const SIGNAL_STATUS_BASE = 128;

/** The number of such a signal, if it has ended the program or the shell around it. */
export function findKillSignal({ status, signal }: ProgramEnd): number | undefined {
  const signals = Object.entries(KILL_SIGNALS);
  return signals.find(([name, number]) => signal === name || status === SIGNAL_STATUS_BASE + number)?.[1];
}
