import type { SetNode } from '#config/nodes.ts';
import type { LedgerCopy } from '#core/sets/ledger-copies.ts';
import type { Context } from '#features/shared/context.ts';
import { getSetLedger } from '#protocols/registry.ts';
import { readReplicaCopy } from '../replication/use-cases/replica-copy.ts';
import { readStandbyCopy } from '../replication/wallet/copy.ts';

/** Prefers what the replica, or the database's standby, says of itself to the copies that the node has `named`. */
export async function readChannelCopies(
  ctx: Context,
  node: SetNode,
  named: Promise<readonly LedgerCopy[]>,
  timeoutSeconds: number,
): Promise<readonly LedgerCopy[]> {
  const folder = getSetLedger(node.protocol).getReplicationFolder?.(node);
  if (folder === undefined) return named;

  const [copies, replica] = await Promise.all([named, readReplicaCopy(folder, ctx.clock.now(), timeoutSeconds)]);
  if (copies.some(({ isExternal }) => isExternal)) {
    const standby = await readStandbyCopy(folder, ctx.childEnv, ctx.signal);
    return standby === undefined ? copies : [standby];
  }

  // A replica does not know that its node runs without the plugin.
  const isNodeRight = replica === undefined || copies.some(({ state }) => state === 'missing');
  return isNodeRight ? copies : [replica];
}
