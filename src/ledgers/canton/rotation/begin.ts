import type { SetNode } from '#config/nodes.ts';
import { LedgerholdError } from '#core/errors.ts';
import { formatSetId, type Slot, toInstant } from '#core/names.ts';
import { getSetKeyFingerprints } from '#core/rotation/node-keys.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import { readNodeBackupStatus } from '#features/backup/node-status.ts';
import { createSlotRunningError } from '#features/backup/run-backup.ts';
import { DeploymentOutdated } from '#features/backup/source-addresses.ts';
import { openSigner } from '#features/shared/config.ts';
import type { Context } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { openWritableVault } from '#features/shared/vaults.ts';
import { pause } from '#local/timers.ts';
import { readManifest, requireSetBySelector, type StoredManifest } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { findPreviousSeenKeys, recordSeenKeys } from '#vault/rotation/seen-keys.ts';
import { type RotationCheck, secureRotationSet } from './check-rotation.ts';
import { type CurrentKeys, readCurrentKeys } from './current-keys.ts';
import { findNodeHoldingKey } from './find-key.ts';

export interface BeginRotationRequest {
  /** The new key's fingerprint or its first digits, from `parseFingerprint`. */
  readonly key: string;
  /** Default: the node that has the key. */
  readonly node?: string;
  /** Runs the backup. The caller supplies it, because the caller shows its progress and its result. */
  readonly runBackup: (request: { node: string; slot: Slot; reason: 'pre-revoke' }) => Promise<void>;
}

export interface BegunRotation {
  /** The new key's full fingerprint, or the prefix that the user gave if the node's keys could not be read. */
  readonly key: string;
  readonly check: RotationCheck;
}

/** Backs up a node with its new key, verifies the set in every vault, and says whether the old key may be revoked. */
export async function beginRotation(ctx: Context, request: BeginRotationRequest): Promise<BegunRotation> {
  const { node, key, current } = await findNodeHoldingKey(ctx, request.key, request.node);
  const vault = await ctx.openVault();
  const now = ctx.clock.now();
  const status = await readNodeBackupStatus(vault, node.name, now);
  const [running] = status.running;
  if (running !== undefined) throw createSlotRunningError(running.slot, running.fence);
  // Backups are named by their second, and an earlier one may lack the key. A timer can fire slightly early.
  if (status.last?.value.slot === toSlot(now)) await pause(1.01, ctx.signal);
  const slot = toSlot(ctx.clock.now());
  await recordRdsKeysOrWarn(ctx, node, slot, current);
  await request.runBackup({ node: node.name, slot, reason: 'pre-revoke' }).catch((error: unknown) => {
    if (!(error instanceof DeploymentOutdated)) {
      ctx.report({
        type: 'warning',
        message: `DO NOT REVOKE the old key of ${node.name}: no backup has the new one yet.`,
      });
      throw error;
    }
    // The backup was made despite the outdated deployment, so only print the error; the set is checked afterwards.
    for (const message of [error.message, error.remedy]) ctx.report({ type: 'progress', message });
  });
  const { manifest } = await requireSetBySelector(vault, slot, node.name);
  await warnIfKeyMayNotBeNew(ctx, vault, manifest, key);
  // Reads the keys again: another one may have appeared during the backup.
  return { key, check: await secureRotationSet(ctx, node, manifest, await readCurrentKeys(ctx, node)) };
}

/** Records the keys in RDS before the run takes its snapshots. A failure is only a warning: the set is still useful. */
async function recordRdsKeysOrWarn(ctx: Context, node: SetNode, slot: Slot, { keys, inRds }: CurrentKeys) {
  const seen = Object.fromEntries(
    [...keys].filter(([name]) => inRds.includes(name)).map(([name, each]) => [name, [...each.keys]]),
  );
  if (Object.keys(seen).length === 0) return;
  const { network, vault: location } = ctx.config;
  const at = toInstant(ctx.clock.now());
  try {
    const vault = await openWritableVault(location, ctx);
    const record = { format: 'ledgerhold/keys-seen/1', network, node: node.name, slot, at, keys: seen } as const;
    await recordSeenKeys(vault, await openSigner(ctx), record);
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    const message = `the vault has no record of the keys before the snapshots: ${error.message}. ${error.remedy}`;
    ctx.report({ type: 'warning', message });
  }
}

/** Warns if the key may predate this rotation: the user may have named the key to revoke instead of its successor. */
async function warnIfKeyMayNotBeNew(
  ctx: Context,
  vault: Vault,
  set: StoredManifest,
  fingerprint: string,
): Promise<void> {
  const why = await findReasonKeyMayNotBeNew(ctx, vault, set, fingerprint);
  if (why === undefined) return;
  ctx.report({
    type: 'warning',
    message: `${why}. If it is the key that you want to revoke, do not revoke it yet: generate its successor, and run this again with that key.`,
  });
}

/**
 * Says why a key may not be new. Undefined if the previous set lists its keys, and `fingerprint` is not among them. Sets of
 * snapshots list no keys, so the record of the previous rotation is used for them.
 */
async function findReasonKeyMayNotBeNew(ctx: Context, vault: Vault, { value }: StoredManifest, fingerprint: string) {
  const { node, seq } = value;
  const before = seq === 1 ? undefined : await readManifest(vault, node, seq - 1);
  const held =
    before?.value.components.flatMap(({ component }) => getSetKeyFingerprints(before.value.facts, component) ?? []) ??
    [];
  if (before !== undefined && held.includes(fingerprint))
    return `${fingerprint} is not new: ${formatSetId(node, seq - 1)} of ${before.value.sealedAt} has it too`;
  if (held.length > 0) return undefined;
  const seen = await findPreviousSeenKeys(vault, await resolveTrustedKeys(vault, await ctx.readTrustedKeys()), value);
  if (seen !== undefined && Object.values(seen.keys).flat().includes(fingerprint))
    return `${fingerprint} is not new: ${node} had it at ${seen.at}, when an earlier rotation began`;
  return `it is not known whether ${fingerprint} is new: no backup ${seen === undefined ? 'before this one' : `since ${seen.at}`} says which keys ${node} had`;
}

/** Also accepts a fingerprint as Canton’s console shortens it: `1220bd75452d...`. Throws `UsageError`. */
export function parseFingerprint(text: string): string {
  const fingerprint = text
    .trim()
    .replace(/(?:\.{3}|…)$/, '')
    .toLowerCase();
  if (/^1220[0-9a-f]{8,64}$/.test(fingerprint)) return fingerprint;
  const remedy = 'Give 1220 and at least 8 more digits, as `keys.secret.list()` prints them in the node’s console.';
  throw new UsageError(`"${text}" is not the fingerprint of a Canton key`, remedy);
}
