import * as z from 'zod';
import { getErrorCode, LedgerholdError } from '#core/errors.ts';
import { createLightningRpc } from '#protocols/lightning/rpc.ts';
import type { NodePlace } from '#protocols/lightning/socket.ts';
import type { ReplicaStatus } from '../ports.ts';

/** Half of the time that `serve` gives a check. A write takes milliseconds. */
const ANSWER_SECONDS = 10;

/**
 * lightningd answers nobody while it waits for the plugin. A plugin that hangs stays connected to the replica, so only
 * the node's silence shows it. Undefined if the node answers, or is not running.
 */
export async function findHeldNodeFault(place: NodePlace, { node, connected }: ReplicaStatus) {
  if (!connected || !(await isSilent(place))) return undefined;
  return {
    code: 'NODE_HELD',
    what: `${node} is connected to its replica, but lightningd does not answer: it may be waiting for a plugin that hangs, and then its payments time out`,
    remedy:
      'Read the logs of lightningd and the replica. Unless they name a cause, end lightningd and its `ledgerhold-lightning-plugin` processes with SIGKILL, run `ledgerhold lightning check`, and start it again. No committed change is lost.',
  };
}

async function isSilent(node: NodePlace): Promise<boolean> {
  const deadline = AbortSignal.timeout(ANSWER_SECONDS * 1000);
  try {
    await createLightningRpc(node, deadline)('getinfo', {}, z.unknown());
    return false;
  } catch (error) {
    if (deadline.aborted) return true;
    if (!(error instanceof LedgerholdError)) throw error;
    // The connections that a waiting lightningd has not accepted fill the queue of its socket.
    return getErrorCode(error.cause) === 'EAGAIN';
  }
}
