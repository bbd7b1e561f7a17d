import { access, constants } from 'node:fs/promises';
import { isChainNode } from '#config/order.ts';
import type { VaultLocation } from '#config/schema.ts';
import { getErrorMessage, readOrElse, runBestEffort } from '#core/errors.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { isSameVault, type Vault, VaultUnavailable } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { isServerOutage, listErrorCodes } from '#io/async/outages.ts';
import { withRetry } from '#io/async/retry.ts';
import { succeeds } from '#io/async/succeeds.ts';
import { CheckTimedOut, withTimeLimit } from '#io/async/time-limit.ts';
import { pause } from '#local/timers.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { readFormatBytes } from '#vault/logs/format.ts';
import { compareLog, getNodeLogs } from '#vault/members/compare-logs.ts';
import { isDeliveredCopy } from '#vault/members/delivered-copy.ts';
import { buildBackupGuardFromRestoreLog } from '#vault/sets/backup-guard.ts';
import { readSecondVaultRecords } from '../../backup/second-vault.ts';
import { type Context, createContext } from '../../shared/context.ts';
import { createStateStore } from '../../shared/state.ts';
import { runAsTransfer } from '../../shared/transfer/outages.ts';
import { formatVaultLocation, openVault } from '../../shared/vaults.ts';
import { listRequestedNodes, type RestorePlanRequest } from '../contracts/request.ts';
import { readThroughCopy, tryFindOpenFill } from '../records/fills.ts';
import { isOpenRun, listLastRuns } from '../records/journal.ts';
import { readOrWarn, readUnlessVaultLost } from '../shared/unread.ts';
import {
  createUnfilledError,
  describeFailedFill,
  fillFirstVault,
  type RecoveryVault,
  recoverInSecondVault,
  recoverThroughCopy,
  type VaultPair,
} from './fill.ts';

interface VaultRequest extends Pick<RestorePlanRequest, 'node' | 'lost'> {
  readonly planFile?: string | undefined;
  readonly changesNothing?: boolean | undefined;
}

/** Why a recovery uses a copy instead of the first vault. */
interface CopyReason {
  readonly code: 'begun-there' | 'not-filled' | 'unreadable' | 'behind';
  readonly text: string;
}

const BEGUN_THERE: CopyReason = { code: 'begun-there', text: 'it was begun there' };
const NOT_FILLED: CopyReason = { code: 'not-filled', text: 'the first vault is not yet filled from it' };
const ANSWER_SECONDS = 20;
/** A server that only restarts is not lost, and may have newer backups than its copy. */
const RETRY_SECONDS = [5, 5, 5];

/**
 * Takes the second vault, or the copy that `--vault` names, if the first is lost or older. The closing backup must then
 * continue the copy's history. A deployment on AWS takes its second vault over with a new stack instead.
 */
export async function chooseRecoveryVault(given: Context, request: VaultRequest): Promise<RecoveryVault> {
  const { secondVault, aws } = given.config;
  if (aws !== undefined || given.config.vault.readOnly === true) return keepVault(given);

  const first = readFrom(given, undefined);
  const fill = await tryFindOpenFill(first);
  const address =
    given.access.vault ?? fill?.request.from?.[0] ?? (secondVault && formatVaultLocation(secondVault, given.path));
  if (address === undefined) return keepVault(given);

  const copy = readFrom(given, address);
  const configured = secondVault && aimAt(first, secondVault);
  const second = configured && (await haveSameVault(configured, copy)) ? configured : undefined;
  // A member's copy has only a part of the vault, and a recovery from it ends without a backup.
  const isOfMember = second === undefined && (await isDeliveredCopy(await copy.openVault()));
  if (isOfMember || (await haveSameVault(first, copy))) return keepVault(given);

  const vaults = { first, copy, second, address };
  return fill === undefined ? compareVaults(given, vaults, request) : takeCopy(vaults, request, NOT_FILLED);
}

interface Vaults extends VaultPair {
  /** Present if the copy is the second vault. It is the only vault of this context. */
  readonly second: Context | undefined;
}

async function compareVaults(given: Context, vaults: Vaults, request: VaultRequest): Promise<RecoveryVault> {
  const { first, copy, second, address } = vaults;
  const isNamed = given.access.vault !== undefined;
  const why = await explainLoss(first, second ?? copy, request, isNamed ? undefined : address);

  if (why === undefined) {
    // The pause of a run that was given up there would refuse this one's closing backup.
    if (second !== undefined && request.changesNothing !== true) {
      const isPaused = await readOrWarn(first, describeCopyFact(await second.openVault()), () =>
        isPausedInSecond(first),
      );
      if (isPaused === true) await fillFirstVaultOrWarn(first, address);
    }
    if (!isNamed) return keepVault(given);
    if (await hasLaterOpenRun(first, copy)) return keepVault(first);
  } else if (why.code !== 'begun-there' || !(await isPausedInFirst(first, copy))) return takeCopy(vaults, request, why);

  // The closing backup goes into the first vault, which then takes the run's records from the second.
  if (second === undefined) return keepVault(given);
  return { ctx: copy, adapt: (same) => same, run: recoverInSecondVault(vaults).run };
}

