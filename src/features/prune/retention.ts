import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import { isSetNode } from '#config/order.ts';
import type { VaultLocation } from '#config/schema.ts';
import { pickLongTermPolicy } from '#core/decision/settings.ts';
import { LedgerholdError } from '#core/errors.ts';
import type { Result } from '#core/evidence/record.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { assertStoreOfNetwork, ForeignVault } from '#core/storage/foreign-vault.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { Vault } from '#core/vault.ts';
import { refillReserveFile } from '#local/disk/reserve.ts';
import { assertCatchUpFinished } from '#vault/catch-up/carry-over.ts';
import { assertVaultFilled } from '#vault/catch-up/fill-log.ts';
import type { NodeFailureHandler } from '#vault/copies/copy-vault.ts';
import type { Inspections } from '#vault/files/inspect-files.ts';
import { removeUnfinishedWrites } from '#vault/files/remove.ts';
import { readVaultFormat } from '#vault/logs/format.ts';
import { getSettings } from '#vault/retention/gather.ts';
import { type NodePassOptions, type NodePassPorts, prepareNodePass } from '#vault/retention/node-pass.ts';
import { toRetentionFailure } from '#vault/retention/results.ts';
import type { RetentionPlan, RetentionRequest, RetentionResult } from '#vault/retention/retain.ts';
import { buildRetentionRequest, type RetentionSubject, readRetentionPolicy } from '../backup/retention-request.ts';
import { openSigner } from '../shared/config.ts';
import { tryRecordResults } from '../shared/evidence/evidence.ts';
import { logProgress, logWarning } from '../shared/log.ts';
import { hasConfigChanged } from '../shared/schedules/config-changes.ts';
import { openJanitor, openVault } from '../shared/vaults.ts';
import type { PruneContext } from './context.ts';
import { withReserve } from './context.ts';
import type { RetentionOutcome } from './outcome.ts';
import { planAfterReads } from './reads.ts';
import { findSecondVaultPolicy, mayDeleteCopies, recordSecondVaultWithoutPolicy } from './second-vault.ts';

/** What retention would remove. Nothing is written before `apply`. */
export interface PreparedRetention {
  readonly plan: RetentionPlan;
  readonly damaged: readonly string[];
  apply(signal: AbortSignal): Promise<RetentionResult>;
}

/** The next backup waits for retention. At 100 MB/s this takes 200 s; larger repositories are left to the read-back. */
const MAX_BYTES_READ_BETWEEN_RUNS = 20e9;

/** Applies scheduled retention to a node in the first vault, and to its snapshots. */
export async function applyNodeRetention(
  ctx: PruneContext,
  node: string,
  signal: AbortSignal,
  maxAwaitingCopy?: number,
): Promise<RetentionOutcome> {
  try {
    const { damaged, apply } = await prepareNodeRetention({ ...ctx, signal }, node, {
      trigger: 'schedule',
      maxReadBytes: MAX_BYTES_READ_BETWEEN_RUNS,
      maxAwaitingCopy,
    });
    return { done: describeRetention(await apply(signal)), damaged };
  } catch (error) {
    if (!signal.aborted && !(error instanceof ForeignVault))
      await tryRecordResults(ctx, 'prune', new Map([[node, [toRetentionFailure(error)]]]));
    throw error;
  }
}

interface RetentionOptions extends Pick<RetentionRequest, 'forgotten' | 'maxAwaitingCopy'> {
  readonly trigger: NodePassOptions['trigger'];
  /** Reads the backups of the usual plan. If given, damaged backups expire too. */
  readonly inspect?: ((plan: RetentionPlan) => Promise<Inspections>) | undefined;
  /** Larger pgBackRest repositories are judged by their recorded reads. Default: no limit. */
  readonly maxReadBytes?: number;
}

