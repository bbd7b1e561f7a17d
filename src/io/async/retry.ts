import { setTimeout as sleep } from 'node:timers/promises';
import { listErrorCodes, reportSlowDown } from './outages.ts';
import { createPacer, type Pacer } from './pacer.ts';
import { getPushback, type Pushback } from './pushback.ts';
import { getRetrySecondsLeft, getRetryStopSignal } from './retry-limits.ts';

/** The sleep and jitter functions for retries, injectable for tests. */
export interface RetryTiming {
  readonly pause: (seconds: number, signal: AbortSignal) => Promise<void>;
  /** Returns a random number for the jitter: at least 0, less than 1. */
  readonly random: () => number;
}

/** Uses real timers and `Math.random`. */
export const systemRetryTiming: RetryTiming = {
  pause: (seconds, signal) => sleep(seconds * 1000, undefined, { signal }),
  random: Math.random,
};

export interface RetryPolicy {
  /** The seconds between attempts at a server that is down. There is one attempt more than delays. */
  readonly delays: readonly number[];
  /** Waits, and should end early when `stop` aborts. If it rejects, so does `withRetry`. */
  readonly pause: (seconds: number, stop?: AbortSignal) => Promise<unknown>;
  /** Varies a delay, so that requests that failed together do not return together. */
  readonly jitter?: (seconds: number) => number;
  readonly isRetryable: (error: unknown) => boolean;
  /** Called before each pause. `isLast`: only one attempt is left. Pushback counts `failures` anew after each answer. */
  readonly onRetry?: ((error: unknown, isLast: boolean, failures: number) => void) | undefined;
  /** Shared by all requests to the server. */
  readonly pacer?: Pacer | undefined;
  /** How long to wait for a server that says to slow down and serves nothing. Default: `PATIENCE_SECONDS`. */
  readonly patienceSeconds?: number;
  /** Ends the wait for the pacer. */
  readonly signal?: AbortSignal | undefined;
}

/** Outlasts a limit per minute, and ends before the two minutes after which a store counts as silent. */
export const PATIENCE_SECONDS = 100;
/** Ends a request that is refused while the server serves others. */
const MAX_TOTAL_SECONDS = 900;
/** HTTP 503 is a rate limit if the server has served a request this recently. Otherwise the server is down. */
const BUSY_SECONDS = 5;
const FIRST_BACKOFF_SECONDS = 0.4;
const MAX_BACKOFF_SECONDS = 15;

/** The timing of a policy: each delay is multiplied by a random factor from 0.5 to 1.5. */
export function createJitteredTiming(
  { pause, random }: RetryTiming,
  signal: AbortSignal = AbortSignal.any([]),
): Pick<RetryPolicy, 'pause' | 'jitter' | 'signal'> {
  return {
    signal,
    jitter: (seconds) => seconds * (0.5 + random()),
    pause: (seconds, stop) =>
      pause(seconds, stop === undefined ? signal : AbortSignal.any([signal, stop])).catch((error: unknown) => {
        signal.throwIfAborted();
        stop?.throwIfAborted();
        throw error;
      }),
  };
}

/** The failures of one request since the server last served anything. */
interface Streak {
  readonly startedAt: number;
  readonly answerCount: number;
  readonly failures: number;
  pausedSeconds: number;
}

/**
 * Runs `work` until it resolves, or rejects with its last error. Attempts are counted from 1. A server that is down gets
 * the attempts of `delays`. One that pushes back (see `markPushback`) is paced and waited for. `spec/retries.md` has the rules.
 */
export async function withRetry<T>(work: (attempt: number) => Promise<T>, policy: RetryPolicy): Promise<T> {
  const { pacer = createPacer('the server'), isRetryable, onRetry } = policy;
  const startedAt = performance.now();
  let streak: Streak | undefined;

  await awaitEarlierRetryAfter(pacer, policy);

  for (let attempt = 1; ; attempt += 1) {
    const turn = await pacer.awaitTurn(policy.signal);

    try {
      const result = await work(attempt);
      pacer.recordAnswer();
      return result;
    } catch (error) {
      if (!isRetryable(error)) {
        if (isRefusal(error)) pacer.recordAnswer();
        throw error;
      }

      const pushback = getPushback(error);
      streak = extendStreak(streak, pacer, pushback);
      const isLimited = pushback !== undefined && isRateLimit(pushback, streak, pacer);
      if (isLimited) pacer.recordPushback(turn, pushback.retryAfterSeconds);
      else pacer.recordFailure();

      const patientSeconds = isLimited ? choosePatientPause(pushback, streak, policy) : undefined;
      const seconds = patientSeconds ?? chooseCountedPause(pushback, streak, policy);
      const isOverdue = isLimited && getSecondsSince(startedAt) > MAX_TOTAL_SECONDS;
      if (seconds === undefined || seconds > getRetrySecondsLeft() || isOverdue) throw error;

      const { failures } = streak;
      onRetry?.(error, patientSeconds === undefined && failures === policy.delays.length, failures);
      streak.pausedSeconds += seconds;
      await pauseBeforeRetry(seconds, policy, patientSeconds === undefined ? undefined : { pacer, streak, error });
    }
  }
}

