import { access, constants } from 'node:fs/promises';
import { isChainNode } from '../../../config/order.ts';
import type { VaultLocation } from '../../../config/schema.ts';
import { getErrorMessage, queryWithFallback } from '../../../core/errors.ts';
import { quoteShellArg } from '../../../core/shell-quote.ts';
import { isSameVault, type Vault, VaultUnavailable } from '../../../core/vault.ts';
import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import { succeeds } from '../../../io/async/succeeds.ts';
import { CheckTimedOut, withTimeLimit } from '../../../io/async/time-limit.ts';
import { isServerOutage, listErrorCodes } from '../../../io/outages.ts';
import { withRetry } from '../../../io/retry.ts';
import { pause } from '../../../local/timers.ts';
import { FORMAT_KEY } from '../../../vault/layout.ts';
import { compareLog, getNodeLogs } from '../../../vault/members/compare-logs.ts';
import { isDeliveredCopy } from '../../../vault/members/delivered-copy.ts';
import { buildBackupGuardFromRestoreLog } from '../../../vault/sets/backup-guard.ts';
import { readSecondVaultRecords } from '../../backup/second-vault.ts';
import { type Context, createContext } from '../../shared/context.ts';
import { runAsTransfer } from '../../shared/outages.ts';
import { createStateStore } from '../../shared/state.ts';
import { formatVaultLocation, openVault } from '../../shared/vaults.ts';
import { catchUpVault } from '../apply/catch-up.ts';
import { listRequestedNodes, type RestorePlanRequest } from '../contracts/request.ts';
import { isOpenRun, listLastRuns, type RunEntry } from '../records/journal.ts';
import type { RunResult } from './run.ts';

/** The vault from which a recovery reads, and which gets its records and its closing backup. */
export interface RecoveryVault {
  readonly ctx: Context;
  /** Aims a context that was loaded anew at the same vault. */
  readonly adapt: (ctx: Context) => Context;
  /** Runs the recovery as a long transfer. After one from the second vault, fills the first. */
  readonly run: (recover: () => Promise<RunResult>) => Promise<RunResult>;
}

interface VaultRequest extends Pick<RestorePlanRequest, 'node' | 'lost'> {
  readonly planFile?: string | undefined;
  readonly changesNothing?: boolean | undefined;
}

const BEGUN_THERE = 'it was begun there';
const ANSWER_SECONDS = 20;
/** A server that only restarts is not lost, and may have newer backups than its copy. */
const RETRY_SECONDS = [5, 5, 5];

/**
 * Takes the second vault, or the copy that `--vault` names, if the first is lost or older. The closing backup must then
 * continue the copy's history. A deployment on AWS takes its second vault over with a new stack instead.
 */
export async function chooseRecoveryVault(given: Context, request: VaultRequest): Promise<RecoveryVault> {
  const { secondVault, aws } = given.config;
  const named = given.access.vault;
  const address = named ?? (secondVault && formatVaultLocation(secondVault, given.path));
  if (aws !== undefined || given.config.vault.readOnly === true || address === undefined) return keepVault(given);
  const first = readFrom(given, undefined);
  const copy = readFrom(given, address);
  const second = secondVault && aimAt(first, secondVault);
  const isSecond = second !== undefined && (named === undefined || (await haveSameVault(second, copy)));
  // A member's copy has only a part of the vault, and a recovery from it ends without a backup.
  const isOfMember = !isSecond && (await isDeliveredCopy(await copy.openVault()));
  if (isOfMember || (await haveSameVault(first, copy))) return keepVault(given);
  const why = await explainLoss(first, isSecond ? second : copy, request, named === undefined ? address : undefined);
  // The pause of a run that was given up there would refuse this one's closing backup.
  if (why === undefined && isSecond && request.changesNothing !== true && (await isPausedInSecond(first)))
    await fillFirstVaultOrWarn(first, address);
  if (why === undefined && named === undefined) return keepVault(given);
  if (why === undefined && (await hasLaterOpenRun(first, copy))) return keepVault(first);
  if (why === undefined || (why === BEGUN_THERE && (await isPausedInFirst(first, copy))))
    // The closing backup goes into the first vault, which then takes the run's records from the second.
    return isSecond ? { ...takeSecondVault(first, copy, address), adapt: (same) => same } : keepVault(given);
  given.report({
    type: 'warning',
    message: `this recovery uses ${isSecond ? 'the second vault' : 'the copy'} ${address}: ${why}`,
  });
  if (isSecond && (await isWritable(second))) {
    // An earlier plan may name the lost vault.
    const hasPlan = request.planFile !== undefined || (await listLastRuns(second)).some(isOpenRun);
    return takeSecondVault(first, hasPlan ? readFrom(second, address) : second, address);
  }
  if (request.changesNothing === true) return keepVault(copy);
  given.report({ type: 'progress', message: 'That one is only read, so the first vault is filled from it now.' });
  const failure = await fillFirstVaultOrWarn(first, address);
  if (failure === undefined) return keepVault(first);
  return {
    ...keepVault(copy),
    adapt: () => {
      throw new VaultUnavailable('the node is back, but a backup now would start another history', failure);
    },
  };
}

