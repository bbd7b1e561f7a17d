import { readOrElse } from '#core/errors.ts';
import { listNotStarted, mayHaveSuccessor } from '#core/sets/generations.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { Context } from '../../shared/context.ts';
import { isOutOfReach, readUnlessVaultLost, retryUnread } from '../shared/unread.ts';
import type { ConfiguredPart } from './parts.ts';
import { queryLiveDatabase } from './survivors.ts';

/**
 * Leaves out the databases of a successor that had not started at its node's newest backup, because there is nothing to
 * restore or compare. One that survives and has a position by now stays. `lost`: the ids of the lost parts.
 */
export async function selectStartedParts(
  ctx: Context,
  parts: readonly ConfiguredPart[],
  lost: ReadonlySet<string> = new Set(),
): Promise<ConfiguredPart[]> {
  const omitted = new Set<ConfiguredPart>();

  for (const [node, ofNode] of Map.groupBy(parts, (part) => part.node)) {
    if (!mayHaveSuccessor(ofNode)) continue;
    // `restore check --node` also works without a vault.
    const newest = await readUnlessVaultLost(ctx.openVault, async () =>
      findNewestManifest(await ctx.openVault(), node),
    );
    const notStarted = newest === undefined ? [] : listNotStarted(newest);

    for (const part of ofNode.filter(({ component }) => notStarted.includes(component))) {
      if (lost.has(part.id) || !(await mayHaveStarted(ctx, part))) omitted.add(part);
    }
  }

  return parts.filter((part) => !omitted.has(part));
}

/** A database that answers with a failure may have a position. The caller reads it again, and reports the failure. */
function mayHaveStarted(ctx: Context, part: ConfiguredPart): Promise<boolean> {
  const hasPosition = async () => {
    const live = await retryUnread(ctx, () => queryLiveDatabase(ctx, part));
    return live !== undefined && live.reading.counters.length > 0;
  };
  return readOrElse(hasPosition, (failure) => !isOutOfReach(failure));
}
