import { setTimeout } from 'node:timers/promises';
import { type Destination, MemberUnavailable } from '../../core/members/delivery.ts';
import { abortable } from '../blocks.ts';

/** A clock in milliseconds, with any starting point. */
export interface Timer {
  now(): number;
  /** Resolves after `ms` milliseconds, or rejects when `signal` aborts. */
  after(ms: number, signal: AbortSignal): Promise<unknown>;
}

export const machineTimer: Timer = {
  now: () => performance.now(),
  after: (ms, signal) => setTimeout(ms, undefined, { signal }),
};

/**
 * How long a destination may neither accept a byte nor answer. A server needs less to restart, and a disk less to write
 * its cache; deliveries are repeated every hour.
 */
export const SILENT_MINUTES = 10;
const SILENT_MS = SILENT_MINUTES * 60_000;

export interface Patience {
  readonly timer: Timer;
  /** Calls to this destination that were given up and have not returned. While there are any, no new call is made. */
  readonly stuck: Set<Promise<unknown>>;
}

interface Call {
  /** Since when we wait for the store; Infinity while the store waits for us. */
  theirTurn: number;
}

/**
 * Wraps a destination so that no call waits forever: if the store does not answer, as with a mount whose server is
 * gone, calls reject with `MemberUnavailable`. A call that cannot be aborted goes on in the background. If it stores an
 * object later, the object is complete, and the next delivery finds it.
 */
export function unlessSilent(destination: Destination, patience: Patience): Destination {
  const { url } = destination;
  const { call, taken } = limited(url, patience);
  return {
    url,
    put: (item, body, signal) =>
      call((givenUp, its) => {
        const either = AbortSignal.any([signal, givenUp]);
        return destination.put(item, () => taken(body(), its, either), either);
      }),
    check: (signal) => call(() => destination.check(signal)),
    ...(destination.read && {
      read: async (key, signal) => {
        const bytes = await call(async () => destination.read?.(key, signal));
        return bytes && eachOf(bytes, call);
      },
    }),
    ...(destination.mayRead && {
      mayRead: (signal) => call(async () => (await destination.mayRead?.(signal)) === true),
    }),
  };
}

/** `call` makes one call that ends if the store is silent. `taken` passes on the bytes that the store takes in a call. */
function limited(url: string, { timer, stuck }: Patience) {
  // Progress of any call shows that the store answers.
  let moved = timer.now();
  const silence = async (its: Call, end: AbortSignal): Promise<boolean> => {
    for (;;) {
      const left = Math.max(moved, its.theirTurn) + SILENT_MS - timer.now();
      if (left <= 0) return true;
      await timer.after(Math.min(left, SILENT_MS), end);
    }
  };
  const call = async <T>(work: (givenUp: AbortSignal, its: Call) => Promise<T>): Promise<T> => {
    if (stuck.size > 0) throw silent(url);
    const [end, givingUp] = [new AbortController(), new AbortController()];
    const its = { theirTurn: timer.now() };
    const answer = work(givingUp.signal, its);
    const answered = answer.then(() => false).catch(() => false);
    const isSilent = await Promise.race([answered, silence(its, end.signal)]);
    end.abort();
    if (!isSilent) {
      moved = timer.now();
      return answer;
    }
    stuck.add(answered);
    void answered.then(() => stuck.delete(answered));
    const error = silent(url);
    givingUp.abort(error);
    throw error;
  };
  async function* taken(bytes: AsyncIterable<Uint8Array>, its: Call, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    its.theirTurn = Infinity;
    try {
      for await (const chunk of abortable(bytes, signal)) {
        its.theirTurn = timer.now();
        yield chunk;
        moved = timer.now();
        its.theirTurn = Infinity;
      }
    } finally {
      its.theirTurn = timer.now();
    }
  }
  return { call, taken };
}

/** Yields the same bytes; each step is a call with its own limit. */
async function* eachOf(
  bytes: AsyncIterable<Uint8Array>,
  call: (step: () => Promise<IteratorResult<Uint8Array>>) => Promise<IteratorResult<Uint8Array>>,
): AsyncGenerator<Uint8Array> {
  const iterator = bytes[Symbol.asyncIterator]();
  try {
    for (;;) {
      const step = await call(() => iterator.next());
      if (step.done === true) return;
      yield step.value;
    }
  } finally {
    // Not awaited: this may never answer.
    iterator.return?.().then(undefined, () => {});
  }
}

const silent = (url: string): MemberUnavailable =>
  new MemberUnavailable(
    `${url} has not answered for ${SILENT_MINUTES} minutes`,
    'Check that the server of the mount is running, and that `ls` answers there. The next delivery tries again by itself.',
  );