const readFrom = (ctx: Context, vault: string | undefined): Context => {
  const { vault: _, ...rest } = ctx.access;
  return withSettings(ctx, ctx.config, { ...rest, ...(vault !== undefined && { vault }) });
};

const aimAt = (ctx: Context, vault: VaultLocation): Context => {
  const { secondVault: _, ...config } = ctx.config;
  return withSettings(ctx, { ...config, vault }, ctx.access);
};

function withSettings(ctx: Context, config: Context['config'], vaultAccess: Context['access']): Context {
  return createContext(ctx, { ...(ctx.findConfig() ?? ctx), config }, vaultAccess);
}

const haveSameVault = async (one: Context, other: Context): Promise<boolean> =>
  isSameVault(await one.openVault(), await other.openVault());

/** Has the time until which a recovery counts as open in the first vault, for when that does not answer. */
const openReminder = (ctx: Context) => createStateStore<number>(ctx, 'recovery-in-first-vault.json');
const REMINDER_MS = 7 * 86_400_000;

function keepVault(ctx: Context): RecoveryVault {
  const remind = (isOpen: boolean) =>
    queryWithFallback(
      () => openReminder(ctx).write(isOpen ? ctx.clock.now().getTime() + REMINDER_MS : undefined),
      undefined,
    );
  const runWithReminder: RecoveryVault['run'] = async (recover) => {
    await remind(true);
    try {
      return await recover();
    } finally {
      await queryWithFallback(async () => remind((await listLastRuns(ctx)).some(isOpenRun)), undefined);
    }
  };
  const hasChoice = ctx.config.secondVault !== undefined && ctx.access.vault === undefined;
  return {
    ctx,
    adapt: (same) => same,
    run: (recover) => runAsTransfer(ctx, hasChoice ? () => runWithReminder(recover) : recover),
  };
}

/** The node does not wait until all backups are copied: the first vault follows afterwards. */
function takeSecondVault(first: Context, ctx: Context, address: string): RecoveryVault {
  const run: RecoveryVault['run'] = async (recover) => {
    const result = await runAsTransfer(ctx, recover);
    if (result.status !== 'RECOVERED') return result;
    ctx.report({
      type: 'progress',
      message: 'The node is back. Filling the first vault, as `ledgerhold catch-up` does.',
    });
    const note = (await fillFirstVault(first, address)) ?? 'The first vault has all backups of the second again.';
    return { ...result, recovery: { ...result.recovery, after: [...result.recovery.after, note] } };
  };
  return { ctx, adapt: (fresh) => aimAt(fresh, ctx.config.vault), run };
}

/** Resolves to what a person must do if it fails. */
async function fillFirstVault(first: Context, address: string): Promise<string | undefined> {
  const { answer, unasked } = await queryWithFallback(
    () => catchUpVault(first, { from: [address], isAutomatic: true }),
    undefined,
  );
  const why = unasked ?? answer?.errors[0]?.message;
  const command = first.formatCommand(['catch-up', '--from', quoteShellArg(address)]);
  return (
    why &&
    `The first vault is not filled: ${why}. Correct that, or give \`vault\` an empty place. Then run \`${command}\` before the next backup.`
  );
}

async function fillFirstVaultOrWarn(first: Context, address: string): Promise<string | undefined> {
  const failure = await fillFirstVault(first, address);
  if (failure !== undefined) first.report({ type: 'warning', message: failure });
  return failure;
}

