import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import { hasOpenLoss } from '#core/decision/condition.ts';
import { describeKeepReason } from '#core/decision/keep-reasons.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatSuggestion } from '#core/text/nearest.ts';
import type { Vault } from '#core/vault.ts';
import { createSeqRange, filterConcurrent } from '#vault/access/concurrency.ts';
import { listExistingNodes } from '#vault/audit/nodes.ts';
import { copyWithSignature } from '#vault/copies/copy-object.ts';
import { findNewestSetSeq, readManifestIfIntact, readTombstone, requireSetBySelector } from '#vault/logs/manifests.ts';
import { toRetentionResults } from '#vault/retention/results.ts';
import type { RetentionPlan } from '#vault/retention/retain.ts';
import { acceptLoss } from '#vault/sets/accepted-losses.ts';
import { FORGET_WAIT_DAYS, requestForget } from '#vault/sets/forget-requests.ts';
import { listKeptSeqs } from '#vault/sets/kept.ts';
import { openSigner } from '../shared/config.ts';
import type { Context } from '../shared/context.ts';
import { tryRecordResults } from '../shared/evidence/evidence.ts';
import { createStandingReader, hasScheduleElsewhere, isRetainedOnAws } from '../shared/inventory/retired-nodes.ts';
import { logWarning } from '../shared/log.ts';
import { readCallerName } from '../shared/requests/caller.ts';
import { tryRecordSchedules } from '../shared/schedules/schedules.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openVault, openWritableVault } from '../shared/vaults.ts';
import { type PruneContext, withReserve } from './context.ts';
import { findDamage } from './find-damage.ts';
import { giveUpDamagedCopies } from './give-up-copies.ts';
import { summarizePlan } from './preview.ts';
import {
  catchNodeError,
  createElsewhereError,
  createRecentBackupError,
  openPruneContext,
  type PrunedNode,
  type PruneResult,
} from './prune.ts';
import { type PreparedRetention, prepareNodeRetention, prepareRetention } from './retention.ts';
import { mayDeleteCopies } from './second-vault.ts';

export interface ForgetRequest {
  /** Retired nodes, or single backups of them, such as `validator-1/41`. */
  readonly forget: readonly string[];
  readonly dryRun?: boolean | undefined;
}

interface Target {
  readonly node: string;
  readonly forgotten: ReadonlySet<number>;
}

/**
 * Removes backups of retired nodes from both vaults, whatever the policy says. Holds and pins still count. One wrong name
 * removes nothing. `confirm` gets the preview, and rejects to cancel.
 */
export async function forgetBackups(
  base: Context,
  { forget, dryRun = false }: ForgetRequest,
  confirm?: (preview: PruneResult) => Promise<void>,
): Promise<PruneResult> {
  const ctx = await openPruneContext(base);
  const byNode = Map.groupBy(forget, (name) => name.split('/', 1).join());
  const targets = await Array.fromAsync(byNode, ([node, names]) => resolveTarget(ctx, node, names));

  const run = async (isPreview: boolean): Promise<PruneResult> => {
    const forgetOne = (target: Target) => catchNodeError(ctx, target.node, forgetNode(ctx, target, isPreview));
    return { dryRun: isPreview, nodes: await Array.fromAsync(targets, forgetOne) };
  };

  if (!dryRun && confirm !== undefined) await confirm(await run(true));
  return run(dryRun);
}

