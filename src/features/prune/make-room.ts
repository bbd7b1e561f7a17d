import { getChainCompanionNode } from '#config/chain/payloads.ts';
import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { MAX_AWAITING_COPY } from '#core/decision/awaited.ts';
import { dropFailure, runBestEffort } from '#core/errors.ts';
import { assertSpaceForNextSet, DiskTooFull } from '#local/disk/free-space.ts';
import { countAwaitingCopy } from '#vault/policy/awaiting-copy.ts';
import { readBytesAddedByNewestSet } from '#vault/sets/newest.ts';
import { backUpNode, type NodeBackup, type NodeBackupRequest } from '../backup/back-up-node.ts';
import { requireNamedOrOnlyNode, selectNamedOrEnabledNodes } from '../shared/config.ts';
import type { Context } from '../shared/context.ts';
import { logWarning } from '../shared/log.ts';
import type { PruneContext } from './context.ts';
import { applyNodeRetention } from './retention.ts';

/** The name under which a node's expiring backups are stored. Those of a chain are its payloads. */
const getExpiringName = (node: Config['nodes'][number]): string =>
  (isChainNode(node) ? getChainCompanionNode(node)?.name : undefined) ?? node.name;

/** The first vault's folder, if backups may wait for their copy there. */
const findFolderWithWaits = ({ vault, secondVault }: Config): string | undefined =>
  secondVault?.retention === undefined ? undefined : vault.folder;

/** Like `backUpNode`, but backups that wait for their copy do not cost the new one its room. */
export async function backUpAfterMakingRoom(ctx: Context, request: NodeBackupRequest): Promise<NodeBackup> {
  const name = getExpiringName(requireNamedOrOnlyNode(ctx.config, request.node));
  const makeRoom = async () => makeRoomForBackup({ ...ctx, vault: await ctx.openVault() }, name, ctx.signal);

  // The backup itself reports what is wrong with the vault.
  if (findFolderWithWaits(ctx.config) !== undefined) await runBestEffort(makeRoom);
  return backUpNode(ctx, request);
}

/**
 * While the disk has no room for a node's next backup, gives up the backups that only wait for their copy: those of any
 * node, and the least important first.
 */
export async function makeRoomForBackup(ctx: PruneContext, node: string, signal: AbortSignal): Promise<void> {
  const { config, vault } = ctx;
  const folder = findFolderWithWaits(config);
  if (folder === undefined) return;

  const bytes = await readBytesAddedByNewestSet(vault, node);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a full disk is the answer
  const hasRoom = () => assertSpaceForNextSet(ctx.path(folder), bytes).then(() => true, dropFailure(DiskTooFull));

  for (let limit = MAX_AWAITING_COPY - 1; limit >= 0; limit -= 1) {
    for (const name of selectNamedOrEnabledNodes(config, undefined).map(getExpiringName)) {
      if (await hasRoom()) return;
      if ((await countAwaitingCopy(vault, name)) <= limit) continue;

      // The node's own retention reports a failure.
      await runBestEffort(async () => {
        const outcome = await applyNodeRetention(ctx, name, signal, limit);
        for (const line of outcome?.done ?? [])
          logWarning(ctx, `${name}: the disk is full, so the wait for a copy ends: ${line}`);
      });
    }
  }
}
