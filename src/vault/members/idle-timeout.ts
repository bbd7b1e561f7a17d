import { setTimeout } from 'node:timers/promises';
import { type Destination, MemberUnavailable } from '#core/members/delivery.ts';
import { withAbortSignal } from '../transfer/blocks.ts';

/** A clock in milliseconds, with any starting point. */
export interface Timer {
  now(): number;
  /** Resolves after `ms` milliseconds, or rejects when `signal` aborts. */
  after(ms: number, signal: AbortSignal): Promise<unknown>;
}

export const systemTimer: Timer = {
  now: () => performance.now(),
  after: (ms, signal) => setTimeout(ms, undefined, { signal }),
};

/**
 * How long a destination may go without accepting a byte or responding. Longer than a server restart or a disk cache
 * flush, and shorter than the hour between deliveries.
 */
export const IDLE_TIMEOUT_MINUTES = 10;
const IDLE_TIMEOUT_MS = IDLE_TIMEOUT_MINUTES * 60_000;

export interface IdleTimeoutState {
  readonly timer: Timer;
  /** Calls to this destination that timed out and have not returned. While there are any, no new call is made. */
  readonly stuck: Set<Promise<unknown>>;
}

interface Call {
  /** When we started waiting for the store; Infinity while the store is waiting for our bytes. */
  waitingSince: number;
}

/**
 * Wraps a destination so that no call waits forever: if the store does not answer, as with a mount whose server is
 * gone, calls reject with `MemberUnavailable`. A call that cannot be aborted goes on in the background. If it stores an
 * object later, the object is complete, and the next delivery finds it.
 */
export function withIdleTimeout(destination: Destination, state: IdleTimeoutState): Destination {
  const { url } = destination;
  const list = destination.list?.bind(destination);
  const { call: callWithIdleTimeout, trackUpload: resetIdleTimerOnEachChunk } = createIdleGuard(url, state);
  return {
    url,
    put: (item, body, signal) =>
      callWithIdleTimeout((timeoutSignal, pending) => {
        const either = AbortSignal.any([signal, timeoutSignal]);
        return destination.put(item, () => resetIdleTimerOnEachChunk(body(), pending, either), either);
      }),
    check: (signal) => callWithIdleTimeout(() => destination.check(signal)),
    ...(destination.read && {
      read: async (key, signal) => {
        const bytes = await callWithIdleTimeout(async () => destination.read?.(key, signal));
        return bytes && withIdleTimeoutPerChunk(bytes, callWithIdleTimeout);
      },
    }),
    ...(destination.readSize && {
      readSize: (key, signal) => callWithIdleTimeout(async () => destination.readSize?.(key, signal)),
    }),
    ...(list && { list: () => withIdleTimeoutPerChunk(list(), callWithIdleTimeout) }),
    ...(destination.mayRead && {
      mayRead: (signal) => callWithIdleTimeout(async () => (await destination.mayRead?.(signal)) === true),
    }),
  };
}

/** Returns a wrapper that times out idle calls, and a stream wrapper that counts uploaded bytes as progress. */
function createIdleGuard(url: string, { timer, stuck }: IdleTimeoutState) {
  // Progress of any call shows that the store answers.
  let lastProgressAt = timer.now();
  const waitForIdleTimeout = async (pending: Call, callEndedSignal: AbortSignal): Promise<boolean> => {
    for (;;) {
      const remainingMs = Math.max(lastProgressAt, pending.waitingSince) + IDLE_TIMEOUT_MS - timer.now();
      if (remainingMs <= 0) return true;
      await timer.after(Math.min(remainingMs, IDLE_TIMEOUT_MS), callEndedSignal);
    }
  };
  const callWithIdleTimeout = async <T>(
    work: (timeoutSignal: AbortSignal, pending: Call) => Promise<T>,
  ): Promise<T> => {
    if (stuck.size > 0) throw createIdleTimeoutError(url);
    const end = new AbortController();
    const timeout = new AbortController();
    const pending = { waitingSince: timer.now() };
    const answer = work(timeout.signal, pending);
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the caller gets the failure from `answer`
    const answered = answer.then(() => false).catch(() => false);
    const timedOut = await Promise.race([answered, waitForIdleTimeout(pending, end.signal)]);
    end.abort();
    if (!timedOut) {
      lastProgressAt = timer.now();
      return answer;
    }
    stuck.add(answered);
    void answered.then(() => stuck.delete(answered));
    const error = createIdleTimeoutError(url);
    timeout.abort(error);
    throw error;
  };
  async function* resetIdleTimerOnEachChunk(
    bytes: AsyncIterable<Uint8Array>,
    pending: Call,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    pending.waitingSince = Infinity;
    try {
      for await (const chunk of withAbortSignal(bytes, signal)) {
        pending.waitingSince = timer.now();
        yield chunk;
        lastProgressAt = timer.now();
        pending.waitingSince = Infinity;
      }
    } finally {
      pending.waitingSince = timer.now();
    }
  }
  return { call: callWithIdleTimeout, trackUpload: resetIdleTimerOnEachChunk };
}

/** Passes the chunks through, with a separate idle timeout for each. */
async function* withIdleTimeoutPerChunk<T>(
  chunks: AsyncIterable<T>,
  callWithIdleTimeout: (step: () => Promise<IteratorResult<T>>) => Promise<IteratorResult<T>>,
): AsyncGenerator<T> {
  const iterator = chunks[Symbol.asyncIterator]();
  try {
    for (;;) {
      const step = await callWithIdleTimeout(() => iterator.next());
      if (step.done === true) return;
      yield step.value;
    }
  } finally {
    // Not awaited, because an unresponsive source may never return.
    iterator.return?.().then(undefined, () => {});
  }
}

const createIdleTimeoutError = (url: string): MemberUnavailable =>
  new MemberUnavailable(
    `${url} has not answered for ${IDLE_TIMEOUT_MINUTES} minutes`,
    'Check that the server of the mount is running, and that `ls` answers there.',
  );
