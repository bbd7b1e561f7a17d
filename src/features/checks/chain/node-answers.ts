import { NodeUnavailable } from '#core/chain/chain.ts';
import type { LedgerholdError } from '#core/errors.ts';
import { getRetrySecondsLeft, withRetryLimits } from '#io/async/retry-limits.ts';
import { CheckTimedOut, withTimeLimit } from '#io/async/time-limit.ts';
import type { ChainNode } from '#protocols/ethereum/nodes/chain-node.ts';

/** The share of a check's time for the first answer of a node, within these limits. A backup waits for 30 seconds. */
const PATIENCE = { share: 0.6, minSeconds: 5, maxSeconds: 30 };

const REMEDY = 'Check that node, or ask its operator to. If it does not recover, replace or remove it in the config.';

/** Asks a node of a chain so that its silence leaves time for the rest of the check. */
export async function askInTime<T>(
  { name }: ChainNode,
  signal: AbortSignal,
  ask: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const share = Math.round(PATIENCE.share * getRetrySecondsLeft());
  const seconds = Math.min(Math.max(share, PATIENCE.minSeconds), PATIENCE.maxSeconds);
  try {
    // The last attempt needs time to fail by itself, or a host that is switched off would pass for a node that hangs.
    return await withTimeLimit(seconds, signal, (own) => withRetryLimits({ seconds: seconds / 2 }, () => ask(own)));
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof CheckTimedOut)) throw error;
    throw new NodeUnavailable(`${name} did not answer in time`, REMEDY, { cause: error });
  }
}

/** Stands in for a node that has failed, so that the rest of a check does not wait for it again. */
export function toFailingNode(node: ChainNode, failure: LedgerholdError): ChainNode {
  const fail = () => Promise.reject(failure);
  return { ...node, fetchHead: fail, fetchFinalized: fail, fetchHashes: fail };
}
