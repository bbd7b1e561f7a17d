import * as z from 'zod';
import { isChainNode } from '#config/order.ts';
import { describeKeepReason } from '#core/decision/keep-reasons.ts';
import { LedgerholdError } from '#core/errors.ts';
import { formatGap, type Gap } from '#core/sets/gap.ts';
import { listEarlierIdentities } from '#core/sets/node-identities.ts';
import { assertStoreOfNetwork } from '#core/storage/foreign-vault.ts';
import type { NodeLog } from '#vault/audit/backups.ts';
import { listExistingNodes } from '#vault/audit/nodes.ts';
import { listNamesInFolders } from '#vault/copies/copy-vault.ts';
import { findVaultNetwork, initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { acceptGap, listGaps } from '#vault/logs/gaps.ts';
import { requireSetBySelector, type StoredManifest } from '#vault/logs/manifests.ts';
import type { LiveSet } from '#vault/retention/candidates.ts';
import { toRetentionResults } from '#vault/retention/results.ts';
import type { RetentionPlan } from '#vault/retention/retain.ts';
import { acceptLoss } from '#vault/sets/accepted-losses.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { giveUpIdentities } from '#vault/sets/rollbacks.ts';
import { openSigner, selectNamedOrEnabledNodes } from '../shared/config.ts';
import type { Context } from '../shared/context.ts';
import { describeError } from '../shared/errors/describe-error.ts';
import { ErrorJson } from '../shared/errors/error-json.ts';
import { tryRecordResults } from '../shared/evidence/evidence.ts';
import {
  isBackedUpElsewhere,
  listUnscheduledNodes,
  readNodeOwner,
  recordRetirement,
} from '../shared/inventory/node-owner.ts';
import { createStandingReader, isInConfig, isRetainedOnAws } from '../shared/inventory/retired-nodes.ts';
import type { Json } from '../shared/json.ts';
import { logProgress, logWarning } from '../shared/log.ts';
import { readCallerName } from '../shared/requests/caller.ts';
import { tryRecordSchedules } from '../shared/schedules/schedules.ts';
import { UsageError } from '../shared/usage-error.ts';
import type { PruneContext } from './context.ts';
import { findDamage } from './find-damage.ts';
import { giveUpDamagedCopies } from './give-up-copies.ts';
import { describeHistoryOfPlan } from './history.ts';
import { makeRoomForBackup } from './make-room.ts';
import { BackupDamaged } from './outcome.ts';
import { endPolicyWaits } from './policy-wait.ts';
import {
  KeptBackupsJson,
  previewSecondVault,
  SecondVaultPreviewJson,
  SettingsChangesJson,
  summarizeChanges,
  summarizePlan,
} from './preview.ts';
import { prepareNodeRetention, sweepUnfinishedFiles } from './retention.ts';
import { previewRetiredNode } from './retired-preview.ts';

export interface PruneRequest {
  /** Default: all enabled nodes, and in a dry run the retired ones that a pass touches. May name one outside the config. */
  readonly node?: string | undefined;
  readonly dryRun?: boolean | undefined;
  /** Also expires damaged backups that are older than a whole one. */
  readonly damaged?: boolean | undefined;
  /** The ids of the last backups of earlier identities, which may then expire in both vaults. */
  readonly giveUp?: readonly string[] | undefined;
  /** The names of gaps in the manifests that cannot be repaired, such as `validator-1/1-40`. */
  readonly acceptGap?: readonly string[] | undefined;
}

/** With `dryRun`, the fields say what would be removed. */
const PrunedNodeJson = z.object({
  node: z.string(),
  /** Why nothing is removed from here: a chain never expires, and a deployed node's retention runs on AWS. */
  skipped: z.enum(['chain', 'aws']).optional(),
  /** Ids of backups, oldest first. */
  expired: z.array(z.string()),
  kept: KeptBackupsJson,
  /** Bytes freed in the vault. A dry run does not count chunks that backups share. */
  bytes: z.number(),
  /** Deleted snapshots, and those that are still in use. Absent in a dry run. */
  snapshots: z.array(z.string()).optional(),
  busySnapshots: z.array(z.string()).optional(),
  /** The pruned transactions that are, or will be, in no backup, and the given-up backups that are not removed now. */
  notes: z.array(z.string()).optional(),
  /** These two are only in a dry run. `prune` itself does not wait for a change, and deletes nothing in the second vault. */
  changes: SettingsChangesJson.optional(),
  secondVault: SecondVaultPreviewJson.optional(),
  error: ErrorJson.optional(),
});

export const PruneJson = z.object({ dryRun: z.boolean(), nodes: z.array(PrunedNodeJson), error: ErrorJson.optional() });

export type PrunedNode = Omit<Json<typeof PrunedNodeJson>, 'error'> & { readonly error?: LedgerholdError };

export interface PruneResult {
  readonly dryRun: boolean;
  readonly nodes: readonly PrunedNode[];
}

const NOTHING = { expired: [], kept: [], bytes: 0 };

/** Applies the config's retention to the first vault, as `serve` does after each backup. A node's failure is a result. */
export async function pruneBackups(base: Context, request: PruneRequest): Promise<PruneResult> {
  const { giveUp, dryRun = false } = request;
  const ctx = await openPruneContext(base);
  if (request.acceptGap !== undefined) await acceptGaps(ctx, request.acceptGap, request);
  const names = giveUp === undefined ? [request.node] : await giveUpBackups(ctx, giveUp, request);
  const selected = (await Promise.all(names.map((name) => selectNodes(ctx, name)))).flat();

  const nodes = await Array.fromAsync(selected, (each) =>
    catchNodeError(ctx, each.name, pruneNode(ctx, each, request)),
  );
  if (!dryRun || request.node !== undefined) return { dryRun, nodes };

  const retired = await Array.fromAsync(await listUnscheduledNodes(ctx.config, ctx.vault), (node) =>
    catchNodeError(ctx, node, previewRetiredNode(ctx, node)),
  );
  return { dryRun, nodes: [...nodes, ...retired.filter((each) => each !== undefined)] };
}

export async function openPruneContext(base: Context): Promise<PruneContext> {
  const ctx = { ...base, vault: await base.openVault() };
  // Perhaps its disk is not mounted, and retention must not write below the mount point.
  const network = await findVaultNetwork(ctx.vault);
  if (network === undefined)
    throw new UsageError(
      `${ctx.vault.url} has no backups`,
      'Check `vault` in the config, and that its disk is mounted.',
    );
  assertStoreOfNetwork({ name: ctx.vault.url, network }, ctx.config.network);
  return ctx;
}

/** Makes a node's failure its result, so that the other nodes continue. */
export const catchNodeError = <Result>(
  ctx: PruneContext,
  node: string,
  pruning: Promise<Result>,
): Promise<Result | PrunedNode> =>
  pruning.catch((error: unknown) => {
    ctx.signal.throwIfAborted();
    if (!(error instanceof LedgerholdError)) throw error;
    return { node, ...NOTHING, error };
  });

export const createElsewhereError = (node: string): LedgerholdError =>
  new UsageError(
    `${node} is backed up with another config or signing key, so this config does not decide about its backups`,
    'Run this on the machine that backs it up. If it is retired, add it to this config with `enabled: false`.',
  );

export const createRecentBackupError = (node: string): LedgerholdError =>
  new UsageError(
    `${node} has a recent backup from another machine or config, whose schedule may still be on`,
    'Retire it there, and run this command with that config and state folder: see docs/retire-node.md. Or wait until the backup is older than three days and the node’s loss limit.',
  );

/** Leaves records, because retention on AWS and in the second vault must learn of it too. Resolves to the backups' nodes. */
async function giveUpBackups(
  ctx: PruneContext,
  selectors: readonly string[],
  { node, dryRun }: PruneRequest,
): Promise<string[]> {
  if (dryRun === true) throw new UsageError('--give-up cannot be used with --dry-run', 'Leave one of them out.');
  // One wrong name gives up nothing.
  const named = new Map<string, StoredManifest>();
  for (const selector of selectors) {
    const { id, manifest } = await requireSetBySelector(ctx.vault, selector, node);
    const { value } = manifest;
    if (node !== undefined && node !== value.node)
      throw new UsageError(`${id} is no backup of ${node}`, 'Leave out --node.');
    if (listEarlierIdentities(value, (await findNewestManifest(ctx.vault, value.node)) ?? value).length === 0)
      throw new UsageError(
        `${id} has no earlier identity of its node`,
        'Run `ledgerhold plan`, which says why each backup is kept.',
      );
    named.set(id, manifest);
  }
  for (const manifest of named.values()) await giveUpIdentities(ctx, manifest, await readCallerName(ctx));
  return [...new Set([...named.values()].map(({ value }) => value.node))];
}

/** A name must match a whole gap, so that nobody accepts more than they have seen. One wrong name accepts nothing. */
async function acceptGaps(ctx: PruneContext, names: readonly string[], { dryRun }: PruneRequest): Promise<void> {
  if (dryRun === true) throw new UsageError('--accept-gap cannot be used with --dry-run', 'Leave one of them out.');
  const gaps: Gap[] = [];
  for (const node of await listNamesInFolders([ctx.vault], ['sets'])) gaps.push(...(await listGaps(ctx.vault, node)));
  const known = gaps.map(formatGap);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    const remedy = known.length === 0 ? 'Leave out --accept-gap.' : `Name one of these: ${known.join(', ')}.`;
    throw new UsageError(`the manifests of ${ctx.vault.url} have no gap ${unknown}`, remedy);
  }
  const signer = await openSigner(ctx);
  await initOrAssertVaultNetwork(ctx.vault, ctx.config.network);
  for (const gap of gaps.filter((each) => names.includes(formatGap(each)))) {
    await acceptGap({ ...ctx, signer }, gap, ctx.config.network, await readCallerName(ctx));
    logWarning(ctx, `the gap ${formatGap(gap)} is accepted; \`verify\` and the report will always show it`);
  }
}

