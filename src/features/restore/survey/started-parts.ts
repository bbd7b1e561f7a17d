import { listNotStarted, mayHaveSuccessor } from '#core/sets/generations.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { Context } from '../../shared/context.ts';
import { readUnlessVaultLost } from '../shared/unread.ts';
import type { ConfiguredPart } from './parts.ts';
import { readLiveDatabase } from './survivors.ts';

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
      const live = lost.has(part.id) ? undefined : await readLiveDatabase(ctx, part);
      if (live === undefined || live.reading.counters.length === 0) omitted.add(part);
    }
  }

  return parts.filter((part) => !omitted.has(part));
}
