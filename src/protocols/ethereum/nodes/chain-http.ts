import { createGuardedHttp, type Http } from '#io/http/http.ts';
import { BodyTooLarge } from '#io/http/http-errors.ts';
import type { OutboundAllowlist } from '#io/http/http-guard.ts';
import { MAX_BLOCK_BYTES } from '../blocks/splitter.ts';
import { RPC_BODY_BYTES } from './chain-node.ts';

/** Enough for the largest block as JSON, in which a transfer of 110 bytes takes up to 1,100. */
export const MAX_BLOCK_RESPONSE_BYTES = 12 * MAX_BLOCK_BYTES;

/** The methods that return a block with its transactions. A batch is an array, so it never matches. */
const SINGLE_BLOCK_REQUEST = /^\{.*"method":"(?:debug_getRawBlock|debug_getBlockRlp|eth_getBlockByNumber)"/;

/** A client for a chain's nodes. A batch that exceeds its limit is split, so only one block may need the higher one. */
export function createChainHttp(outbound: OutboundAllowlist): Http {
  const usual = createGuardedHttp(outbound, { maxBytes: RPC_BODY_BYTES, keepAlive: true });
  const large = createGuardedHttp(outbound, { maxBytes: MAX_BLOCK_RESPONSE_BYTES, totalMs: LARGE_TIMEOUT_MS });

  return (url, call) =>
    usual(url, call).catch((error: unknown) => {
      if (error instanceof BodyTooLarge && SINGLE_BLOCK_REQUEST.test(call?.body ?? '')) return large(url, call);
      throw error;
    });
}

/** The largest answer arrives in this time at 1 MB/s. */
const LARGE_TIMEOUT_MS = 240_000;