async function selectNodes(ctx: PruneContext, name: string | undefined): Promise<NodeLog[]> {
  const { config, vault } = ctx;
  const stored = name === undefined || isInConfig(config, name) ? [] : await listExistingNodes({ vaults: [vault] });
  const unconfigured = stored.find((node) => node.name === name);
  if (unconfigured === undefined)
    return selectNamedOrEnabledNodes(config, name).map((node) => ({
      name: node.name,
      kind: isChainNode(node) ? 'chain' : 'sets',
    }));

  const isElsewhere =
    config.aws === undefined && (await createStandingReader(ctx, vault)(unconfigured)) === 'elsewhere';
  if (isElsewhere) throw createElsewhereError(unconfigured.name);
  return [unconfigured];
}

async function pruneNode(ctx: PruneContext, { name, kind }: NodeLog, request: PruneRequest): Promise<PrunedNode> {
  const { dryRun = false } = request;
  const isEnabled = selectNamedOrEnabledNodes(ctx.config, undefined).some((node) => node.name === name);
  if (!isEnabled && kind === 'sets') await settleOwner(ctx, name, dryRun);
  // No manifest will say that this node's schedule has ended.
  if (!isEnabled && !dryRun) await tryRecordSchedules(ctx, [name], { ...ctx, warn: (line) => logWarning(ctx, line) });
  if (kind === 'chain') {
    if (!dryRun) for (const line of await sweepUnfinishedFiles(ctx, ctx.config.vault)) logProgress(ctx, line);
    return { node: name, skipped: 'chain', ...NOTHING };
  }
  const isOnAws = isRetainedOnAws(ctx.config, name);
  if (isOnAws && !dryRun) await endPolicyWaits(ctx, name);
  if (isOnAws && !dryRun && request.damaged !== true) return { node: name, skipped: 'aws', ...NOTHING };

  const pruned = await pruneByPlan(ctx, name, request, isOnAws);
  // This comes last, because a copy can be given up only once its backup has left the first vault.
  const ofCopies = request.damaged === true ? await giveUpDamagedCopies(ctx, name, dryRun) : [];
  return ofCopies.length === 0 ? pruned : { ...pruned, notes: [...(pruned.notes ?? []), ...ofCopies] };
}

