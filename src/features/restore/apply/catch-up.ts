import * as z from 'zod';
import { isSetNode } from '#config/order.ts';
import { dropFailure, LedgerholdError } from '#core/errors.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { isSameVault, type Vault } from '#core/vault.ts';
import { getProtocol } from '#protocols/registry.ts';
import { toColdError, withBorrowedDocuments } from '#vault/access/cold.ts';
import { hasObjects } from '#vault/access/listing.ts';
import { applyCatchUp } from '#vault/catch-up/apply.ts';
import { CatchUpRefused, type Copy, CopyOnOldBranch, LeftOutBackup } from '#vault/catch-up/branches.ts';
import { type CarriedBackup, carryOverForks } from '#vault/catch-up/carry-over.ts';
import type { ObjectToTake } from '#vault/catch-up/check-objects.ts';
import { openMemberCopy } from '#vault/catch-up/member-copy.ts';
import { type CatchUpPlan, planCatchUp } from '#vault/catch-up/plan.ts';
import { sumSizes } from '#vault/copies/copy-object.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { listKnownChains } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys, UNKNOWN_SIGNER_REMEDY } from '#vault/logs/trust.ts';
import { readMembers } from '#vault/members/members.ts';
import { createDestinationOpener } from '../../members/open-destination.ts';
import { openSigner } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { describeError } from '../../shared/errors/describe-error.ts';
import { ErrorJson } from '../../shared/errors/error-json.ts';
import { listNodeLogs, rememberNewestBackups } from '../../shared/inventory/known-backups.ts';
import type { Json } from '../../shared/json.ts';
import { createCopyProgress } from '../../shared/transfer/copy-progress.ts';
import { runAsTransfer } from '../../shared/transfer/outages.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openJanitor, openVault, openVaultAt, openVaultToFill } from '../../shared/vaults.ts';
import { type FillJournal, findOpenFill, openFillJournal } from '../records/fills.ts';
import { dropKeptBackups, readKeysForCopies, recoverCopy, wasEverVault } from '../shared/recover-copy.ts';

export interface CatchUpRequest {
  /** Paths or URLs of copies. Default: the second vault and the members. */
  readonly from?: readonly string[];
  readonly dryRun?: boolean;
  /** Takes a damaged copy too, without the files that are missing or have changed. */
  readonly skipDamaged?: boolean;
  /** Nobody has chosen the copy, so it is read like a default one, without its expired and replaced backups. */
  readonly isAutomatic?: boolean;
  readonly onEstimate?: ((secondsLeft: number) => void) | undefined;
}

const CopyJson = z.object({
  url: z.string(),
  /** `newer`: it has, or had, more than the vault. `old-branch`: it was made to follow the vault. */
  state: z.enum(['nothing-new', 'newer', 'old-branch', 'empty', 'failed']),
  /** For each log: how many backups only the copy has, and how many the vault has made since they parted. */
  logs: z.array(z.object({ node: z.string(), common: z.int(), taken: z.int(), own: z.int() })),
  objects: z.int(),
  /** The folder of the vault that has what gave way. Absent in a dry run. */
  fork: z.string().optional(),
  /** The records that gave way and are not carried over, such as `members/bank-a`. */
  setAside: z.array(z.string()),
  damage: z.array(z.string()),
  /** The bucket's records that are not taken, because none of their versions is valid. */
  ignored: z.array(z.string()).optional(),
  error: ErrorJson.optional(),
});

export const CatchUpJson = z.object({
  vault: z.string(),
  dryRun: z.boolean(),
  copies: z.array(CopyJson),
  /** The vault's own backups since the fork. Without `now`, one can be restored only from `fork`. */
  ownBackups: z.array(z.object({ fork: z.string(), was: z.string(), now: z.string().optional() })),
  /** The backups that a copy has or had, and that the vault does not get. */
  leftOut: z.array(LeftOutBackup).optional(),
});

type CopyResult = Json<typeof CopyJson>;

