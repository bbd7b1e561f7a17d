/** Spaces the requests to one server. It delays nothing until the server pushes back. Times are in seconds. */
export interface Pacer {
  /** For notices. */
  readonly name: string;
  /** Resolves when a request may start, or when `signal` aborts. The result is for `recordPushback`. */
  awaitTurn(signal?: AbortSignal): Promise<number>;
  /** The server has served a request, or a part of one. */
  recordAnswer(): void;
  recordPushback(turn: number, retryAfterSeconds?: number): void;
  /** The server is down. Queued requests start at once, so that they report it. */
  recordFailure(): void;
  getAnswerCount(): number;
  /** Infinite if the server has never answered. */
  getSecondsSinceAnswer(): number;
  /** How long the server's last `Retry-After` still applies. */
  getHoldSeconds(): number;
}

const FIRST_INTERVAL_MS = 20;
const MAX_INTERVAL_MS = 2000;
/** Timers are not finer, so a shorter interval ends the pacing. */
const MIN_INTERVAL_MS = 2;
/** A refusal doubles the interval, and about seven answers undo that. */
const SPEED_UP_FACTOR = 0.9;

export function createPacer(name: string): Pacer {
  let intervalMs = 0;
  let lastStartAt = -Infinity;
  let heldUntil = -Infinity;
  let answeredAt = -Infinity;
  let answerCount = 0;
  let slowDownCount = 0;
  let answerCountAtSlowDown = 0;
  let timer: NodeJS.Timeout | undefined;
  const queue = new Set<() => void>();

  function startDueRequests(): void {
    clearTimeout(timer);

    for (const start of queue) {
      const waitMs = lastStartAt + intervalMs - performance.now();
      if (waitMs > 0) {
        timer = setTimeout(startDueRequests, waitMs);
        return;
      }
      lastStartAt = performance.now();
      start();
    }
  }

  return {
    name,
    awaitTurn(signal) {
      if (signal?.aborted === true) return Promise.resolve(slowDownCount);

      const turn = Promise.withResolvers<number>();
      const start = (): void => {
        queue.delete(start);
        signal?.removeEventListener('abort', start);
        turn.resolve(slowDownCount);
      };
      queue.add(start);
      startDueRequests();
      if (queue.has(start)) signal?.addEventListener('abort', start);
      return turn.promise;
    },
    recordAnswer() {
      answerCount += 1;
      answeredAt = performance.now();
      intervalMs = intervalMs < MIN_INTERVAL_MS ? 0 : intervalMs * SPEED_UP_FACTOR;
    },
    recordPushback(turn, retryAfterSeconds = 0) {
      heldUntil = Math.max(heldUntil, performance.now() + retryAfterSeconds * 1000);

      // Requests that were under way together count once. A server that serves nothing shows no rate to adapt to.
      const isNewEvidence = turn === slowDownCount && answerCount > answerCountAtSlowDown;
      if (!isNewEvidence) return;

      slowDownCount += 1;
      answerCountAtSlowDown = answerCount;
      intervalMs = Math.min(Math.max(intervalMs * 2, FIRST_INTERVAL_MS), MAX_INTERVAL_MS);
    },
    recordFailure() {
      intervalMs = 0;
      startDueRequests();
    },
    getAnswerCount: () => answerCount,
    getSecondsSinceAnswer: () => (performance.now() - answeredAt) / 1000,
    getHoldSeconds: () => Math.max(0, heldUntil - performance.now()) / 1000,
  };
}

const pacers = new Map<string, Pacer>();

/** All clients of one address share a pacer, because each step of a backup opens its own client. */
export function getPacer(address: string, name: string = address): Pacer {
  return pacers.getOrInsertComputed(address, () => createPacer(name));
}
