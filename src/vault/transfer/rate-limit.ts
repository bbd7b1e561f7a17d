import type { Vault } from '#core/vault.ts';
import { forwardVault } from '../access/forward.ts';
import { createTokenBucket, type ThrottleClock } from './throttle.ts';

/** One rate for the sum of many streams. Both methods reject with the reason of `signal`. */
export interface RateLimit {
  readonly bytesPerSecond: number;
  /** Waits until this many bytes may be transferred. */
  take(bytes: number, signal: AbortSignal): Promise<void>;
  limitStream(source: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncIterable<Uint8Array>;
}

/** Streams take turns with this many seconds' worth of bytes, so that none is silent until its connection times out. */
const TURN_SECONDS = 0.05;

/** `countSharers` resolves to the number of limits that divide the rate now, including this one. */
export function createRateLimit(
  bytesPerSecond: number,
  countSharers: () => Promise<number>,
  timer?: ThrottleClock,
): RateLimit {
  const takeTokens = createTokenBucket(timer);
  const turnBytes = Math.ceil(bytesPerSecond * TURN_SECONDS);

  async function take(bytes: number, signal: AbortSignal): Promise<void> {
    for (let left = bytes; left > 0; left -= turnBytes) {
      const share = bytesPerSecond / (await countSharers());
      await takeTokens(Math.min(left, turnBytes), share, signal).finally(() => signal.throwIfAborted());
    }
  }

  async function* limitStream(source: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    for await (const chunk of source) {
      for (let at = 0; at < chunk.length; at += turnBytes) {
        const piece = chunk.subarray(at, at + turnBytes);
        await take(piece.length, signal);
        yield piece;
      }
    }
  }

  return { bytesPerSecond, take, limitStream };
}

/** Ranges arrive at the speed of the network, so they may be only this many seconds ahead of the limit. */
const AHEAD_SECONDS = 0.25;

/** For a vault whose bytes are limited later, as when several members share one download. */
export const limitReadAhead = (vault: Vault, { bytesPerSecond }: RateLimit): Vault => ({
  ...forwardVault(vault),
  read: (key, range, options) => vault.read(key, range, { ...options, maxBytesAhead: bytesPerSecond * AHEAD_SECONDS }),
});

/** Limits what is read from a vault. A copy writes what it has read, so writes need no limit of their own. */
export function limitVaultReads(vault: Vault, limit: RateLimit, signal: AbortSignal): Vault {
  const near = limitReadAhead(vault, limit);

  return {
    ...near,
    read: (...args) => limit.limitStream(near.read(...args), signal),
    async get(key, maxBytes) {
      const bytes = await vault.get(key, maxBytes);
      await limit.take(bytes?.length ?? 0, signal);
      return bytes;
    },
  };
}