export interface CatchUpResult extends Json<typeof CatchUpJson> {
  readonly errors: readonly LedgerholdError[];
}

/** Brings a vault that came back from an older image up to date from its copies. One bad copy does not stop the others. */
export const catchUpVault = (ctx: Context, request: CatchUpRequest): Promise<CatchUpResult> =>
  runAsTransfer(ctx, async () => {
    const open = await findOpenFill(ctx);
    const continued = request.from === undefined ? { ...open?.request, ...request } : request;
    const journal = openFillJournal(ctx, continued);
    try {
      if (open !== undefined && request.dryRun !== true) await recordContinuation(ctx, journal, continued);
      return await takeCopies(ctx, continued, journal);
    } finally {
      journal.release();
    }
  });

/** Does nothing unless a fill of the vault is open. Rejects with the first error of a copy. */
export async function finishOpenFill(ctx: Context, options: Pick<CatchUpRequest, 'onEstimate'> = {}): Promise<void> {
  if ((await findOpenFill(ctx)) === undefined) return;
  const [error] = (await catchUpVault(ctx, options)).errors;
  if (error !== undefined) throw error;
}

/** A mistyped address must not replace the one that the fill has recorded. */
async function recordContinuation(ctx: Context, journal: FillJournal, { from = [] }: CatchUpRequest): Promise<void> {
  for (const address of from) await openNamedCopy(ctx, address);
  await journal.record('copying');
}

/** A member that does not answer keeps no fill open. A refused copy makes it wait, because a retry would end alike. */
async function concludeFill(ctx: Context, journal: FillJournal, outcomes: readonly Outcome[]): Promise<void> {
  const failed = outcomes.filter(({ result }) => result.state === 'failed');
  const hasUsedCopy = outcomes.some(({ result }) => result.state === 'newer' || result.state === 'nothing-new');
  if (hasUsedCopy && failed.every(({ copy }) => copy.isMember)) return journal.end();

  const isRefused = failed.some(({ error }) => error?.kind !== 'external');
  if (isRefused && (await findOpenFill(ctx)) !== undefined) await journal.record('refused');
}

async function takeCopies(ctx: Context, request: CatchUpRequest, journal: FillJournal): Promise<CatchUpResult> {
  const { config, clock, signal } = ctx;
  const dryRun = request.dryRun === true;
  const vault = await (dryRun ? openVault : openVaultToFill)(config.vault, ctx);
  const job = { ctx, request, publicKeys: await readKeysForCopies(ctx) };
  const target = { vault, location: config.vault, journal };
  const outcomes: Outcome[] = [];
  const ownBackups: CarriedBackup[] = [];
  const carryOver = async () => {
    if (dryRun) return;
    const trust = await resolveTrustedKeys(vault, job.publicKeys);
    ownBackups.push(...(await carryOverForks({ vault, trust, clock, signal, signer: await openSigner(ctx) })));
  };
  for await (const copy of openCopies(ctx, vault, request.from)) {
    outcomes.push(await tryTakeCopy(job, target, copy));
    // A vault that was emptied and used again has several histories. Each earlier one goes before those taken so far.
    for (let earlier = outcomes.at(-1)?.earlier; earlier !== undefined; earlier = outcomes.at(-1)?.earlier) {
      await carryOver();
      outcomes.push(await tryTakeCopy(job, target, earlier));
    }
  }
  if (outcomes.length === 0)
    throw new UsageError(
      `${vault.url} has no copy to catch up from`,
      'Name a second vault or a member’s copy with --from. If none is left, add --accept-loss instead.',
    );
  // A later copy may have brought what a damaged one could not.
  for (const [index, { copy, error }] of outcomes.entries()) {
    const isOvertaken = !dryRun && outcomes.slice(index + 1).some(({ result }) => result.state === 'newer');
    if (error !== undefined && isOvertaken) outcomes[index] = await tryTakeCopy(job, target, copy);
  }
  await carryOver();
  if (!dryRun && config.secondVault !== undefined) await moveSecondVaultOffOldBranch(job, vault, outcomes);
  const filled = outcomes.flatMap(({ result }) => result.logs.map(({ node }) => node));
  const nodes = listNodeLogs(config.nodes).filter(({ name }) => filled.includes(name));
  if (!dryRun) await rememberNewestBackups(ctx, nodes, { isCaughtUp: true });
  if (!dryRun) await concludeFill(ctx, journal, outcomes);
  const errors = outcomes.flatMap(({ error }) => error ?? []);
  const leftOut = await dropKeptBackups(
    vault,
    outcomes.flatMap((each) => each.leftOut ?? []),
  );
  return { vault: vault.url, dryRun, copies: outcomes.map(({ result }) => result), ownBackups, leftOut, errors };
}

