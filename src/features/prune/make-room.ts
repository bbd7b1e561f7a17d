import { MAX_AWAITING_COPY } from '../../core/decision/awaited.ts';
import { ignoreError, LedgerholdError } from '../../core/errors.ts';
import { assertSpaceForNextSet, DiskTooFull } from '../../local/disk/free-space.ts';
import { countAwaitingCopy } from '../../vault/policy/awaiting-copy.ts';
import { readBytesAddedByNewestSet } from '../../vault/sets/newest.ts';
import { selectNamedOrEnabledNodes } from '../shared/config.ts';
import { logWarning } from '../shared/log.ts';
import type { PruneContext } from './context.ts';
import { applyNodeRetention } from './retention.ts';

/**
 * While the disk has no room for a node's next backup, gives up the backups that only wait for their copy: those of any
 * node, and the least important first.
 */
export async function makeRoomForBackup(ctx: PruneContext, node: string, signal: AbortSignal): Promise<void> {
  const { config, vault } = ctx;
  const { folder } = config.vault;
  if (folder === undefined || config.secondVault?.retention === undefined) return;

  const bytes = await readBytesAddedByNewestSet(vault, node);
  const hasRoom = () => assertSpaceForNextSet(ctx.path(folder), bytes).then(() => true, ignoreError(DiskTooFull));

  for (let limit = MAX_AWAITING_COPY - 1; limit >= 0; limit -= 1) {
    for (const { name } of selectNamedOrEnabledNodes(config, undefined)) {
      if (await hasRoom()) return;
      if ((await countAwaitingCopy(vault, name)) <= limit) continue;

      // The node's own retention reports a failure.
      const outcome = await applyNodeRetention(ctx, name, signal, limit).catch(ignoreError(LedgerholdError));
      for (const line of outcome?.done ?? [])
        logWarning(ctx, `${name}: the disk is full, so the wait for a copy ends: ${line}`);
    }
  }
}
