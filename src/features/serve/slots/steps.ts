import { join } from 'node:path';
import pLimit from 'p-limit';
import { getChainCompanionNode } from '#config/chain/payloads.ts';
import type { EthereumNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { isMachineNode } from '#config/sections/machines.ts';
import { findOpenMaintenance } from '#core/alarms/maintenance.ts';
import { hasReachedFilesPerRunLimit } from '#core/chain/chain.ts';
import { dropFailure } from '#core/errors.ts';
import { formatSetId, Slot } from '#core/names.ts';
import { getIdentitiesState } from '#core/sets/absent-identities.ts';
import type { ExtraCause } from '#core/sets/extra-backup.ts';
import { assertSpaceForNextSet, DiskTooFull } from '#local/disk/free-space.ts';
import { isVaultDiskFullError, withReserveReleaseOnDiskFull } from '#local/disk/reserve.ts';
import { createLeaseHolderId, isHolderProcessCertainlyDead } from '#local/holder.ts';
import { readChainManifestsNewestFirst } from '#vault/chain/newest-history.ts';
import { SETS } from '#vault/logs/manifest-log.ts';
import { recordRefusalAsFailedLease } from '#vault/records/leases.ts';
import { readMaintenanceIfAny } from '#vault/records/maintenance.ts';
import { readBytesAddedByNewestSet, readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { createChainProgressCallbacks } from '../../backup/chain/backup.ts';
import { runChainBackupLocally } from '../../backup/chain/run.ts';
import { readRunWarnings } from '../../backup/chain/run-warnings.ts';
import { runSetBackupLocally, SlotRunning } from '../../backup/run-backup.ts';
import { storeConfigOrWarn } from '../../backup/store-config.ts';
import { makeRoomForBackup } from '../../prune/make-room.ts';
import { applyNodeRetention, sweepUnfinishedFiles } from '../../prune/retention.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import { listNodeLogs, rememberNewestBackups } from '../../shared/inventory/known-backups.ts';
import { prepareStartedNode } from '../../shared/ledgers/successors.ts';
import { logProgress, logWarning } from '../../shared/log.ts';
import { listSigningKeyWarnings } from '../../shared/signing-keys.ts';
import { findConfigStateFolders } from '../../shared/state.ts';
import type { ServeContext } from '../context.ts';
import { continueOpenFill } from '../jobs/fill.ts';
import type { RestoreTests } from '../jobs/restore-tests.ts';
import { createSecondVaultCopyStep } from '../jobs/second-vault.ts';
import { backUpInFreeSlot, hasBackupForDueSlot } from './due-slot.ts';
import type { RunResult, SlotSteps } from './slot-work.ts';
import { countStop } from './stop-limit.ts';

interface StepContext extends ServeContext {
  readonly tests: RestoreTests;
}

/** Creates the steps of a slot's work for this config. */
export async function createSlotSteps(base: ServeContext, tests: RestoreTests): Promise<SlotSteps> {
  const ctx = { ...base, tests };
  const copy = await createSecondVaultCopyStep(ctx);
  const oneAtATime = pLimit(1);
  const oneFillAtATime = pLimit(1);
  const continueFill = (signal: AbortSignal) => oneFillAtATime(() => continueOpenFill(ctx, signal));
  const getNodeIfChain = (name: string) => {
    const node = requireNamedOrOnlyNode(ctx.config, name);
    return isChainNode(node) ? node : undefined;
  };
  const isSealed = async (name: string, slot: string) => {
    const { vault, clock } = ctx;
    const hasSet = (node: string) => hasBackupForDueSlot(readManifestsNewestFirst(vault, node), slot, clock.now());
    const chain = getNodeIfChain(name);
    if (chain === undefined) return hasSet(name);
    if (!(await hasBackupForDueSlot(readChainManifestsNewestFirst(vault, name), slot, clock.now()))) return false;
    const payloads = getChainCompanionNode(chain);
    return payloads === undefined || hasSet(payloads.name);
  };
  return {
    isSealed,
    isInMaintenance: async (name) => {
      const now = ctx.clock.now();
      return (
        findOpenMaintenance(await readMaintenanceIfAny(ctx.vault, ctx.readTrustedKeys, now), name, now) !== undefined
      );
    },
    backup: async (name, due, signal, extra) => {
      if (!(await continueFill(signal))) return { outcome: 'running' };
      const chain = getNodeIfChain(name);
      const backUp = (slot: string) =>
        chain === undefined
          ? runScheduledSetBackup(ctx, name, slot, signal, extra)
          : backUpWholeChain(ctx, chain, slot, signal);
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the outcome is `running`
      const run = await backUpInFreeSlot(due, backUp, () => isSealed(name, due)).catch(dropFailure(SlotRunning));
      if (run === undefined) return { outcome: 'running' };
      if (run.outcome !== 'sealed') return run;
      // The stack stores the config of its machines.
      if (!ctx.config.nodes.some(isMachineNode)) await oneAtATime(() => storeConfigOrWarn(ctx));
      await rememberNewestBackups(ctx, listNodeLogs([requireNamedOrOnlyNode(ctx.config, name)]));
      return run;
    },
    // Files of a chain never expire. Payloads expire like any set.
    retain: async (name, signal) => {
      if (!(await continueFill(signal))) return { done: [], damaged: [] };
      const chain = getNodeIfChain(name);
      const node = chain === undefined ? name : getChainCompanionNode(chain)?.name;
      if (node !== undefined) return applyNodeRetention(ctx, node, signal);
      return { done: await sweepUnfinishedFiles(ctx, ctx.config.vault), damaged: [] };
    },
    ...(copy && { copy }),
  };
}

async function runScheduledSetBackup(
  ctx: StepContext,
  name: string,
  slot: string,
  signal: AbortSignal,
  extra?: ExtraCause,
): Promise<RunResult> {
  const { clock } = ctx;
  await ensureDiskSpaceByRunningRetention(ctx, name, slot, signal);
  await warnOfSigningKeyProblems(ctx, name);
  // Prepared for each run, because a secret may have changed.
  const prepared = await prepareStartedNode(ctx, requireNamedOrOnlyNode(ctx.config, name));
  const onCapture = (component: string, { kind }: { readonly kind: string }) => {
    const message = `${name}: backup of ${component} ${kind}`;
    if (kind !== 'progress') ctx.report({ type: kind === 'failed' ? 'progress' : 'detail', message });
  };
  const request = { slot: Slot.parse(slot), reason: 'schedule', extra } as const;
  const warn = (message: string) => logWarning(ctx, message);
  const key = await ctx.tests.createKeyIfDue(prepared.node);
  const beforeStop = (component: string) =>
    countStop(join(findConfigStateFolders(ctx).current, 'stops'), name, component, slot);
  const running = { clock, env: ctx.childEnv, signal, onCapture, warn, beforeStop, testRecipient: key?.recipient };
  const { outcome, set, manifest } = await runSetBackupLocally(ctx, prepared, request, running);
  if (outcome === 'already-sealed') return { outcome: 'already' };
  if (key !== undefined) ctx.tests.add(name, manifest.value.seq, key);
  const identities = getIdentitiesState(manifest.value);
  const verdict = manifest.value.verdict.status === 'proven' ? 'proven' : 'unknown';
  return { outcome, set, verdict, ...(identities && { identities }) };
}

/** Exports the chain, then captures its payloads. An earlier attempt may have done only the first part. */
async function backUpWholeChain(
  ctx: StepContext,
  node: EthereumNode,
  slot: string,
  signal: AbortSignal,
): Promise<RunResult> {
  const exported = await exportChain(ctx, node, slot, signal);
  const payloads = getChainCompanionNode(node);
  if (payloads === undefined) return exported;
  const captured = await runScheduledSetBackup(ctx, payloads.name, slot, signal);
  if (exported.outcome !== 'sealed' || captured.outcome !== 'sealed') return captured;
  return { ...exported, ...captured, set: `${exported.set} and ${captured.set}` };
}

/** Warns of problems with the signing key. Call it before the run, which records a new key in the vault. */
async function warnOfSigningKeyProblems(ctx: ServeContext, node: string): Promise<void> {
  for (const warning of await listSigningKeyWarnings(ctx)) logWarning(ctx, `${node}: ${warning}`);
}

async function exportChain(
  ctx: StepContext,
  node: EthereumNode,
  slot: string,
  signal: AbortSignal,
): Promise<RunResult> {
  await warnOfSigningKeyProblems(ctx, node.name);
  const progress = createChainProgressCallbacks(ctx, `${node.name}: `);
  const request = { slot: Slot.parse(slot), reason: 'schedule' } as const;
  const { outcome, manifest, vault } = await runChainBackupLocally(ctx, node, request, {
    clock: ctx.clock,
    warn: (message) => logWarning(ctx, message),
    signal,
    ...progress,
  });
  if (outcome === 'already-sealed') return { outcome: 'already' };
  for (const warning of (await readRunWarnings(vault, manifest.value)).warnings)
    logWarning(ctx, `${node.name}: ${warning}`);
  // A chain export always counts as `proven`, because each exported block was agreed on by the nodes and verified.
  const set = formatSetId(node.name, manifest.value.seq);
  const unfinished = hasReachedFilesPerRunLimit(manifest.value);
  const key = unfinished ? undefined : await ctx.tests.createKeyIfDue(node);
  if (key !== undefined) ctx.tests.add(node.name, manifest.value.seq, key);
  return { outcome, set, verdict: 'proven', unfinished };
}

/**
 * If the disk has no room for the next set, retention runs before the run. Rejects with `DiskTooFull`, and writes this error
 * into the slot's lease.
 */
async function ensureDiskSpaceByRunningRetention(
  ctx: ServeContext,
  node: string,
  slot: string,
  signal: AbortSignal,
): Promise<void> {
  const { vault } = ctx;
  const { folder } = ctx.config.vault;
  if (folder === undefined) return;
  const path = ctx.path(folder);
  const lastBytes = await readBytesAddedByNewestSet(vault, node);
  try {
    await assertSpaceForNextSet(path, lastBytes).catch(async (error: unknown) => {
      if (!(error instanceof DiskTooFull)) throw error;
      await applyNodeRetention(ctx, node, signal).catch((cause: unknown) => {
        throw isVaultDiskFullError(cause) ? error : cause;
      });
      await makeRoomForBackup(ctx, node, signal);
      await assertSpaceForNextSet(path, lastBytes);
    });
  } catch (error) {
    if (error instanceof DiskTooFull) await recordDiskFullInLease(ctx, path, { node, slot }, error);
    throw error;
  }
}

/** Records in the slot's lease that the run was refused for lack of space, so that `status` can show it. */
async function recordDiskFullInLease(
  ctx: ServeContext,
  folder: string,
  run: { readonly node: string; readonly slot: string },
  { name, message, remedy }: DiskTooFull,
): Promise<void> {
  const ports = {
    vault: withReserveReleaseOnDiskFull(ctx.vault, folder),
    clock: ctx.clock,
    isHolderGone: isHolderProcessCertainlyDead,
  };
  await recordRefusalAsFailedLease(ports, SETS, createLeaseHolderId(), run, { name, message, remedy }).catch(
    (error: unknown) => {
      if (!isVaultDiskFullError(error)) throw error;
      logProgress(ctx, `${run.node}: the vault has no room to record why the backup for ${run.slot} failed`);
    },
  );
}
