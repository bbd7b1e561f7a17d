import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { defineError } from '#core/errors.ts';
import type { Slot } from '#core/names.ts';
import type { ExtraCause } from '#core/sets/extra-backup.ts';
import type { Reason } from '#core/sets/manifest.ts';
import type { PendingSnapshot } from '#core/sets/volumes.ts';
import type { Vault } from '#core/vault.ts';
import { withOutageWaits } from '#io/async/outages.ts';
import { refillReserveFile, withReserveReleaseOnDiskFull } from '#local/disk/reserve.ts';
import { createLeaseHolderId, isHolderProcessCertainlyDead } from '#local/holder.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { getProtocol } from '#protocols/registry.ts';
import { SETS } from '#vault/logs/manifest-log.ts';
import { readManifest, type StoredManifest } from '#vault/logs/manifests.ts';
import { type LoadedConfig, openEncryption } from '../shared/config.ts';
import type { BaseContext } from '../shared/context.ts';
import { Interrupted } from '../shared/errors/interrupted.ts';
import { buildBackupRunInput, type PreparedNode } from '../shared/nodes.ts';
import { openVaultSigner } from '../shared/signing-keys.ts';
import { PACKAGE_ROOT } from '../shared/system/package-root.ts';
import { openWritableVault } from '../shared/vaults.ts';
import { type CaptureEvent, createLocalCaptures } from './capture/captures.ts';
import type { CapturePorts } from './capture/database-capture.ts';
import { LeftStopped } from './capture/halts.ts';
import { findErrorIfNodeHalted, restartStoppedNodesOrWarn } from './halted-nodes.ts';
import { loadBackupHooks } from './ledger.ts';
import { createComponentCaptureFactory } from './node-captures.ts';
import { findReplacedNodeAddressWarning } from './old-node.ts';
import { createBackupRuntime } from './runtime/backup.ts';
import { assertNoRecoveryInSecondVault } from './second-vault.ts';
import { assertNoSlotCaseConflict } from './slot-case.ts';
import { removeFailedRunSnapshots } from './volumes/snapshots.ts';

export interface BackupRequest {
  readonly slot: Slot;
  readonly reason: Reason;
  readonly extra?: ExtraCause | undefined;
  readonly usesPrimary?: true | undefined;
}

export interface BackupDeps extends Pick<CapturePorts, 'clock' | 'env' | 'dumper' | 'beforeStop'> {
  readonly signal: AbortSignal;
  readonly onCapture: (component: string, event: CaptureEvent) => void;
  /** Receives warnings, such as about nodes that a killed run left stopped, or a node that a restore has replaced. */
  readonly warn?: (line: string) => void;
  /** One more age recipient, for a restore test. Receipts do not name it. */
  readonly testRecipient?: string | undefined;
  /** Looks up a protocol; default: in the registry. The demo overrides it to capture in the wrong order. */
  readonly lookupProtocol?: (name: string) => Protocol;
}

export interface BackupResult {
  /** `already-sealed`: an earlier run has sealed this slot; nothing was done. */
  readonly outcome: 'sealed' | 'already-sealed';
  readonly set: string;
  readonly manifest: StoredManifest;
  readonly vault: Vault;
}

/** Another run holds the lease of this slot. */
export const SlotRunning = defineError('SlotRunning', 'external');
export type SlotRunning = InstanceType<typeof SlotRunning>;

/** A built file of the package is missing. */
export const NotBuilt = defineError('NotBuilt', 'usage');

/** Runs the backup workflow once in this process. Rejects with the error that ended it; no set is then added. */
export const runSetBackupLocally: typeof runSetWorkflow = (ctx, prepared, request, deps) =>
  withOutageWaits({ signal: deps.signal, warn: (line) => deps.warn?.(line) }, () =>
    runSetWorkflow(ctx, prepared, request, deps),
  );