/** Lazily, because the second vault may bring members that the vault did not know. */
async function* openCopies(ctx: Context, vault: Vault, named: readonly string[] | undefined): AsyncGenerator<Copy> {
  for (const address of named ?? []) yield { vault: await openNamedCopy(ctx, address), isMember: false };
  if (named !== undefined) return;
  const { secondVault } = ctx.config;
  if (secondVault !== undefined) yield { vault: await openVault(secondVault, ctx), isMember: false };
  const members = (await readMembers(vault)).members.map(({ value }) => value);
  const withCopies = members.filter(({ state, destination }) => state !== 'left' && destination !== null);
  if (withCopies.length === 0) return;
  const openDestination = await createDestinationOpener(ctx, ctx.clock);
  for (const member of withCopies) yield { vault: openMemberCopy(openDestination(member), ctx.signal), isMember: true };
}

async function openNamedCopy(ctx: Context, address: string): Promise<Vault> {
  const copy = await openVaultAt(ctx, address);
  if (await wasEverVault(copy)) return copy;
  throw new UsageError(`${copy.url} is not a vault`, 'Check --from. For a member, add /ledgerhold/NETWORK/MEMBER.');
}

interface Job {
  readonly ctx: Context;
  readonly request: CatchUpRequest;
  readonly publicKeys: readonly string[];
}

interface Target {
  readonly vault: Vault;
  readonly location: Context['config']['vault'];
  /** Only for the first vault. */
  readonly journal?: FillJournal;
}

interface Outcome {
  readonly copy: Copy;
  readonly result: CopyResult;
  readonly error?: LedgerholdError;
  readonly leftOut?: readonly LeftOutBackup[];
  /** The same bucket, as of the time before its newest history began. */
  readonly earlier?: Copy | undefined;
}

const NOTHING = { logs: [], objects: 0, setAside: [], damage: [] } as const;

async function tryTakeCopy(job: Job, target: Target, copy: Copy): Promise<Outcome> {
  try {
    return { copy, ...(await takeCopy(job, target, copy)) };
  } catch (error) {
    job.ctx.signal.throwIfAborted();
    if (!(error instanceof LedgerholdError)) throw error;
    return { copy, ...toFailure(copy, error) };
  }
}

const toFailure = ({ vault: { url } }: Copy, error: LedgerholdError) =>
  ({ error, result: { url, state: 'failed', ...NOTHING, error: describeError(error) } }) as const;