/** Waits for the `Retry-After` that another request has got. Without the time for that, the server's own refusal is the error. */
async function awaitEarlierRetryAfter(
  pacer: Pacer,
  { pause, patienceSeconds = PATIENCE_SECONDS }: RetryPolicy,
): Promise<void> {
  const seconds = pacer.getHoldSeconds();
  if (seconds > 0 && seconds <= patienceSeconds && canWaitFor(seconds)) await pause(seconds, getRetryStopSignal());
}

async function pauseBeforeRetry(
  seconds: number,
  { pause }: RetryPolicy,
  limited: { readonly pacer: Pacer; readonly streak: Streak; readonly error: unknown } | undefined,
): Promise<void> {
  // The cleanup after an interruption still gets its counted attempts.
  if (limited === undefined) {
    if (seconds > 0) await pause(seconds);
    return;
  }

  reportSlowDown(limited.pacer.name, limited.error, limited.streak.pausedSeconds);
  await pause(seconds, getRetryStopSignal());
}

/** A denied request or a missing object shows that the server is up. */
const isRefusal = (error: unknown): boolean => listErrorCodes(error).some((code) => /^4\d\d$/.test(code));

const getSecondsSince = (time: number): number => (performance.now() - time) / 1000;

const canWaitFor = (seconds: number): boolean =>
  seconds <= getRetrySecondsLeft() && getRetryStopSignal()?.aborted !== true;

/** Time in the pacer's queue counts too. */
const getStreakSeconds = ({ startedAt, pausedSeconds }: Streak): number =>
  Math.max(getSecondsSince(startedAt), pausedSeconds);

function extendStreak(streak: Streak | undefined, pacer: Pacer, pushback: Pushback | undefined): Streak {
  const answerCount = pacer.getAnswerCount();
  const startsAnew = streak === undefined || (pushback !== undefined && answerCount > streak.answerCount);
  if (startsAnew) return { startedAt: performance.now(), answerCount, failures: 1, pausedSeconds: 0 };

  return { ...streak, failures: streak.failures + 1 };
}

const isRateLimit = ({ kind }: Pushback, streak: Streak, pacer: Pacer): boolean =>
  kind === 'slow-down' || Math.max(pacer.getSecondsSinceAnswer(), streak.pausedSeconds) < BUSY_SECONDS;

/** The pause for a server that limits its rate. Undefined if the patience has ended. */
function choosePatientPause(
  { kind, retryAfterSeconds = 0 }: Pushback,
  streak: Streak,
  { jitter = (seconds) => seconds, patienceSeconds = PATIENCE_SECONDS }: RetryPolicy,
): number | undefined {
  const backoff = jitter(Math.min(FIRST_BACKOFF_SECONDS * 2 ** (streak.failures - 1), MAX_BACKOFF_SECONDS));
  // The server may be down after all, and a long backoff would report that late.
  const limit = kind === 'busy' ? BUSY_SECONDS - streak.pausedSeconds : Infinity;
  const seconds = Math.max(retryAfterSeconds, Math.min(backoff, limit));

  const fits = getStreakSeconds(streak) + seconds <= patienceSeconds;
  return fits && canWaitFor(seconds) ? seconds : undefined;
}

/** The pause for a server that is down. Undefined if no attempt is left. */
function chooseCountedPause(
  pushback: Pushback | undefined,
  streak: Streak,
  { delays, jitter = (seconds) => seconds }: RetryPolicy,
): number | undefined {
  const delay = delays[streak.failures - 1];
  if (delay === undefined) return undefined;
  if (pushback?.retryAfterSeconds === undefined) return jitter(delay);

  // A maintenance page also has `Retry-After`, and must not postpone the report of an outage.
  const grantableSeconds = BUSY_SECONDS - streak.pausedSeconds;
  if (pushback.kind === 'slow-down' || grantableSeconds <= 0) return undefined;
  return Math.max(jitter(delay), Math.min(pushback.retryAfterSeconds, grantableSeconds));
}