/** The node does not wait until all backups are copied: the first vault is filled afterwards. */
async function takeCopy(vaults: Vaults, request: VaultRequest, why: CopyReason): Promise<RecoveryVault> {
  const { first, copy, second, address } = vaults;
  const name = second === undefined ? 'the copy' : 'the second vault';
  first.report({ type: 'warning', message: `this recovery uses ${name} ${address}: ${why.text}` });

  const isRecordedInFirst = why.code === 'not-filled' && (await hasLaterOpenRun(first, copy));
  if (second !== undefined && !isRecordedInFirst && (await isWritable(second))) {
    // An earlier plan may name the lost vault.
    const hasPlan = request.planFile !== undefined || (await listLastRuns(second)).some(isOpenRun);
    const ctx = hasPlan ? readFrom(second, address) : second;
    const { run, fill } = recoverInSecondVault({ first, copy: ctx, address });
    const adapt = (fresh: Context): Context => aimAt(fresh, ctx.config.vault);
    return { ctx, adapt, run, fill: why.code === 'unreadable' ? undefined : fill };
  }

  if (request.changesNothing === true)
    return keepVault(isRecordedInFirst ? await readThroughCopy(first, await copy.openVault()) : copy);
  return readOrElse(
    () => recoverThroughCopy(vaults),
    (failure) => takeCopyWithoutBackup(vaults, failure.message),
  );
}

/** A first vault that cannot be written must not keep the node down. */
function takeCopyWithoutBackup({ first, copy, address }: VaultPair, why: string): RecoveryVault {
  const failure = describeFailedFill(first, address, why);
  first.report({ type: 'warning', message: failure });
  return {
    ...keepVault(copy),
    adapt: () => {
      throw createUnfilledError(failure);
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
    runBestEffort(() => openReminder(ctx).write(isOpen ? ctx.clock.now().getTime() + REMINDER_MS : undefined));
  const runWithReminder: RecoveryVault['run'] = async (recover) => {
    await remind(true);
    try {
      return await recover();
    } finally {
      await runBestEffort(async () => remind((await listLastRuns(ctx)).some(isOpenRun)));
    }
  };
  const hasChoice = ctx.config.secondVault !== undefined && ctx.access.vault === undefined;
  return {
    ctx,
    adapt: (same) => same,
    run: (recover) => runAsTransfer(ctx, hasChoice ? () => runWithReminder(recover) : recover),
  };
}

async function fillFirstVaultOrWarn(first: Context, address: string): Promise<void> {
  const failure = await fillFirstVault(first, address);
  if (failure !== undefined) first.report({ type: 'warning', message: failure });
}

const describeCopyFact = ({ url }: Vault): string => `whether ${url} has newer backups, or an unfinished recovery`;

/** Undefined if the first vault is the better one. `unnamed`: the copy's address, unless the user has chosen it. */
async function explainLoss(
  first: Context,
  copy: Context,
  request: VaultRequest,
  unnamed: string | undefined,
): Promise<CopyReason | undefined> {
  const ask = <T>(question: () => Promise<T>) => withTimeLimit(ANSWER_SECONDS, first.signal, question);
  const [vault, other] = await Promise.all([first.openVault(), copy.openVault()]);
  const fact = describeCopyFact(other);
  if ((await readOrWarn(first, fact, () => ask(() => other.stat(FORMAT_KEY)))) === undefined) return undefined;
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
    return {
      code: 'unreadable',
      text: `the first cannot be read, and may have newer backups (${getErrorMessage(error)})`,
    };
  }
  const compare = async (): Promise<CopyReason | undefined> => {
    if (await hasLaterOpenRun(first, copy)) return undefined;
    const behind = await listNodesBehind(first, vault, other, request);
    if (behind.length > 0) return { code: 'behind', text: `${vault.url} lacks backups of ${behind.join(', ')}` };
    const isBegunThere =
      (await hasLaterOpenRun(copy, first)) && (unnamed !== undefined || (await isPausedInSecond(first)));
    return isBegunThere ? BEGUN_THERE : undefined;
  };
  return readOrWarn(first, fact, compare);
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
  const read = async (ctx: Context) => (await readUnlessVaultLost(ctx.openVault, () => listLastRuns(ctx))) ?? [];
  const open = (await read(one)).filter(isOpenRun);
  const known = open.length === 0 ? [] : await read(other);
  return open.some(({ node, at }) => !known.some((each) => each.node === node && each.at >= at));
}

async function isPausedInSecond(first: Context): Promise<boolean> {
  const vault = await first.openVault();
  const read = ({ name }: { name: string }) => readSecondVaultRecords(first, vault, name, first.signal);
  const all = await mapConcurrent(first.config.nodes, read);
  if (all.some((records) => records?.pause !== undefined)) return true;

  const [failure] = all.flatMap((records) => records?.failure ?? []);
  if (failure !== undefined) throw failure;
  return false;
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
  const { entries = [], failure } =
    (await readSecondVaultRecords(first, await first.openVault(), node, first.signal)) ?? {};
  if (failure !== undefined)
    first.report({
      type: 'warning',
      message: `not checked: whether the second vault has a recovery of ${node} (${failure.message})`,
    });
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
  const format = await readFormatBytes(vault);
  return format !== undefined && succeeds(vault.putOnce(FORMAT_KEY, format));
}
