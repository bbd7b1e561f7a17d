import { stat } from 'node:fs/promises';
import { type ErrorKind, LedgerholdError } from '#core/errors.ts';
import { getKindOfId, listData } from '#core/kinds/kinds.ts';
import type { RdsLocation } from '#core/restore/other-region.ts';
import type { Vault } from '#core/vault.ts';
import { getProtocol } from '#protocols/registry.ts';
import { recordCopyDrill, recordOlderCopyTest } from '#vault/copies/copy-drills.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import { recordDrill } from '#vault/sets/drills.ts';
import { isOlderBackup, recordOlderTest } from '#vault/sets/older-tests.ts';
import { withSetProtectedFromRetention } from '../../backup/hold-set.ts';
import { openSigner } from '../../shared/config.ts';
import type { BaseContext, VaultContext } from '../../shared/context.ts';
import { openDecryption } from '../../shared/decryption.ts';
import { openOwnTests } from '../../shared/evidence/own-tests.ts';
import { withRecording } from '../../shared/evidence/recording.ts';
import { refuseOptions, UsageError, warnOfIgnoredOptions } from '../../shared/usage-error.ts';
import { findValidConfig } from '../../shared/vaults.ts';
import type { CommonTestOptions, DrillRequest } from '../contracts/drill-request.ts';
import type { DrillOptions } from '../contracts/set-test.ts';
import { getRestoreKind } from '../kinds/kinds.ts';
import { findOwnBackup } from '../ledgers/own-restore.ts';
import { estimateRestoredBytes, withDrillFolder } from '../shared/drill-folder.ts';
import type { DrillResult } from '../shared/drill-steps.ts';
import { applyDefaultNode, assertSetBelongsToNode } from '../survey/choose-set.ts';
import { drillOnAwsIfConfigured } from './drill-on-aws.ts';
import { drillSet } from './drill-set.ts';
import type { RecoveryGap } from './recovery-gaps.ts';
import { findCopiedBackup, findOwnSecondAccount, readRecoveryConfig, reportRecoveryGaps } from './second-account.ts';
import { startDrillServer } from './servers.ts';
import { resolveStartOptions } from './start-options.ts';

export interface DrillReport {
  readonly result: DrillResult;
  /** Set if the node had a newer backup. Such a test neither raises nor ends DRILL_FAILED and DRILL_OVERDUE. */
  readonly isOlder?: true;
  /** The vault key of the record. Null if there is none. */
  readonly record: string | null;
  /** Why there is no record. `kind` is present if writing it failed. */
  readonly unrecorded?: { readonly reason: string; readonly kind?: ErrorKind };
  /** The ARN of the workflow's execution, if the drill ran on AWS. */
  readonly execution?: string;
  /** In the second account: what a real recovery there would lack. */
  readonly gaps?: readonly RecoveryGap[];
}

/** Restores a set or a chain in isolation, checks and times it, and writes a signed record of the result. */
export const runDrill = (base: VaultContext, request: DrillRequest): Promise<DrillReport> =>
  withRecording(base, 'restore test', async (ctx, recording) => {
    const report = await runRecordedDrill(ctx, request);
    const { node, steps } = report.result;
    const failed = steps.find(({ outcome }) => outcome === 'failed')?.data;
    if (report.record !== null && failed !== undefined)
      await getRestoreKind(getKindOfId(failed)).readBack?.(recording, node);
    return report;
  });

async function runRecordedDrill(ctx: VaultContext, request: DrillRequest): Promise<DrillReport> {
  const { set, start, healthy, stay, jobs, identity, client, binary, genesis, fromBlock0 } = request;
  assertSetBelongsToNode(request.node, set);
  const localOptions = { start, healthy, stay, jobs, dir: request.dir, identity, client, binary, genesis, fromBlock0 };
  const second = await findOwnSecondAccount(ctx);
  const deployed = second ? undefined : await drillOnAwsIfConfigured(ctx, request, localOptions);
  if (deployed !== undefined) return deployed;
  const dir = request.dir === undefined ? undefined : await resolveDrillFolder(ctx, request.dir);
  const vault = await ctx.openVault();
  const { node } = await applyDefaultNode(ctx, request);
  const decrypt = request.decrypt ?? (await openDecryption(ctx, request.identity));
  const options = {
    vault,
    ...(decrypt && { decrypt }),
    local: findValidConfig(ctx),
    isFresh: request.isFresh,
    publicKeys: await ctx.readTrustedKeys(),
    signal: ctx.signal,
    clock: ctx.clock,
    environment: ctx.childEnv,
    ledgers: ctx.ledgers,
    elapsed: () => performance.now(),
    ...(request.onStep && { onStep: request.onStep }),
  };
  const resolved = { ...request, ...(node !== undefined && { node }), ...(dir !== undefined && { dir }) };
  const own = await findOwnBackup(ctx, vault, resolved);
  const isOlder = own === undefined && (await namesOlderBackup(vault, resolved));
  const result = await (own?.test(ctx, resolved, options) ?? runSetDrill(ctx, resolved, options, second));
  const stored = await tryWriteDrillRecord(ctx, result, { isSecondAccount: second !== undefined, isOlder });
  return {
    result,
    ...stored,
    ...(isOlder && { isOlder }),
    ...(second && { gaps: await reportRecoveryGaps(ctx, result.node) }),
  };
}