async function takeCopy(job: Job, target: Target, given: Copy): Promise<Omit<Outcome, 'copy'>> {
  const { ctx, request, publicKeys } = job;
  const { vault } = target;
  const { url } = given.vault;
  ctx.report({ type: 'progress', message: `comparing with ${url}` });
  const isNamed = request.from !== undefined && request.isAutomatic !== true;
  const { copy, earlier, ignored, leftOut: skipped } = await recoverCopy(ctx, given, { vault, publicKeys, isNamed });
  if ((await copy.vault.stat(FORMAT_KEY)) === undefined)
    return { result: { url, state: 'empty', ...NOTHING }, leftOut: skipped };
  const configured = ctx.config.nodes.filter((node) => !isSetNode(node)).map(({ name }) => name);
  const planned = await planCatchUp({
    vault: copy.isMember ? vault : withBorrowedDocuments(vault, given.vault),
    copy,
    publicKeys,
    signal: ctx.signal,
    network: ctx.config.network,
    chains: await listKnownChains(vault, configured),
    lookupProtocol: getProtocol,
    readsOnce: request.dryRun !== true,
    progress: createCopyProgress(ctx, 'verified'),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a copy on an old branch adds nothing to the earlier history
  }).catch(dropFailure(...(earlier === undefined ? [] : [CopyOnOldBranch])));
  // The vault has the earlier history already, which a later one must not replace.
  const plan = earlier !== undefined && setsBackupsAside(planned) ? undefined : planned;
  const leftOut = [...listLeftOut(plan), ...skipped];

  const cold = toColdError(given.vault, plan?.cold ?? []);
  // The vault's own backups give way only to files that are known to be intact.
  if (cold !== undefined && setsBackupsAside(plan)) return { ...toFailure(given, cold), leftOut };

  const damage = [...(plan?.damage ?? [])];
  const skipsDamage = await maySkipDamage(job, plan);
  if (damage.length > 0 && !skipsDamage) return { ...toFailure(given, createDamageError(url, damage)), leftOut };

  const onDamaged = ({ key, backup = key }: ObjectToTake): void => {
    damage.push(`${key} is missing or has changed`);
    leftOut.push({ backup, reason: 'damaged' });
    if (!skipsDamage) throw createDamageError(url, damage);
  };
  const applied = await applyPlan(job, target, copy, plan, onDamaged).catch((error: unknown) => {
    if (error instanceof CatchUpRefused) return error;
    throw error;
  });
  if (applied instanceof CatchUpRefused) return { ...toFailure(given, applied), leftOut };

  const result = { ...applied, damage, ...(ignored.length > 0 && { ignored }) };
  const coldError = excuseColdFiles(job, cold);
  const error = findLeftOutError(url, leftOut, request) ?? coldError;
  if (error === undefined) return { result, leftOut, earlier };
  return { result: { ...result, error: describeError(error) }, error, leftOut, earlier };
}

const setsBackupsAside = (plan: CatchUpPlan | undefined): boolean =>
  plan?.branches.some(({ own }) => own.length > 0) === true;

function listLeftOut(plan: CatchUpPlan | undefined): LeftOutBackup[] {
  const damaged = plan?.incomplete.map((backup) => ({ backup, reason: 'damaged' }) as const) ?? [];
  const cold = plan?.cold.map(({ key, backup = key }) => ({ backup, reason: 'cold' }) as const) ?? [];

  return [...damaged, ...cold];
}

/** New backups wait for the fill of a recovery, so it only warns about cold files. Otherwise, the error is returned. */
function excuseColdFiles({ ctx, request }: Job, cold: LedgerholdError | undefined): LedgerholdError | undefined {
  if (cold === undefined || request.isAutomatic !== true) return cold;

  const message = `\`ledgerhold catch-up\` has not copied all files: ${cold.message}. ${cold.remedy}`;
  ctx.report({ type: 'warning', message });
  return undefined;
}

/** New backups wait for the fill of a recovery, so a damaged old file must not stop it. The file's alarm follows. */
async function maySkipDamage({ ctx, request }: Job, plan: CatchUpPlan | undefined): Promise<boolean> {
  if (request.skipDamaged === true) return true;

  const needsOperator = setsBackupsAside(plan) || plan?.hasInvalidRecords === true;
  return request.isAutomatic === true && !needsOperator && (await findOpenFill(ctx)) !== undefined;
}

const createDamageError = (url: string, [first, ...more]: readonly string[]): LedgerholdError =>
  new CatchUpRefused(
    `${url} is newer, but damaged: ${first}${more.length === 0 ? '' : `, and ${more.length} more`}`,
    'Repair it, or name another copy with --from. To use it without the damaged files, add --skip-damaged.',
  );

