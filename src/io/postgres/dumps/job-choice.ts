import { areJobsUseful, countUsefulJobs, type DumpTimes, MIN_SECONDS_TO_JUDGE } from '#core/sets/dump-plan.ts';
import type { Readers } from './ranges/start.ts';
import type { Waits } from './waits.ts';

/** Why a dump without `dumpJobs` uses several connections. */
export interface JobChoice {
  readonly jobs: number;
  /** The bytes a second of one connection, and how far that had come. */
  readonly speedAlone: number;
  readonly bytesAlone: number;
}

/** Ends a dump, which then starts again in the same snapshot, with another number of connections. */
export class JobsChanged extends Error {}

/**
 * Its function is given the dump's times with each chunk, and chooses at most once. It looks after 5, 10, 20 seconds and
 * so on, each time at what has happened since. So a brief stall weighs ever less.
 */
export function watchOneConnection(expectedBytes: number): (times: DumpTimes) => JobChoice | undefined {
  let last: DumpTimes = { bytes: 0, seconds: 0, waitedSeconds: 0 };
  let jobs = 1;

  return (times) => {
    if (jobs > 1 || times.seconds < Math.max(MIN_SECONDS_TO_JUDGE, 2 * last.seconds)) return undefined;
    const recent = { ...subtractWaits(times, last), seconds: times.seconds - last.seconds };
    last = times;

    jobs = countUsefulJobs(recent, times.seconds, expectedBytes - times.bytes);
    return jobs === 1 ? undefined : { jobs, speedAlone: recent.bytes / recent.seconds, bytesAlone: times.bytes };
  };
}

/**
 * Its function throws `JobsChanged` if the readers gain too little. It judges them once, from where the one connection
 * had stopped: the server has cached what precedes that.
 */
export function watchReaders(
  { count, waits }: Readers,
  { speedAlone, bytesAlone }: JobChoice,
): (times: DumpTimes) => void {
  let start: Waits | undefined;
  let areUseful: boolean | undefined;

  return ({ bytes }) => {
    if (bytes < bytesAlone) return;
    start ??= { ...waits };
    areUseful ??= areJobsUseful(subtractWaits(waits, start), count, speedAlone);
    if (areUseful === false) throw new JobsChanged('several connections gain too little');
  };
}

const subtractWaits = (now: Waits, before: Waits): Waits => ({
  bytes: now.bytes - before.bytes,
  waitedSeconds: now.waitedSeconds - before.waitedSeconds,
});