/** A scheduled test names its backup too, and still counts if the next one is stored before it starts. */
async function namesOlderBackup(vault: Vault, { set = 'latest', node, isFresh }: DrillRequest): Promise<boolean> {
  if (set === 'latest' || isFresh === true) return false;

  const { value } = (await requireSetBySelector(vault, set, node)).manifest;
  return isOlderBackup(vault, value.node, value.seq);
}

/** Makes the folder for restored data absolute. Rejects with `UsageError` if it is not a folder. */
export async function resolveDrillFolder(ctx: BaseContext, dir: string): Promise<string> {
  const path = ctx.resolvePath(dir);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the next lines refuse the folder
  const found = await stat(path).catch(() => undefined);
  if (found?.isDirectory() === true) return path;
  throw new UsageError(`${path} is not a readable folder`, 'Create it, or name another one with --dir.');
}

async function runSetDrill(
  ctx: VaultContext,
  request: DrillRequest,
  options: CommonTestOptions,
  second: RdsLocation | undefined,
): Promise<DrillResult> {
  const { vault } = options;
  const start = resolveStartOptions(ctx, request);
  const { set: selector = 'latest' } = request;
  const { manifest } = await requireSetBySelector(vault, selector, request.node);
  const { node, seq } = manifest.value;
  const { client, binary, genesis, fromBlock0 } = request;
  warnOfIgnoredOptions(ctx, { client, binary, genesis, fromBlock0 }, `${node} is not a chain`);
  if (start !== undefined) {
    const message = `--start runs the node with the real keys of ${node}: it must not reach the live network`;
    ctx.report({ type: 'warning', message });
  }
  const drillChosenSet = async (chosen: number = seq, secondAccount?: DrillOptions['secondAccount']) =>
    withDrillFolder(
      ctx,
      { dir: request.dir, neededBytes: await estimateRestoredBytes(vault, node, chosen) },
      (dir, signal) =>
        drillSet(node, chosen, {
          ...options,
          signal,
          lookupProtocol: getProtocol,
          startServer: (spec) => startDrillServer({ ...ctx, signal }, node, spec, dir),
          jobs: request.jobs,
          dir,
          ...(request.onProgress && { onProgress: request.onProgress }),
          ...(start && { start }),
          secondAccount,
          warn: (message) => ctx.report({ type: 'warning', message }),
        }),
    );
  if (second !== undefined && listData(manifest.value, 'aws').length > 0) {
    refuseOptions({ start: request.start }, `has no effect: ${node} has databases in RDS`);
    const copied = await findCopiedBackup(ctx, manifest, selector !== 'latest', second);
    const { drillNetwork } = request;
    // A task has no config of its own.
    const config = drillNetwork ? await readRecoveryConfig(ctx, node) : ctx.findConfig()?.config;
    return drillChosenSet(copied, { place: second, config, drillNetwork, report: ctx.report });
  }
  // Only the config's vault gets a hold. In a copy, it would take the number of one that is still to be copied.
  return ctx.access.vault === undefined
    ? withSetProtectedFromRetention(ctx, vault, { node, seq }, 'drill', () => drillChosenSet())
    : drillChosenSet();
}

/** Stores the result. A failure is returned, not thrown, so that the drill's result is not lost. */
async function tryWriteDrillRecord(
  ctx: VaultContext,
  result: DrillResult,
  { isSecondAccount, isOlder }: { readonly isSecondAccount: boolean; readonly isOlder: boolean },
): Promise<Pick<DrillReport, 'record' | 'unrecorded'>> {
  if (ctx.access.record === false) return { record: null, unrecorded: { reason: '--no-record was given' } };
  const config = ctx.access.vault === undefined ? ctx.findConfig() : undefined;
  try {
    if (isSecondAccount)
      return { record: await (isOlder ? recordOlderCopyTest : recordCopyDrill)(await ctx.openVault(), result) };
    if (config === undefined) return { record: null, unrecorded: { reason: 'only the config’s key can sign it' } };
    const own = await openOwnTests(config, result.node);
    if (own === undefined && config.config.vault.readOnly === true)
      return { record: null, unrecorded: { reason: 'the vault is only read' } };
    const vault = own ?? (await ctx.openVault());
    return {
      record: await (isOlder ? recordOlderTest : recordDrill)(
        vault,
        await openSigner(config),
        result,
        await ctx.readTrustedKeys(),
      ),
    };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    const reason = `${error.name}: ${error.message}. ${error.remedy}`;
    // Whoever may only read the second vault can still test it.
    return { record: null, unrecorded: { reason, ...(!isSecondAccount && { kind: error.kind }) } };
  }
}