async function resolveTarget(ctx: PruneContext, node: string, names: readonly string[]): Promise<Target> {
  const { vault } = ctx;
  const stored = await listExistingNodes({ vaults: [vault] });
  const log = stored.find(({ name }) => name === node);
  if (log === undefined) {
    const suggestion = formatSuggestion(
      node,
      stored.map(({ name }) => name),
    );
    throw new UsageError(`${vault.url} has no backups of ${node}`, suggestion);
  }
  if (log.kind === 'chain')
    throw new UsageError(
      `${node} is a chain, whose files Ledgerhold never deletes`,
      'Follow docs/retire-node.md#a-chain.',
    );

  const standing = await createStandingReader(ctx, vault)(log);
  if (standing === 'elsewhere') throw createElsewhereError(node);
  if (standing === 'scheduled')
    throw new UsageError(
      `${node} is still backed up, so its backups cannot be forgotten`,
      'Retire it first: see docs/retire-node.md.',
    );

  // On AWS, the node's next backup voids the request.
  if (!isRetainedOnAws(ctx.config, node) && (await hasScheduleElsewhere(ctx, vault, log)))
    throw createRecentBackupError(node);

  const seqs = await Array.fromAsync(names, async (name) =>
    name === node
      ? createSeqRange(await findNewestSetSeq(vault, node))
      : [(await requireSetBySelector(vault, name)).manifest.value.seq],
  );
  return { node, forgotten: new Set<number>(seqs.flat()) };
}

async function forgetNode(ctx: PruneContext, target: Target, dryRun: boolean): Promise<PrunedNode> {
  const { node, forgotten } = target;
  const isOnAws = isRetainedOnAws(ctx.config, node);
  const { plan, apply } = await prepareNodeRetention(ctx, node, { trigger: 'person', forgotten, maxReadBytes: 0 });
  const named = plan.sets.filter(({ set }) => forgotten.has(set.seq));
  const staying = named.filter(({ keep }) => keep);
  const leaving = named.filter(({ keep }) => !keep).map(({ set }) => set.seq);

  let pruned: PrunedNode = { node, ...(isOnAws && { skipped: 'aws' }), ...summarizePlan(plan) };
  const notes = dryRun
    ? []
    : staying.map(({ set, reasons }) => `${set.stored.id} stays: ${reasons.map(describeKeepReason).join('; ')}`);
  if (isOnAws && leaving.length > 0)
    notes.push(`the stack removes ${formatCount(leaving.length, 'backup')} ${FORGET_WAIT_DAYS} days after the request`);

  if (!dryRun) {
    await tryRecordSchedules(ctx, [node], { ...ctx, warn: (line) => logWarning(ctx, line) });
    // No newer backup will come, so this is the only way to end the alarm of one that cannot go now.
    await repairOrAcceptDamage(ctx, { ...plan, sets: isOnAws ? named : staying }, isOnAws);
    pruned = { ...pruned, ...(await (isOnAws ? askStack(ctx, plan, leaving) : removeNow(ctx, apply))) };
  }

  const ofCopies = forgetCopies(ctx, target, new Set(dryRun && !isOnAws ? leaving : []), dryRun);
  const second = await catchNodeError(
    ctx,
    node,
    ofCopies.then((more) => ({ ...pruned, notes: more })),
  );
  return { ...pruned, notes: [...notes, ...(second.notes ?? [])], ...(second.error && { error: second.error }) };
}

/** Of a backup that stays, only the damage that the second vault cannot repair is accepted. */
async function repairOrAcceptDamage(ctx: PruneContext, plan: RetentionPlan, isOnAws: boolean): Promise<void> {
  const damaged = plan.sets.filter(({ set }) => hasOpenLoss(set.row));
  if (damaged.length === 0) return;

  const inspected = await findDamage(ctx, { ...plan, sets: damaged.filter(({ keep }) => keep) }, false);
  const signing = { ...ctx, signer: await openSigner(ctx) };
  // A person's name gives the backup up, and the stack would remove it without the wait.
  const by = isOnAws ? undefined : await readCallerName(ctx);

  for (const { set } of damaged) {
    const files = inspected.get(set.seq);
    if (files === 'cold' || files?.isWholeElsewhere !== undefined) continue;

    const lost = new Set(set.row.defects.map(({ about }) => about));
    for (const { key } of files?.whole ?? []) lost.delete(key);
    for (const { key } of files?.damaged ?? []) lost.add(key);

    const defects = [...lost].map((about) => ({ about }));
    if (defects.length > 0) await acceptLoss(signing, { manifest: set.row.manifest, defects }, 'first', by);
  }
}

