/** The bytes that streams have delivered, and the sum of the times for which their consumers have waited. */
export interface Waits {
  bytes: number;
  waitedSeconds: number;
}

/** What one connection had achieved when it proved too slow, and how many should replace it. */
export type JobChoice = Readonly<Record<'jobs' | 'bytesPerSecond' | 'bytes', number>>;

const MAX_DEFAULT_JOBS = 8;

/**
 * What a dump costs its node, in processor time and in displaced pages, grows with its speed. So added connections
 * together read at most this many bytes a second, which take about a third of one of the server's cores.
 */
export const MAX_DEFAULT_BYTES_PER_SECOND = 64e6;

/** A shorter time says little about a connection's speed. */
const MIN_SECONDS_TO_JUDGE = 5;

/** A shorter rest is not worth more connections. */
const MIN_SECONDS_TO_ADD_JOBS = 60;

/** If the server shares overloaded cores with the dump, the dump waits for about half of its time, and gains nothing. */
export const isLimitedByConnection = (waitedSeconds: number, seconds: number): boolean =>
  waitedSeconds >= (3 / 4) * Math.max(seconds, MIN_SECONDS_TO_JUDGE);

/** A smaller gain over one connection may be noise, and does not repay the load on the node. */
const MIN_SPEEDUP = 1.25;

const countJobsAtSpeed = (bytesPerSecond: number): number =>
  Math.max(1, Math.min(MAX_DEFAULT_JOBS, Math.floor(MAX_DEFAULT_BYTES_PER_SECOND / bytesPerSecond)));

/**
 * Its function is given the totals of a dump over one connection, and chooses more at most once. It looks after 5, 10,
 * 20 seconds and so on, each time at what has happened since. So a brief stall weighs ever less.
 */
export function watchOneConnection(expectedBytes: number): (waits: Waits, seconds: number) => JobChoice | undefined {
  let last = { bytes: 0, waitedSeconds: 0, seconds: 0 };
  let jobs = 1;

  return ({ bytes, waitedSeconds }, seconds) => {
    if (jobs > 1 || seconds < Math.max(MIN_SECONDS_TO_JUDGE, 2 * last.seconds)) return undefined;
    const bytesPerSecond = (bytes - last.bytes) / (seconds - last.seconds);
    const isLimited = isLimitedByConnection(waitedSeconds - last.waitedSeconds, seconds - last.seconds);
    last = { bytes, waitedSeconds, seconds };

    // Starting again loses the work so far.
    const hasFarToGo = (expectedBytes - bytes) / bytesPerSecond >= Math.max(MIN_SECONDS_TO_ADD_JOBS, 4 * seconds);
    if (hasFarToGo && isLimited) jobs = countJobsAtSpeed(bytesPerSecond);
    return jobs === 1 ? undefined : { jobs, bytesPerSecond, bytes };
  };
}

/**
 * Its function says whether the readers gain too little. It judges them once,
 * beyond the part that the server has cached for the one connection. Only their `waits` count, because they also stand
 * still for a slow vault or a long range.
 */
export function watchReaders(count: number, waits: Waits, alone: JobChoice): () => boolean {
  let start: Waits = { bytes: 0, waitedSeconds: 0 };
  let isJudged = false;

  return () => {
    if (isJudged) return false;
    if (waits.bytes <= alone.bytes) start = { ...waits };
    const bytes = waits.bytes - start.bytes;
    const seconds = waits.waitedSeconds - start.waitedSeconds;
    isJudged = Math.max(seconds / count, bytes / MAX_DEFAULT_BYTES_PER_SECOND) >= MIN_SECONDS_TO_JUDGE;

    // Connections that share one limit slow each other down. A fast one was slow only for a while, as for many small tables.
    const speedOfEach = bytes / seconds;
    return (
      isJudged && (count * speedOfEach < MIN_SPEEDUP * alone.bytesPerSecond || countJobsAtSpeed(speedOfEach) === 1)
    );
  };
}
