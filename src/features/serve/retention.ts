import pLimit from 'p-limit';
import { isSetNode } from '../../config/order.ts';
import { listChainCompanionNodes } from '../../config/payloads.ts';
import type { VaultLocation } from '../../config/schema.ts';
import { formatBytes } from '../../core/format-bytes.ts';
import { formatCount } from '../../core/format-count.ts';
import type { VolumeJanitor } from '../../core/sets/volumes.ts';
import type { SnapshotJanitor } from '../../core/snapshots/janitor.ts';
import type { Vault } from '../../core/vault.ts';
import { refillReserveFile, withReserveReleaseOnDiskFull } from '../../local/reserve.ts';
import { copyMissingVaultObjects } from '../../vault/copies/copy-vault.ts';
import { applyRetention, type KeepCounts, planRetention, type RetentionResult } from '../../vault/sets/retain.ts';
import { getNodeRetention } from '../backup/snapshot-budget.ts';
import { openSigner, requireNamedOrOnlyNode } from '../shared/config.ts';
import { getMaxRestorableAgeHours, openRdsJanitor, openVolumeJanitor } from '../shared/node-snapshots.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openJanitor, openVault, openWritableVault } from '../shared/vaults.ts';
import { type ServeContext } from './context.ts';
import type { RetentionSummary, SlotSteps } from './slot-work.ts';

/** Applies retention to a node in the first vault, and to its snapshots. */
export async function applyNodeRetention(
  ctx: ServeContext,
  node: string,
  signal: AbortSignal,
): Promise<RetentionSummary> {
  const { config } = ctx;
  const named = requireNamedOrOnlyNode(config, node);
  const keep = isSetNode(named) ? getNodeRetention(config, named) : {};
  const first = {
    vault: ctx.vault,
    location: config.vault,
    rds: await openRdsJanitor(config, node),
    volumes: await openVolumeJanitor(ctx, config, node),
  };
  const { damaged, ...result } = await planAndApplyRetention(ctx, first, node, keep, signal);
  return { done: describeRetention(result), damaged };
}

/** Creates the step that copies to the second vault. Undefined if the config has none. */
export async function createSecondVaultCopyStep(ctx: ServeContext): Promise<SlotSteps['copy']> {
  const { vault } = ctx;
  const { secondVault } = ctx.config;
  if (secondVault === undefined) return undefined;
  const second = await openVault(secondVault, ctx.path);
  if (second.url === vault.url) {
    throw new UsageError(`vault and secondVault are both ${vault.url}`, 'Use another place for secondVault.');
  }
  // All nodes share the vaults, so one copy at a time is enough.
  const serially = pLimit(1);
  return (signal) => serially(() => copyToSecondVaultAndExpireSets(ctx, secondVault, signal));
}

async function copyToSecondVaultAndExpireSets(
  ctx: ServeContext,
  location: VaultLocation,
  signal: AbortSignal,
): Promise<string[]> {
  const second = await openWritableVault(location, ctx.path);
  const { objects, bytes } = await copyMissingVaultObjects(ctx.vault, second, { signal });
  const lines = objects === 0 ? [] : [`${formatCount(objects, 'object')} copied, ${formatBytes(bytes)}`];
  // This machine should not have permission to delete from a second bucket. A lifecycle rule does that.
  if (location.folder === undefined) return lines;
  const { config } = ctx;
  for (const { name } of [...config.nodes.filter(isSetNode), ...listChainCompanionNodes(config)]) {
    // Without retention rules nothing new expires, so this removes only what has expired in the first vault.
    lines.push(...describeRetention(await planAndApplyRetention(ctx, { vault: second, location }, name, {}, signal)));
  }
  return lines;
}

interface RetentionTarget {
  readonly vault: Vault;
  readonly location: VaultLocation;
  /** Present only for the first vault, whose sets decide which snapshots are kept. */
  readonly rds?: SnapshotJanitor | undefined;
  readonly volumes?: VolumeJanitor | undefined;
}

async function planAndApplyRetention(
  ctx: ServeContext,
  { vault, location, rds, volumes }: RetentionTarget,
  node: string,
  keep: KeepCounts,
  signal: AbortSignal,
): Promise<RetentionResult & { readonly damaged: string[] }> {
  const { clock } = ctx;
  const signer = await openSigner(ctx);
  const publicKeys = await readConfigPublicKeys(ctx, signer);
  const { timeZone } = ctx.config;
  const plan = await planRetention({
    vault,
    node,
    keep,
    timeZone,
    publicKeys,
    now: clock.now(),
    maxGapHours: getMaxRestorableAgeHours,
    ...(rds && { snapshots: await rds.list(node) }),
    ...(volumes && { volumes: await volumes.list(node) }),
  });
  const janitor = await openJanitor(location, ctx.path);
  const folder = location.folder === undefined ? undefined : ctx.path(location.folder);
  const writing = folder === undefined ? vault : withReserveReleaseOnDiskFull(vault, folder);
  const ports = {
    vault: writing,
    janitor,
    signer,
    clock,
    ...(rds && { snapshots: rds }),
    ...(volumes && { volumes }),
  };
  const result = await applyRetention(plan, ports, signal);
  if (folder !== undefined) await refillReserveFile(folder);
  return {
    ...result,
    damaged: plan.damaged.map(({ set, key }) => `${set.stored.id}: ${key} is missing or incomplete`),
  };
}

const describeRetention = ({ expired, bytes, swept, snapshots, busy }: RetentionResult): string[] => [
  ...(expired.length === 0 ? [] : [`${expired.join(', ')} expired`]),
  ...(bytes === 0 ? [] : [`${formatBytes(bytes)} of expired sets freed`]),
  ...(snapshots.length === 0 ? [] : [`snapshots deleted: ${snapshots.join(', ')}`]),
  ...(busy.length === 0 ? [] : [`snapshots that are still in use, and kept for now: ${busy.join(', ')}`]),
  ...(swept === 0 ? [] : [`${formatCount(swept, 'object')} of failed runs removed`]),
];
