import { listChainCompanionNodes } from '../../config/chain/payloads.ts';
import { isSetNode } from '../../config/order.ts';
import type { VaultLocation } from '../../config/schema.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { SWEEP_GRACE_HOURS } from '../../core/sets/leftovers.ts';
import type { RetentionPolicy } from '../../core/sets/retention-policy.ts';
import { assertStoreOfNetwork, ForeignVault } from '../../core/storage/foreign-vault.ts';
import { formatBytes } from '../../core/text/format-bytes.ts';
import { formatCount } from '../../core/text/format-count.ts';
import type { Vault } from '../../core/vault.ts';
import { refillReserveFile, withReserveReleaseOnDiskFull } from '../../local/disk/reserve.ts';
import { assertCatchUpFinished } from '../../vault/catch-up/carry-over.ts';
import { assertVaultFilled } from '../../vault/catch-up/fill-log.ts';
import type { NodeFailureHandler } from '../../vault/copies/copy-vault.ts';
import type { Inspections } from '../../vault/files/inspect-files.ts';
import { readVaultFormat } from '../../vault/logs/format.ts';
import { toRetentionFailure, toRetentionResults } from '../../vault/retention/results.ts';
import {
  applyRetention,
  dependsOnRepositoryRead,
  type RetentionPlan,
  type RetentionRequest,
  type RetentionResult,
} from '../../vault/retention/retain.ts';
import { buildRetentionRequest, type RetentionSubject, readRetentionPolicy } from '../backup/retention-request.ts';
import { findRetentionPolicy } from '../backup/snapshot-budget.ts';
import { openSigner } from '../shared/config.ts';
import { tryRecordResults } from '../shared/evidence/evidence.ts';
import { openRepositoryReader, readBudgetLeft } from '../shared/evidence/repository-reads.ts';
import { logWarning } from '../shared/log.ts';
import { openJanitor, openVault } from '../shared/vaults.ts';
import type { PruneContext } from './context.ts';
import { planRetentionWithReads } from './history.ts';
import type { RetentionOutcome } from './outcome.ts';
import { prepareScheduled } from './policy-wait.ts';

/** What retention would remove. Nothing is written before `apply`. */
export interface PreparedRetention {
  readonly plan: RetentionPlan;
  readonly damaged: readonly string[];
  apply(signal: AbortSignal): Promise<RetentionResult>;
}

/** The next backup waits for retention. At 100 MB/s this takes 200 s; larger repositories are left to the read-back. */
const MAX_BYTES_READ_BETWEEN_RUNS = 20e9;

/** Applies retention to a node in the first vault, and to its snapshots. */
export async function applyNodeRetention(
  ctx: PruneContext,
  node: string,
  signal: AbortSignal,
): Promise<RetentionOutcome> {
  try {
    const prepare = (keep: RetentionPolicy, maxReadBytes = MAX_BYTES_READ_BETWEEN_RUNS) =>
      prepareNodeRetention({ ...ctx, signal }, node, { keep, maxReadBytes });
    const { damaged, apply } = await prepareScheduled(
      ctx,
      node,
      'first',
      findRetentionPolicy(ctx.config, node),
      prepare,
    );
    return { done: describeRetention(await apply(signal)), damaged };
  } catch (error) {
    if (!signal.aborted && !(error instanceof ForeignVault))
      await tryRecordResults(ctx, 'prune', new Map([[node, [toRetentionFailure(error)]]]));
    throw error;
  }
}

interface RetentionOptions {
  /** Reads the backups of the usual plan. If given, damaged backups expire too. */
  readonly inspect?: ((plan: RetentionPlan) => Promise<Inspections>) | undefined;
  /** Larger pgBackRest repositories are judged by their recorded reads. Default: no limit. */
  readonly maxReadBytes?: number;
  /** Default: the config's. */
  readonly keep?: RetentionPolicy;
  readonly forgotten?: RetentionRequest['forgotten'];
}

/** `node` may have left the config. pgBackRest verifies its repositories before a full or damaged backup expires. */
export async function prepareNodeRetention(
  ctx: PruneContext,
  node: string,
  { inspect, maxReadBytes = Infinity, keep: given, forgotten }: RetentionOptions = {},
): Promise<PreparedRetention> {
  const { config } = ctx;
  if (config.aws === undefined) await assertVaultFilled(ctx.vault);
  await assertCatchUpFinished(ctx.vault, node);

  const keep = given ?? (await readRetentionPolicy(config, ctx.vault, node));
  const first = { vault: ctx.vault, location: config.vault, maxReadBytes, node, keep, forgotten };
  const prepare = (reads?: FreshReads) => prepareRetention(ctx, first, reads);
  const usual = await prepare();
  const inspected = inspect && { inspected: await inspect(usual.plan) };
  const reader =
    inspected || dependsOnRepositoryRead(usual.plan) ? openRepositoryReader(ctx, config, ctx.vault, node) : undefined;
  const { bytes = 0 } = (await reader?.list()) ?? {};
  if (reader === undefined || bytes > maxReadBytes) return inspected ? prepare(inspected) : usual;
  // While tests fail, nothing expires however often `serve` reads. Without a read-back, only this read frees backups.
  const mayWait = maxReadBytes < Infinity && config.readBack?.perDay !== 0 && usual.plan.sets.every(({ keep }) => keep);
  if (mayWait && bytes > (await readBudgetLeft(ctx, config, node))) return usual;
  const { results, failure } = await reader.read();
  if (failure !== undefined) logWarning(ctx, `${node}: not read: ${failure.message}. ${failure.remedy}`);
  return prepare({ ...inspected, repositoryResults: [...results, { kind: 'bytes-read-back', bytes }] });
}