/** A person who prunes a node that nobody backs up any more makes it this config's, so that scheduled passes continue. */
async function settleOwner(ctx: PruneContext, node: string, dryRun: boolean): Promise<void> {
  const { config, vault } = ctx;
  const isOnAws = isRetainedOnAws(config, node);
  const owner = await readNodeOwner(ctx, vault, node);
  if (owner === 'config' || owner === (isOnAws ? 'stack' : 'machine')) return;

  if (owner === undefined && (await isBackedUpElsewhere(ctx, vault, node))) {
    // The stack could carry this out only by taking the node from its scheduler.
    if (isOnAws) throw createRecentBackupError(node);
  } else if (!dryRun) await recordRetirement(ctx, vault, node);
}

/** Only the stack's own role can delete on AWS. There a signed record gives up a backup, and that role removes it. */
async function pruneByPlan(
  ctx: PruneContext,
  name: string,
  request: PruneRequest,
  isOnAws: boolean,
): Promise<PrunedNode> {
  const { dryRun = false } = request;
  logProgress(ctx, `${name}: reading its backups`);
  const inspect = request.damaged === true ? (usual: RetentionPlan) => findDamage(ctx, usual, dryRun) : undefined;
  // Retention on AWS reads no backup either.
  const { plan, damaged, apply } = await prepareNodeRetention(ctx, name, {
    trigger: 'person',
    inspect,
    ...(isOnAws && { maxReadBytes: 0 }),
  });
  const isNewlyGivenUp = ({ set }: Decision) => plan.givenUp.includes(set) && inspect !== undefined;
  const staying = plan.sets.filter((each) => isNewlyGivenUp(each) && (each.keep || isOnAws));
  const notes = [...describeHistoryOfPlan(plan), ...staying.map(describeGivenUp)];
  const planned = {
    node: name,
    ...(isOnAws && { skipped: 'aws' as const }),
    ...(notes.length > 0 && { notes }),
    ...summarizePlan(plan),
    ...(damaged.length > 0 && { error: new BackupDamaged(damaged) }),
  };
  if (dryRun) {
    const secondVault = await previewSecondVault(ctx, plan);
    return { ...planned, ...summarizeChanges(name, plan), ...(secondVault && { secondVault }) };
  }

  await acceptLosses(
    ctx,
    staying.map(({ set }) => set),
  );
  if (isOnAws) {
    await tryRecordResults(ctx, 'prune', new Map([[name, toRetentionResults(plan)]]));
    return { ...planned, ...NOTHING };
  }
  await endPolicyWaits(ctx, name, plan.settings);
  const { expired, bytes, snapshots, busy } = await apply(ctx.signal);
  await makeRoomForBackup(ctx, name, ctx.signal);
  return { ...planned, expired, bytes, snapshots, busySnapshots: busy };
}

type Decision = RetentionPlan['sets'][number];

function describeGivenUp({ set, keep, reasons }: Decision): string {
  if (!keep) return `${set.stored.id} is given up, and the next retention on AWS removes it`;
  const needs = reasons.filter(({ code }) => code !== 'damaged').map(describeKeepReason);
  return `${set.stored.id} is damaged, but stays (${needs.join('; ')}). Its loss is accepted, which ends the alarm`;
}

async function acceptLosses(ctx: PruneContext, sets: readonly LiveSet[]): Promise<void> {
  for (const { row } of sets.filter((set) => !set.row.isGivenUp))
    await acceptLoss({ ...ctx, signer: await openSigner(ctx) }, row, 'first', await readCallerName(ctx));
}

/** `mainError`: the one of the nodes' errors that the caller reports as the failure of the whole call. */
export const toPruneJson = ({ dryRun, nodes }: PruneResult, mainError?: unknown): Json<typeof PruneJson> => ({
  dryRun,
  nodes: nodes.map(({ error, ...node }) => ({ ...node, ...(error && { error: describeError(error) }) })),
  ...(mainError !== undefined && { error: describeError(mainError) }),
});