/** `node` may have left the config. */
export async function prepareNodeRetention(
  ctx: PruneContext,
  node: string,
  { maxReadBytes = Infinity, ...options }: RetentionOptions,
): Promise<PreparedRetention> {
  const { config, vault } = ctx;
  if (config.aws === undefined) await assertVaultFilled(vault);
  await assertCatchUpFinished(vault, node);

  const keep = await readRetentionPolicy(config, vault, node);
  return prepareRetention(ctx, { ...options, vault, location: config.vault, maxReadBytes, node, keep });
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
  const lines = await sweepUnfinishedFiles(ctx, location);
  for (const { name } of [...config.nodes.filter(isSetNode), ...listChainCompanionNodes(config)]) {
    if (nodes?.includes(name) === false || skipped.includes(name)) continue;

    const usual = findSecondVaultPolicy(config, location, name);
    const isThinned = isFull && config.secondVault?.retention === undefined;
    // New backups replace recent ones soon, but never those of past months and years.
    const keep = isThinned ? pickLongTermPolicy(usual) : usual;

    try {
      if (!mayDeleteCopies(config, location)) {
        await recordSecondVaultWithoutPolicy(ctx, second, name);
        continue;
      }

      const { plan, apply } = await prepareRetention(ctx, {
        trigger: 'schedule',
        vault: second,
        firstVault: ctx.vault,
        location,
        maxReadBytes: MAX_BYTES_READ_BETWEEN_RUNS,
        node: name,
        keep,
        recordedPolicy: usual,
      });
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
  const swept = await removeUnfinishedWrites(janitor, ctx.clock.now());
  return swept === 0 ? [] : [`${formatCount(swept, 'unfinished file')} removed`];
}

interface RetentionTarget extends RetentionSubject, Pick<RetentionOptions, 'trigger' | 'inspect'> {
  readonly location: VaultLocation;
  /** For the backups that the ledger's history relies on, and for pgBackRest's repositories. */
  readonly maxReadBytes: number;
  /** The config's policy, if `keep` has fewer short rules because the disk is full. */
  readonly recordedPolicy?: RetentionPolicy;
}

export async function prepareRetention(ctx: PruneContext, target: RetentionTarget): Promise<PreparedRetention> {
  const { trigger, location, maxReadBytes, inspect, recordedPolicy = target.keep, ...subject } = target;
  const { vault, firstVault, node } = subject;
  const signer = await openSigner(ctx);
  const { request, janitors } = await buildRetentionRequest(ctx, subject, signer);
  const isScheduled = trigger === 'schedule';

  const ports: NodePassPorts = {
    vault: withReserve(ctx, vault, location),
    firstVault: firstVault && withReserve(ctx, firstVault, ctx.config.vault),
    janitor: await openJanitor(location, ctx),
    signer,
    clock: ctx.clock,
    ...janitors,
    ...(isScheduled && { isPlanOutdated: () => isConfigOutdated(ctx, node) }),
    plan: (each) => planAfterReads(ctx, each, { maxReadBytes, inspect, janitors }),
    record: (results) => recordEvidence(ctx, node, results),
    onUnrecorded: ({ message, remedy }) =>
      logWarning(ctx, `${node}: the policy was not recorded: ${message}. ${remedy}`),
  };
  const settings = getSettings({ ...request, keep: recordedPolicy });

  const waits = isScheduled ? (ctx.follower?.listReplaced(node, settings.role) ?? []) : [];
  const isThinned = recordedPolicy !== target.keep;
  const replaced = waits.map((wait) =>
    isThinned ? { ...wait.settings, policy: pickLongTermPolicy(wait.settings.policy) } : wait.settings,
  );
  const { plan, apply } = await prepareNodePass({ ...request, replaced }, ports, { trigger, settings });

  return {
    plan,
    apply: async (signal) => {
      for (const [index, { change, kept }] of plan.replaced.entries())
        if (kept.length > 0) waits[index]?.announce(change, kept.length);

      const result = await apply(signal);
      if (location.folder !== undefined) await refillReserveFile(ctx.path(location.folder));
      return result;
    },
    damaged: plan.damaged.map(({ set, key }) => `${set.stored.id}: ${key} is missing or changed`),
  };
}

/** All scheduled retention passes here, in either vault. */
async function isConfigOutdated(ctx: PruneContext, node: string): Promise<boolean> {
  const hasChanged = await hasConfigChanged(ctx);
  if (hasChanged) logProgress(ctx, `${node}: nothing expires until the edited config is taken up`);
  return hasChanged;
}

async function recordEvidence(ctx: PruneContext, node: string, results: readonly Result[]): Promise<void> {
  if (results.length > 0) await tryRecordResults(ctx, 'prune', new Map([[node, results]]));
}

const describeRetention = ({ expired, bytes, swept, snapshots, busy }: RetentionResult): string[] => [
  ...(expired.length === 0 ? [] : [`${expired.join(', ')} expired`]),
  ...(bytes === 0 ? [] : [`${formatBytes(bytes)} of expired backups freed`]),
  ...(snapshots.length === 0 ? [] : [`snapshots deleted: ${snapshots.join(', ')}`]),
  ...(busy.length === 0 ? [] : [`snapshots that are still in use, and kept for now: ${busy.join(', ')}`]),
  ...(swept === 0 ? [] : [`${formatCount(swept, 'object')} of failed runs removed`]),
];