export interface SecondVaultScope {
  /** Default: all of the config. */
  readonly nodes?: readonly string[] | undefined;
  readonly skipped?: readonly string[];
  readonly isFull?: boolean;
  /** Receives a node's error, so that the other nodes continue. */
  readonly onNodeFailure?: NodeFailureHandler;
}

/**
 * Removes from the second vault what has expired in the first and no rule keeps there, and unfinished files. A full
 * one without a rule of its own does not wait for new backups to replace old ones. Resolves to lines for the log.
 */
export async function expireBackupsInSecondVault(
  ctx: PruneContext,
  second: Vault,
  location: VaultLocation,
  signal: AbortSignal,
  { nodes, skipped = [], isFull = false, onNodeFailure }: SecondVaultScope,
): Promise<string[]> {
  const { config } = ctx;
  // Without a retention of its own, this machine should not have permission to delete from a second bucket.
  if (location.folder === undefined && config.secondVault?.retention === undefined) return [];
  const lines = await sweepUnfinishedFiles(ctx, location);
  for (const { name } of [...config.nodes.filter(isSetNode), ...listChainCompanionNodes(config)]) {
    if (nodes?.includes(name) === false || skipped.includes(name)) continue;

    const usual = findRetentionPolicy(config, name);
    // New backups replace recent ones soon, but never those of past months and years.
    const least = { keepLast: 1, monthly: usual.monthly, yearly: usual.yearly, history: usual.history };
    const keep = config.secondVault?.retention ?? (isFull ? least : usual);
    const prepare = (each: RetentionPolicy, maxReadBytes = MAX_BYTES_READ_BETWEEN_RUNS) =>
      prepareRetention(ctx, { vault: second, firstVault: ctx.vault, location, maxReadBytes, node: name, keep: each });

    try {
      const { plan, apply } = await prepareScheduled(ctx, name, 'second', keep, prepare);
      if (plan.coldRecord !== undefined)
        logWarning(
          ctx,
          `${name}: no copy expires in the second vault while ${plan.coldRecord} is in cold storage (docs/cold-storage.md)`,
        );

      lines.push(...describeRetention(await apply(signal)));
    } catch (error) {
      if (onNodeFailure === undefined || signal.aborted || !(error instanceof LedgerholdError)) throw error;
      onNodeFailure(name, error);
    }
  }
  return lines;
}

/** Removes what interrupted writes have left in a vault. Resolves to lines for the log. */
export async function sweepUnfinishedFiles(ctx: PruneContext, location: VaultLocation): Promise<string[]> {
  // Writers of chains need no permission to delete in a bucket. Its lifecycle rule ends unfinished uploads.
  if (location.folder === undefined) return [];
  const vault = await openVault(location, ctx);
  assertStoreOfNetwork({ name: vault.url, network: (await readVaultFormat(vault))?.network }, ctx.config.network);
  const janitor = await openJanitor(location, ctx);
  const swept = await janitor.sweepUnfinished(new Date(ctx.clock.now().getTime() - SWEEP_GRACE_HOURS * 3_600_000));
  return swept === 0 ? [] : [`${formatCount(swept, 'unfinished file')} removed`];
}

type FreshReads = Pick<RetentionRequest, 'inspected' | 'repositoryResults'>;

interface RetentionTarget extends RetentionSubject {
  readonly location: VaultLocation;
  /** For the backups that the ledger's history relies on. */
  readonly maxReadBytes: number;
}

export async function prepareRetention(
  ctx: PruneContext,
  { location, maxReadBytes, ...subject }: RetentionTarget,
  reads: FreshReads = {},
): Promise<PreparedRetention> {
  const { clock } = ctx;
  const { vault, firstVault, node } = subject;
  const signer = await openSigner(ctx);
  const { request, janitors } = await buildRetentionRequest(ctx, subject, signer);
  const { plan, fileResults } = await planRetentionWithReads(ctx, maxReadBytes, { ...request, ...reads });
  const janitor = await openJanitor(location, ctx);
  const folder = location.folder === undefined ? undefined : ctx.path(location.folder);
  const writing = folder === undefined ? vault : withReserveReleaseOnDiskFull(vault, folder);
  const ports = {
    vault: writing,
    janitor,
    signer,
    clock,
    ...janitors,
    // Ends the copy's reads and damage, which is all that an earlier release knows of a removal.
    beforeExpiry:
      firstVault &&
      ((seq: number) => tryRecordResults(ctx, 'serve', new Map([[node, [{ kind: 'deleted', vault: 'second', seq }]]]))),
  };
  return {
    plan,
    apply: async (signal) => {
      if (fileResults.length > 0) await tryRecordResults(ctx, 'prune', new Map([[node, fileResults]]));
      const result = await applyRetention(plan, ports, signal);
      const learned = [...(reads.repositoryResults ?? []), ...toRetentionResults(plan)];
      if (firstVault === undefined) await tryRecordResults(ctx, 'prune', new Map([[node, learned]]));
      if (folder !== undefined) await refillReserveFile(folder);
      return result;
    },
    damaged: plan.damaged.map(({ set, key }) => `${set.stored.id}: ${key} is missing or changed`),
  };
}

const describeRetention = ({ expired, bytes, swept, snapshots, busy }: RetentionResult): string[] => [
  ...(expired.length === 0 ? [] : [`${expired.join(', ')} expired`]),
  ...(bytes === 0 ? [] : [`${formatBytes(bytes)} of expired backups freed`]),
  ...(snapshots.length === 0 ? [] : [`snapshots deleted: ${snapshots.join(', ')}`]),
  ...(busy.length === 0 ? [] : [`snapshots that are still in use, and kept for now: ${busy.join(', ')}`]),
  ...(swept === 0 ? [] : [`${formatCount(swept, 'object')} of failed runs removed`]),
];
