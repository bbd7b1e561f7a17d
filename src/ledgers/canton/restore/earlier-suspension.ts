import { listRestoredParts } from '#core/restore/network-plan.ts';
import { RestoreEntry } from '#core/restore/restore-log.ts';
import { readNotes } from '#core/sets/notes.ts';
import type { DatabaseOrFailoverPlan } from '#features/restore/contracts/ledger.ts';
import type { StepSource } from '#features/restore/contracts/recovery.ts';
import { findSetOf, type RecoveredNode } from '#features/restore/deployment/node.ts';
import { readOrWarn } from '#features/restore/shared/unread.ts';
import { getRestoreKey } from '#vault/layout/layout.ts';
import { readIfTrusted, resolveTrustedKeys } from '#vault/logs/trust.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { type NodeSuspension, openSuspensions } from '#vault/sets/suspensions.ts';

/** The suspension whose schedule the recovered participant may lack. No fault here stops a recovery: `status` warns. */
export async function findEarlierSuspension(
  source: StepSource,
  plan: DatabaseOrFailoverPlan,
  node: RecoveredNode,
  component: string,
): Promise<NodeSuspension | undefined> {
  if ('moves' in plan || node.prepared === undefined) return undefined;
  const { choice } =
    listRestoredParts(plan).find((each) => each.node === node.name && each.component === component) ?? {};
  const restoredAt = choice?.kind === 'time' ? choice.at : findSetOf(node, component)?.manifest.sealedAt;

  const find = async () => {
    const found = await openSuspensions(source.vault)(node.name, component);
    if (found === undefined) return undefined;

    const applies = found.endedAt === undefined || (await isRestoredAgain(source, found, restoredAt));
    return applies && (await isTrusted(source, found.entry)) ? found : undefined;
  };
  return readOrWarn(
    source.ctx,
    `whether an earlier recovery has suspended the pruning of ${node.name}/${component}`,
    find,
  );
}

/** Whether the participant goes back into a suspension that has ended, and no later backup has another schedule. */
async function isRestoredAgain(
  { vault }: StepSource,
  { node, component, schedule, since, endedAt = since }: NodeSuspension,
  restoredAt: string | undefined,
): Promise<boolean> {
  const time = Date.parse(restoredAt ?? '');
  const isWithin = time >= Date.parse(since) && time < Date.parse(endedAt);
  if (!isWithin) return false;

  const newest = await findNewestManifest(vault, node);
  if (newest === undefined || Date.parse(newest.sealedAt) < Date.parse(endedAt)) return true;
  return readNotes(newest, component).pruningSeconds === schedule?.retentionSeconds;
}

/** A forged record could make the participant prune its history. */
async function isTrusted({ ctx, vault }: StepSource, { node, n }: RestoreEntry): Promise<boolean> {
  const trust = await resolveTrustedKeys(vault, await ctx.readTrustedKeys());
  return (await readIfTrusted({ vault, trust }, getRestoreKey(node, n), RestoreEntry)) !== undefined;
}