/** The rest was copied, but the command fails if a backup that should come back has not. */
function findLeftOutError(url: string, leftOut: readonly LeftOutBackup[], request: CatchUpRequest) {
  if (request.skipDamaged === true) return undefined;
  const unknown = leftOut.find(({ reason }) => reason === 'unknown-key');
  if (unknown !== undefined)
    return new CatchUpRefused(`${unknown.backup} in ${url} is signed by an unknown key`, UNKNOWN_SIGNER_REMEDY);
  const damaged = leftOut.find(({ reason }) => reason === 'damaged');
  // An older backup's damage must not hold up a recovery.
  if (damaged === undefined || request.isAutomatic === true) return undefined;
  return new CatchUpRefused(
    `${damaged.backup} is damaged in this vault, and ${url} cannot repair it`,
    'Name another copy with --from. If none has it, add --skip-damaged, and then run `ledgerhold prune --damaged`.',
  );
}

async function applyPlan(
  { ctx, request }: Job,
  { vault, location, journal }: Target,
  copy: Copy,
  plan: CatchUpPlan | undefined,
  onDamaged: (object: ObjectToTake) => void,
): Promise<CopyResult> {
  const { url } = copy.vault;
  if (plan === undefined || plan.take.length + plan.remove.length + plan.branches.length + plan.damage.length === 0)
    return { url, state: 'nothing-new', ...NOTHING };
  const result = { url, state: 'newer', ...summarizePlan(plan) } as const;
  if (request.dryRun === true) return result;

  // A vault that is only older continues to take backups.
  const hasBackups = (await hasObjects(vault, 'sets/')) || (await hasObjects(vault, 'chain/'));
  if (!hasBackups) await journal?.record('copying');

  const amount = `${formatCount(plan.take.length, 'file')}, ${formatBytes(sumSizes(plan.take))}`;
  ctx.report({ type: 'progress', message: `copying ${amount}` });
  const progress = createCopyProgress(ctx, 'copied', { onEstimate: request.onEstimate });
  const ports = { vault, janitor: await openJanitor(location, ctx), clock: ctx.clock, signal: ctx.signal };
  const fork = await applyCatchUp(plan, copy.vault, { ...ports, progress, onDamaged });
  return { ...result, ...(fork !== undefined && { fork }) };
}

const summarizePlan = ({ branches, take, remove, damage }: CatchUpPlan) => ({
  logs: branches.map(({ node, common, own, theirs }) => ({ node, common, taken: theirs.length, own: own.length })),
  objects: take.length,
  setAside: [...new Set(remove.flatMap((key) => /^(?:members|drills)\/[^/]+/.exec(key)?.[0] ?? []))],
  damage,
});

/** A second vault that came back from the same image has followed the vault's own branch, and must leave it too. */
async function moveSecondVaultOffOldBranch(job: Job, vault: Vault, outcomes: Outcome[]): Promise<void> {
  const { secondVault: location } = job.ctx.config;
  if (location === undefined || !outcomes.some(({ result, error }) => result.fork || error instanceof CopyOnOldBranch))
    return;
  const second = await openVault(location, job.ctx);
  const copy = { vault: second, isMember: false };
  const dryJob = { ...job, request: { dryRun: true } };
  const { error } = await tryTakeCopy(dryJob, { vault, location: job.ctx.config.vault }, copy);
  if (!(error instanceof CopyOnOldBranch)) return;
  const followed = await tryTakeCopy(job, { vault: second, location }, { vault, isMember: false });
  const state = followed.error === undefined ? 'old-branch' : 'failed';
  const outcome: Outcome = { ...followed, copy, result: { ...followed.result, url: second.url, state } };
  const index = outcomes.findIndex((each) => isSameVault(each.copy.vault, second));
  outcomes[index === -1 ? outcomes.length : index] = outcome;
}
