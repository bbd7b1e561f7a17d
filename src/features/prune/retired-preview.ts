/** What scheduled passes would remove of the nodes that the config does not schedule. `prune` itself skips these. */

import { formatIsoSeconds, formatSetId } from '#core/names.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readForgetRequests } from '#vault/sets/forget-requests.ts';
import { listKeptSeqs } from '#vault/sets/kept.ts';
import { readRetentionPolicy } from '../backup/retention-request.ts';
import { readNodeOwner } from '../shared/inventory/node-owner.ts';
import { previewRetention } from '../status/plan/node-plan.ts';
import type { PruneContext } from './context.ts';
import { previewSecondVault, summarizeChanges, summarizePlan } from './preview.ts';
import { mayDeleteCopies, ownsCopies } from './second-vault.ts';

/** Undefined if no pass of this config touches the node. */
export async function previewRetiredNode(ctx: PruneContext, node: string) {
  const { config, vault } = ctx;
  const { secondVault: location } = config;
  const notes = await describeForgetRequests(ctx, node);
  const isOnAws = notes.length > 0 || (await readNodeOwner(ctx, vault, node)) === 'stack';
  const prunesCopies = location !== undefined && mayDeleteCopies(config, location) && (await ownsCopies(ctx, node));
  if (!isOnAws && !prunesCopies) return undefined;

  const about = { node, ...(isOnAws && { skipped: 'aws' as const }) };
  const plan = await previewRetention(ctx, vault, node, await readRetentionPolicy(config, vault, node));
  if ('refused' in plan) return { ...about, ...summarizePlan({ sets: [] }), notes: [...notes, plan.refused] };

  const secondVault = await previewSecondVault(ctx, { node, sets: plan.sets });
  return {
    ...about,
    ...summarizePlan(plan),
    ...summarizeChanges(node, plan),
    ...(notes.length > 0 && { notes }),
    ...(secondVault && { secondVault }),
  };
}

/** The stack obeys these for any node. */
async function describeForgetRequests(ctx: PruneContext, node: string): Promise<string[]> {
  const { config, vault } = ctx;
  if (config.aws === undefined) return [];

  const requests = await readForgetRequests(vault, node, await resolveTrustedKeys(vault, await ctx.readTrustedKeys()));
  const kept = requests.length === 0 ? [] : await listKeptSeqs(vault, node);

  return requests.flatMap(({ seqs, by, dueAt }) => {
    const ids = seqs.filter((seq) => kept.includes(seq)).map((seq) => formatSetId(node, seq));
    if (ids.length === 0) return [];

    return `the stack removes ${ids.join(', ')} after ${formatIsoSeconds(dueAt.getTime())}, because ${by} ran \`prune --forget\``;
  });
}
