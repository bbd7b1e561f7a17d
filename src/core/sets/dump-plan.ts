/** What a dump has measured during some time. */
export interface DumpTimes {
  readonly bytes: number;
  readonly seconds: number;
  /** How long it has waited for data. For several connections, the sum of their times. */
  readonly waitedSeconds: number;
}

const MAX_DEFAULT_JOBS = 8;

/**
 * What a dump costs its node, in processor time and in displaced pages, grows with its speed. So added connections
 * together read at most this many bytes a second, which take about a third of one of the server's cores.
 */
export const MAX_DEFAULT_BYTES_PER_SECOND = 64e6;

/** A shorter time says little about a connection's speed. */
export const MIN_SECONDS_TO_JUDGE = 5;

/** A shorter rest is not worth more connections. */
const MIN_SECONDS_TO_ADD_JOBS = 60;

/** If the server shares overloaded cores with the dump, the dump waits for about half of its time, and gains nothing. */
const MIN_WAIT_SHARE_TO_ADD_JOBS = 3 / 4;

/** A smaller gain over one connection may be noise, and does not repay the load on the node. */
const MIN_SPEEDUP = 1.25;

const countJobsAtSpeed = (bytesPerSecond: number): number =>
  Math.max(1, Math.min(MAX_DEFAULT_JOBS, Math.floor(MAX_DEFAULT_BYTES_PER_SECOND / bytesPerSecond)));

/** The number of connections with which a dump over one should start again. With 1, it continues. */
export function countUsefulJobs(recent: DumpTimes, secondsSoFar: number, bytesLeft: number): number {
  if (recent.waitedSeconds < MIN_WAIT_SHARE_TO_ADD_JOBS * recent.seconds) return 1;

  const speed = recent.bytes / recent.seconds;
  // Starting again loses the work so far.
  const hasFarToGo = bytesLeft / speed >= Math.max(MIN_SECONDS_TO_ADD_JOBS, 4 * secondsSoFar);
  return hasFarToGo ? countJobsAtSpeed(speed) : 1;
}

/**
 * Whether `jobs` readers are better than one connection of `speedAlone` bytes a second. Undefined until they have read
 * enough to tell. Only their waits count, because they also stand still for a slow vault or a long range.
 */
export function areJobsUseful(
  { bytes, waitedSeconds }: Omit<DumpTimes, 'seconds'>,
  jobs: number,
  speedAlone: number,
): boolean | undefined {
  const secondsOfWork = Math.max(waitedSeconds / jobs, bytes / MAX_DEFAULT_BYTES_PER_SECOND);
  if (secondsOfWork < MIN_SECONDS_TO_JUDGE) return undefined;

  // Connections that share one limit slow each other down. A fast one was slow only for a while, as for many small tables.
  const speedOfEach = bytes / waitedSeconds;
  return jobs * speedOfEach >= MIN_SPEEDUP * speedAlone && countJobsAtSpeed(speedOfEach) > 1;
}
