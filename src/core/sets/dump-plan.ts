import { type DumpJobNotes, isLimitedByConnection } from './dump-jobs.ts';

/** What the earlier dumps of a database say to one without `dumpJobs`. */
export interface DumpPlan {
  readonly jobs: number;
  /** The bytes a second of the last dump over one connection. */
  readonly speedAlone?: number | undefined;
  /** How many dumps by ranges in a row have failed, or were no faster than one connection. */
  readonly setbacks: number;
  /** How many dumps use one connection for that reason, including this one. */
  readonly pause: number;
}

export const FIRST_DUMP_PLAN: DumpPlan = { jobs: 1, setbacks: 0, pause: 0 };

/** What a dump has measured. */
export interface DumpTimes {
  readonly bytes: number;
  readonly seconds: number;
  /** The part of `seconds` in which no data was ready. */
  readonly waitedSeconds: number;
  /** If it used ranges: the sum of the times for which its connections were reading. */
  readonly connectionSeconds?: number | undefined;
}

const MAX_DEFAULT_JOBS = 8;

/**
 * What a dump costs its node, in processor time and in displaced pages, grows with its speed. So connections are added
 * only up to this many bytes a second, which take about a third of one of the server's cores.
 */
const MAX_DEFAULT_BYTES_PER_SECOND = 64e6;

/** A shorter dump is not worth more connections. */
const MIN_SECONDS_TO_ADD_JOBS = 60;
/** Lower, so that a dump of about a minute does not alternate between one connection and several. */
const MIN_SECONDS_TO_KEEP_JOBS = 45;

/** If the server shares overloaded cores with the dump, the dump waits for about half of its time, and gains nothing. */
const MIN_WAIT_SHARE_TO_ADD_JOBS = 3 / 4;

/** A smaller gain over one connection may be noise, and does not repay the load on the node. */
const MIN_SPEEDUP = 1.25;

/** After the first setback, the second, and so on. A backup may fail for any reason, so the first pause is short. */
const PAUSES: readonly number[] = [1, 8, 64, 512];
const MAX_PAUSE = Math.max(...PAUSES);

/** The plan in a manifest's facts. Its numbers are bounded, because no signature was verified. */
export function getDumpPlan(facts: Readonly<Record<string, string>>, component: string): DumpPlan {
  const getCount = (note: keyof DumpJobNotes): number | undefined => {
    const count = Number(facts[`${component}.${note}`]);
    return Number.isSafeInteger(count) && count > 0 ? count : undefined;
  };

  return {
    jobs: boundDefaultJobs(getCount('suggestedJobs') ?? 1),
    speedAlone: getCount('speedAlone'),
    setbacks: getCount('rangeSetbacks') ?? 0,
    pause: Math.min(MAX_PAUSE, getCount('rangePause') ?? 0),
  };
}

/** The plan after a dump by ranges has failed, or was no faster than one connection. */
export const addSetback = ({ setbacks }: DumpPlan): DumpPlan => ({
  jobs: 1,
  setbacks: setbacks + 1,
  pause: PAUSES[setbacks] ?? MAX_PAUSE,
});

/** The plan after a dump that has followed `plan`, without a failure. */
export function planNextDump(plan: DumpPlan, times: DumpTimes): DumpPlan {
  const { connectionSeconds } = times;
  if (connectionSeconds === undefined) return planAfterOneConnection(plan, times);

  // Connections that share one limit slow each other down, so their sum overstates the time of one.
  const { speedAlone } = plan;
  const secondsAlone = Math.min(connectionSeconds, speedAlone === undefined ? Infinity : times.bytes / speedAlone);
  if (secondsAlone <= MIN_SECONDS_TO_KEEP_JOBS) return FIRST_DUMP_PLAN;
  if (secondsAlone < MIN_SPEEDUP * times.seconds) return addSetback(plan);

  return { jobs: countUsefulJobs(times, secondsAlone), speedAlone, setbacks: 0, pause: 0 };
}

function planAfterOneConnection({ setbacks, pause }: DumpPlan, times: DumpTimes): DumpPlan {
  if (pause > 1) return { jobs: 1, setbacks, pause: pause - 1 };

  const { bytes, seconds, waitedSeconds } = times;
  const needsMore = seconds > MIN_SECONDS_TO_ADD_JOBS && waitedSeconds >= MIN_WAIT_SHARE_TO_ADD_JOBS * seconds;
  if (!needsMore) return { jobs: 1, setbacks, pause: 0 };

  return { jobs: countUsefulJobs(times, seconds), speedAlone: Math.ceil(bytes / seconds), setbacks, pause: 0 };
}

function countUsefulJobs({ bytes, seconds, waitedSeconds }: DumpTimes, secondsAlone: number): number {
  const jobs = boundDefaultJobs(Math.floor(MAX_DEFAULT_BYTES_PER_SECOND / (bytes / secondsAlone)));
  const storingSeconds = seconds - waitedSeconds;

  // Two keep the vault or `rateLimit` busy. One would be the limit again, so the dumps would alternate.
  return isLimitedByConnection(secondsAlone - storingSeconds, secondsAlone) ? jobs : Math.min(jobs, 2);
}

const boundDefaultJobs = (jobs: number): number => Math.max(1, Math.min(MAX_DEFAULT_JOBS, jobs));

/** The notes from which `getDumpPlan` reads the plan. */
export function toPlanNotes({ jobs, speedAlone, setbacks, pause }: DumpPlan): DumpJobNotes {
  const notes: Partial<Record<keyof DumpJobNotes, string>> = {};
  if (jobs > 1) notes.suggestedJobs = String(jobs);
  if (jobs > 1 && speedAlone !== undefined) notes.speedAlone = String(speedAlone);
  if (setbacks > 0) notes.rangeSetbacks = String(setbacks);
  if (pause > 0) notes.rangePause = String(pause);
  return notes;
}