async function runSetWorkflow(
  ctx: LoadedConfig & Pick<BaseContext, 'ledgers'>,
  prepared: PreparedNode,
  request: BackupRequest,
  { clock, env, signal, onCapture, dumper, testRecipient, beforeStop, warn = () => {}, ...overrides }: BackupDeps,
): Promise<BackupResult> {
  await restartStoppedNodesOrWarn(ctx, clock, warn);
  const { slot, reason, extra, usesPrimary } = request;
  const run = {
    ...buildBackupRunInput(ctx, prepared, slot, reason),
    ...(extra && { extra }),
    ...(usesPrimary && { usesPrimary }),
  };
  const { folder: vaultFolder } = ctx.config.vault;
  const vault = await openWritableVault(ctx.config.vault, ctx);
  await assertNoSlotCaseConflict(vault, run.node, request.slot);
  await assertNoRecoveryInSecondVault(ctx, { vault, signal, warn }, SETS, run.node);
  const oldNode = await findReplacedNodeAddressWarning(vault, prepared.node);
  if (oldNode !== undefined) warn(`${oldNode.text}. ${oldNode.remedy}`);
  const signer = await openVaultSigner(ctx, vault);
  const encryption = await openEncryption(ctx, testRecipient);
  const ledger = await loadBackupHooks(ctx.ledgers, prepared.node.protocol);
  const taken: PendingSnapshot[] = [];
  const since = clock.now();
  const ports = { vault, encryption, clock, env, reusesChunks: testRecipient === undefined, ...(dumper && { dumper }) };
  const captures = createComponentCaptureFactory(ctx, prepared, { ...ports, ledger, beforeStop }, (snapshot) =>
    taken.push(snapshot),
  );
  const workflow = createBackupRuntime(await readWorkflowDefinition('backup'), {
    vault,
    ...(vaultFolder !== undefined && { reservedVault: withReserveReleaseOnDiskFull(vault, ctx.path(vaultFolder)) }),
    clock,
    signer,
    isHolderGone: isHolderProcessCertainlyDead,
    lookupProtocol: getProtocol,
    ...overrides,
    captures: createLocalCaptures(captures, onCapture),
  });
  const done = workflow.backup(run, { executionId: createLeaseHolderId(), signal }).catch(async (error: unknown) => {
    const { reason } = signal;
    const halt = reason instanceof Interrupted ? await findErrorIfNodeHalted(ctx, run.node) : undefined;
    if (halt instanceof LeftStopped) reason.remedy = `${halt.message}. ${halt.remedy}`;
    for (const line of await removeFailedRunSnapshots(taken, { vault, node: run.node, since })) warn(line);
    throw error;
  });
  const result = await readSealedSetResult(vault, run.node, request.slot, await done);
  if (vaultFolder !== undefined) await refillReserveFile(ctx.path(vaultFolder));
  return result;
}

/** The fields of the backup workflow's output that identify the set. */
export const BackupWorkflowOutput = z.object({
  claimSlot: z.object({
    outcome: z.enum(['taken', 'sealed', 'running', 'postponed']),
    fence: z.int(),
    set: z.string(),
  }),
  sealManifest: z.object({ set: z.string() }).optional(),
});

/** Reads the manifest of the set that a finished workflow names. Rejects with `SlotRunning`. */
export async function readSealedSetResult(
  vault: Vault,
  node: string,
  slot: Slot,
  { claimSlot, sealManifest }: z.infer<typeof BackupWorkflowOutput>,
): Promise<BackupResult> {
  if (claimSlot.outcome === 'running') throw createSlotRunningError(slot, claimSlot.fence);
  const set = sealManifest?.set ?? claimSlot.set;
  const manifest = await readManifest(vault, node, Number(set.split('/')[1]));
  if (manifest === undefined) throw new Error(`the backup ${set} finished, but its manifest is missing`);
  return { outcome: sealManifest === undefined ? 'already-sealed' : 'sealed', set, manifest, vault };
}

/** Reads a workflow's definition, which the build writes. Rejects with `NotBuilt`. */
export async function readWorkflowDefinition(name: 'backup' | 'chain'): Promise<unknown> {
  const file = join(PACKAGE_ROOT, 'dist', 'workflows', `${name}.asl.json`);
  const text = await readFile(file, 'utf8').catch((cause: unknown) => {
    const remedy = 'Run `npm run build`; in an installed package, install it again.';
    throw new NotBuilt(`the workflow ${file} cannot be read`, remedy, { cause });
  });
  return JSON.parse(text);
}

export const createSlotRunningError = (slot: Slot, fence: number): SlotRunning =>
  new SlotRunning(
    `another run is taking the backup for ${slot} (attempt ${fence})`,
    'Wait for it: `ledgerhold status` shows it. If its process is gone, you can run the backup again within 15 minutes.',
  );