/** Undefined if the first vault is the better one. `unnamed`: the copy's address, unless the user has chosen it. */
async function explainLoss(
  first: Context,
  copy: Context,
  request: VaultRequest,
  unnamed: string | undefined,
): Promise<string | undefined> {
  const ask = <T>(question: () => Promise<T>) => withTimeLimit(ANSWER_SECONDS, first.signal, question);
  const [vault, other] = await Promise.all([first.openVault(), copy.openVault()]);
  if ((await queryWithFallback(() => ask(() => other.stat(FORMAT_KEY)), undefined)).answer === undefined)
    return undefined;
  try {
    await withRetry(() => ask(() => vault.stat(FORMAT_KEY)), {
      delays: unnamed === undefined ? [] : RETRY_SECONDS,
      pause: (seconds) => pause(seconds, first.signal),
      isRetryable: isServerOutage,
      onRetry: () => first.report({ type: 'progress', message: `waiting for ${vault.url}` }),
    });
  } catch (error) {
    first.signal.throwIfAborted();
    if (unnamed !== undefined) await assertLost(first, error, unnamed);
    return `the first cannot be read, and may have newer backups (${getErrorMessage(error)})`;
  }
  const compare = async () => {
    if (await hasLaterOpenRun(first, copy)) return undefined;
    const behind = await listNodesBehind(first, vault, other, request);
    if (behind.length > 0) return `${vault.url} lacks backups of ${behind.join(', ')}`;
    const isBegunThere =
      (await hasLaterOpenRun(copy, first)) && (unnamed !== undefined || (await isPausedInSecond(first)));
    return isBegunThere ? BEGUN_THERE : undefined;
  };
  return (await queryWithFallback(compare, undefined)).answer;
}

/** A vault that refuses our login is not lost. Nor is a recovery begun anew while its record is only out of reach. */
async function assertLost(first: Context, cause: unknown, address: string): Promise<void> {
  const isAway: boolean = isServerOutage(cause) || cause instanceof CheckTimedOut;
  const isGone = listErrorCodes(cause).some((code) => code === '404' || code === 'EIO');
  if (isGone || (isAway && ((await openReminder(first).read()) ?? 0) < first.clock.now().getTime())) return;
  const usual =
    cause instanceof VaultUnavailable && !isAway ? cause.remedy : 'Run this again when the first vault answers.';
  const remedy = `${usual} If it is lost for good, add --vault ${quoteShellArg(address)}`;
  throw new VaultUnavailable(getErrorMessage(cause), remedy, { cause });
}

async function listNodesBehind(
  { config }: Context,
  vault: Vault,
  copy: Vault,
  request: VaultRequest,
): Promise<string[]> {
  const names = listRequestedNodes(request) ?? [];
  const chosen = config.nodes.filter(({ name }) => names.includes(name));
  const behind = await mapConcurrent(chosen.length > 0 ? chosen : config.nodes, async (each) => {
    const { sets, chain } = getNodeLogs(each.name);
    return (await compareLog(vault, copy, isChainNode(each) ? chain : sets)).state === 'behind' ? each.name : [];
  });
  return behind.flat();
}

async function hasLaterOpenRun(one: Context, other: Context): Promise<boolean> {
  const read = async (ctx: Context) => (await queryWithFallback<RunEntry[]>(() => listLastRuns(ctx), [])).answer;
  const open = (await read(one)).filter(isOpenRun);
  const known = open.length === 0 ? [] : await read(other);
  return open.some(({ node, at }) => !known.some((each) => each.node === node && each.at >= at));
}

async function isPausedInSecond(first: Context): Promise<boolean> {
  const vault = await first.openVault();
  const read = ({ name }: { name: string }) => readSecondVaultRecords(first, vault, name, first.signal);
  return (await mapConcurrent(first.config.nodes, read)).some((records) => records?.pause !== undefined);
}

/** A run with `--vault` beside a healthy first vault has its record in the copy, but must end its pause in the first. */
async function isPausedInFirst(first: Context, copy: Context): Promise<boolean> {
  for (const { node } of (await listLastRuns(copy)).filter(isOpenRun))
    if ((await buildBackupGuardFromRestoreLog(await first.openVault(), node)).unfinished !== undefined) return true;
  return false;
}

/** If only the second vault has records of a node's recovery: does `work` there, and then fills the first vault. */
export async function settleInSecondVault<T>(
  first: Context,
  node: string,
  work: (second: Context) => Promise<T>,
): Promise<T | undefined> {
  const { secondVault } = first.config;
  const { entries = [] } = (await readSecondVaultRecords(first, await first.openVault(), node, first.signal)) ?? {};
  if (secondVault === undefined || entries.length === 0) return undefined;
  const second = aimAt(first, secondVault);
  const result = (await isWritable(second)) ? await work(second) : undefined;
  await fillFirstVaultOrWarn(first, formatVaultLocation(secondVault, first.path));
  return result;
}

/** Changes nothing: a bucket checks the permission before it finds the key taken. */
async function isWritable(ctx: Context): Promise<boolean> {
  const { folder, readOnly } = ctx.config.vault;
  if (readOnly === true) return false;
  if (folder !== undefined) return succeeds(access(ctx.path(folder), constants.W_OK));
  const vault = await openVault(ctx.config.vault, ctx);
  const format = await vault.get(FORMAT_KEY);
  return format !== undefined && succeeds(vault.putOnce(FORMAT_KEY, format));
}