async function removeNow(ctx: PruneContext, apply: PreparedRetention['apply']): Promise<Partial<PrunedNode>> {
  const { expired, bytes, snapshots, busy } = await apply(ctx.signal);
  return { expired, bytes, snapshots, busySnapshots: busy };
}

/** Only the stack's own role can delete on AWS. */
async function askStack(ctx: PruneContext, plan: RetentionPlan, seqs: readonly number[]): Promise<Partial<PrunedNode>> {
  const signing = { ...ctx, signer: await openSigner(ctx) };
  if (seqs.length > 0) await requestForget(signing, plan.node, seqs, await readCallerName(ctx));

  await tryRecordResults(ctx, 'prune', new Map([[plan.node, toRetentionResults(plan)]]));
  return { expired: [], kept: [], bytes: 0 };
}

/** Resolves to notes. `leavingFirst`: the backups that a dry run has left in the first vault. */
async function forgetCopies(
  ctx: PruneContext,
  target: Target,
  leavingFirst: ReadonlySet<number>,
  dryRun: boolean,
): Promise<string[]> {
  const { config, vault: firstVault } = ctx;
  const { node, forgotten } = target;
  const location = config.secondVault;
  if (location === undefined) return [];

  if (!mayDeleteCopies(config, location) || isSecondVaultCopiedOnAws(config)) {
    // Without these, the audit would take the copies that the bucket's owner deletes for a loss.
    if (!dryRun && !isSecondVaultCopiedOnAws(config)) await copyTombstones(ctx, await openVault(location, ctx), target);

    const givenUp = await giveUpDamagedCopies(ctx, node, dryRun, forgotten);
    return [
      ...givenUp,
      'its copies stay in the second vault: see docs/retire-node.md#a-second-vault-that-keeps-its-copies',
    ];
  }

  const vault = await (dryRun ? openVault : openWritableVault)(location, ctx);
  const subject = {
    vault,
    firstVault,
    location,
    node,
    forgotten,
    keep: {},
    maxReadBytes: 0,
    trigger: 'person',
  } as const;
  const { plan } = await prepareRetention(ctx, subject);
  const named = plan.sets.filter(({ set }) => forgotten.has(set.seq));

  if (dryRun) {
    const going = await filterConcurrent(named, async ({ set, keep, reasons }) => {
      const followsFirst = reasons.every(({ code }) => code === 'kept-in-first');
      return (
        !keep ||
        (followsFirst && (leavingFirst.has(set.seq) || (await readTombstone(firstVault, node, set.seq)) !== undefined))
      );
    });
    return [`${formatCount(going.length, 'backup')} would be removed from the second vault`];
  }

  await copyTombstones(ctx, withReserve(ctx, vault, location), target);
  const final = await prepareRetention(ctx, subject);
  const { bytes } = await final.apply(ctx.signal);

  const removed = formatCount(final.plan.sets.filter(({ keep }) => !keep).length, 'backup');
  const givenUp = await giveUpDamagedCopies(ctx, node, false, forgotten);
  return [...givenUp, `${removed} (${formatBytes(bytes)}) removed from the second vault`];
}

/** The next copy would bring them too, but a retired node's may be hours away. */
async function copyTombstones(ctx: PruneContext, second: Vault, { node, forgotten }: Target): Promise<void> {
  const { vault: from, signal } = ctx;
  const context = { from, to: second, signal, damaged: new Set<string>(), onObject: () => {}, large: undefined };

  const kept = await listKeptSeqs(second, node);
  for (const seq of kept.filter((each) => forgotten.has(each))) {
    const tombstone = await readTombstone(from, node, seq);
    const manifest = await readManifestIfIntact(second, node, seq);
    if (tombstone !== undefined && tombstone.value.manifest === manifest?.sha256)
      await copyWithSignature(context, tombstone);
  }
}
