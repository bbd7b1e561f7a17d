import * as z from 'zod';
import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import type { KeptSet } from '#core/decision/decide.ts';
import { describeKeepReason } from '#core/decision/keep-reasons.ts';
import { isPinningReason } from '#core/decision/rules/needed.ts';
import { LedgerholdError } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { getIfChecked } from '#core/restore/faults.ts';
import { MAX_HOLD_REASON_LENGTH, RELEASE_DELAY_DAYS } from '#core/sets/hold.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { assertStoreOfNetwork } from '#core/storage/foreign-vault.ts';
import { toPrintableLine } from '#core/text/printable.ts';
import type { Vault } from '#core/vault.ts';
import { readVaultFormat } from '#vault/logs/format.ts';
import { listVaultSubfolderNames, readTombstone, requireSetBySelector } from '#vault/logs/manifests.ts';
import { RetentionRefused } from '#vault/retention/retain.ts';
import { type BackupRow, type InventoryRequest, withHolds } from '#vault/sets/inventory.ts';
import { placeUserHold, releaseBackup } from '#vault/sets/user-holds.ts';
import { type RetentionSubject, readRetentionPolicy } from '../backup/retention-request.ts';
import { openSigner } from '../shared/config.ts';
import type { Context } from '../shared/context.ts';
import { takeNodeInventory, VAULT_ONLY } from '../shared/inventory/inventory.ts';
import type { Json } from '../shared/json.ts';
import { readCallerName } from '../shared/requests/caller.ts';
import { isNewMachine } from '../shared/requests/rehearsal.ts';
import { parseRequestTime } from '../shared/requests/request-time.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openVault, openWritableVault } from '../shared/vaults.ts';
import { previewRetention } from '../status/plan/node-plan.ts';

export interface HoldRequest {
  readonly backup: string;
  readonly reason?: string | undefined;
  /** Default: until it is released. */
  readonly until?: string | undefined;
  readonly dryRun?: boolean | undefined;
}

export const HoldJson = z.object({
  set: z.string(),
  dryRun: z.boolean(),
  reason: z.string(),
  until: z.string().optional(),
  /** The backup has expired in the first vault, so the hold protects only a copy in the second. */
  isExpired: z.boolean(),
  /** What is damaged, or could not be checked, in the copy that the hold protects. */
  warnings: z.array(z.string()).optional(),
});

export const HoldReleaseJson = z.object({
  set: z.string(),
  dryRun: z.boolean(),
  /** The holds and the pin that end. */
  ends: z.array(z.string()),
  /** The backups that the next retention removes because of the release, oldest first. */
  expires: z.array(z.string()),
  /** Likewise in a second vault whose retention this config applies. */
  expiresInSecondVault: z.array(z.string()).optional(),
  /** Why the backup itself stays all the same. */
  keptFor: z.array(z.string()),
  /** With a second account: how long it waits before it obeys. */
  secondAccountDays: z.int().optional(),
});
export type HoldRelease = Json<typeof HoldReleaseJson>;

/** Protects a backup from retention in every vault. */
export async function holdBackup(ctx: Context, request: HoldRequest): Promise<Json<typeof HoldJson>> {
  const { config, clock } = ctx;
  const { dryRun = false } = request;
  const reason = parseReason(request.reason);
  if (reason === '') throw new UsageError('a hold needs a reason', 'Add --reason TEXT, such as the number of a case.');
  const until = request.until === undefined ? undefined : parseRequestTime(request.until, config.timeZone, clock.now());
  if (until !== undefined && until <= clock.now())
    throw new UsageError(`${request.until} is in the past`, 'Give a later time, or leave out --until.');
  const vault = await ctx.openVault();
  const { id, manifest, tombstone } = await requireBackup(ctx, vault, request.backup);
  const { node, seq } = manifest.value;
  const copy = await inspectHeldCopy(ctx, manifest.value);
  if (copy === undefined) throw createExpiredError(id);
  const { warnings } = copy;
  const result = {
    set: id,
    dryRun,
    reason,
    ...(until && { until: toInstant(until) }),
    ...(warnings.length > 0 && { warnings }),
  };
  if (dryRun) return { ...result, isExpired: copy.isExpired };
  await placeUserHold(await openWriter(ctx), manifest.value, { reason, by: await readCallerName(ctx) }, until);
  const wasRetentionFaster = tombstone === undefined && (await readTombstone(vault, node, seq)) !== undefined;
  if (wasRetentionFaster && config.secondVault === undefined) throw createExpiredError(id);
  return { ...result, isExpired: copy.isExpired || wasRetentionFaster };
}

/** Looks at the first vault's copy of a backup, or else at the second's. Undefined if both have removed it. */
async function inspectHeldCopy(ctx: Context, { node, seq }: Manifest) {
  const { secondVault } = ctx.config;
  const { rows, request } = await takeNodeInventory(ctx, node, { scope: [seq] });
  const first = rows.find(isStillStored);
  if (first !== undefined) return { isExpired: false, warnings: listWarnings(first) };
  if (secondVault === undefined) return undefined;
  const unchecked = (why: string) => ({
    isExpired: true,
    warnings: [`cannot check whether the second vault has it: ${why}`],
  });
  try {
    const vault = await openVault(secondVault, ctx);
    const inventory = await takeNodeInventory(ctx, node, {
      scope: [seq],
      vault,
      firstVault: request.vault,
      trust: request.trust,
    });
    if (inventory.network === undefined) return unchecked(`${vault.url} is empty`);
    const second = inventory.rows.find(isStillStored);
    return second && { isExpired: true, warnings: listWarnings(second) };
  } catch (error) {
    if (error instanceof LedgerholdError) return unchecked(error.message);
    throw error;
  }
}

const isStillStored = (row: BackupRow): boolean => row.shouldExist || row.hasSnapshotCopies;

function listWarnings({ defects: [defect], isWhole }: BackupRow): string[] {
  if (defect !== undefined) return [`it is ${describeKeepReason({ code: 'damaged', about: defect.about })}`];
  return typeof isWhole === 'object' ? [isWhole.notChecked] : [];
}

/** Ends all holds of one backup, and its pin. `confirm` gets what will happen, and rejects to prevent it. */
export async function releaseHolds(
  ctx: Context,
  request: HoldRequest,
  confirm: (release: HoldRelease) => Promise<void>,
): Promise<HoldRelease> {
  const reason = parseReason(request.reason);
  const vault = await ctx.openVault();
  const { id, manifest } = await requireBackup(ctx, vault, request.backup);
  const backup = manifest.value;
  const { node, seq } = backup;
  const { users: holds = [], isReleased = false } =
    (await readHolds(ctx, backup, 'open')) ?? (await readHolds(ctx, backup, [seq])) ?? {};
  const isPinned = isPinningReason(backup.reason) && !isReleased;
  if (holds.length === 0 && !isPinned)
    throw new UsageError(`${id} has no hold and no pin`, '`ledgerhold list` shows why each backup is kept.');
  const release = {
    set: id,
    dryRun: request.dryRun ?? false,
    ends: [
      ...holds.map(({ text }) => text),
      ...(isPinned ? [describeKeepReason({ code: 'pinned', takenFor: backup.reason })] : []),
    ],
    ...(await previewRelease(ctx, vault, node, seq)),
    ...(isSecondVaultCopiedOnAws(ctx.config) && { secondAccountDays: RELEASE_DELAY_DAYS }),
  };
  if (release.dryRun) return release;
  const writer = await openWriter(ctx);
  await confirm(release);
  const ids = holds.map((hold) => hold.id);
  await releaseBackup(writer, backup, { reason, by: await readCallerName(ctx) }, ids);
  return release;
}

async function readHolds(ctx: Context, { node, seq }: Manifest, scope: InventoryRequest['scope']) {
  const { rows } = await withHolds(await takeNodeInventory(ctx, node, { ...VAULT_ONLY, scope }));
  return getIfChecked(rows.find((row) => row.seq === seq)?.holds);
}

async function previewRelease(ctx: Context, vault: Vault, node: string, seq: number) {
  const { config } = ctx;
  const policy = await readRetentionPolicy(config, vault, node);
  const first = await compareDecisions(ctx, { vault, node, keep: policy }, seq);
  const keptFor = first.after.flatMap(({ set, keep, reasons }) => (keep && set.seq === seq ? reasons : []));
  const effects = { expires: first.listFreed(), keptFor: keptFor.map(describeKeepReason) };
  const { secondVault } = config;
  const isPrunedFromHere = secondVault?.folder !== undefined || secondVault?.retention !== undefined;
  if (secondVault === undefined || !isPrunedFromHere || isSecondVaultCopiedOnAws(config)) return effects;
  const keep = secondVault.retention ?? policy;
  const second = await compareDecisions(
    ctx,
    { vault: await openVault(secondVault, ctx), firstVault: vault, node, keep },
    seq,
  );
  const keptInFirst = new Set(first.after.flatMap((each) => (each.keep ? each.set.seq : [])));
  const followsFirst = ({ set, reasons }: KeptSet) => reasons[0]?.code === 'kept-in-first' && !keptInFirst.has(set.seq);
  return { ...effects, expiresInSecondVault: second.listFreed((each) => !each.keep || followsFirst(each)) };
}

/** Previews retention in one vault, without and with the release of a backup. */
async function compareDecisions(ctx: Context, { vault, node, keep, ...rest }: RetentionSubject, seq: number) {
  const preview = async (released?: number) => {
    const plan = await previewRetention(ctx, vault, node, keep, { ...rest, released });
    if ('sets' in plan) return plan.sets;
    const message = `nothing was released, because what would expire cannot be shown: ${plan.refused}`;
    throw new RetentionRefused(message, 'Run `ledgerhold doctor`, and correct what it names.');
  };
  const before = await preview();
  const after = await preview(seq);
  const listFreed = (goes = (each: KeptSet) => !each.keep) => {
    const goingAnyway = new Set(before.filter(goes).map(({ set }) => set.seq));
    return after
      .filter((each) => goes(each) && !goingAnyway.has(each.set.seq))
      .map(({ set }) => set.stored.id)
      .reverse();
  };
  return { after, listFreed };
}

async function requireBackup({ config }: Context, vault: Vault, selector: string) {
  assertStoreOfNetwork({ name: vault.url, network: (await readVaultFormat(vault))?.network }, config.network);
  const [name = ''] = selector.split('/');
  if ((await listVaultSubfolderNames(vault, 'chain')).includes(name))
    throw new UsageError(`${name} is a chain, and none of its backups expires`, 'It needs no hold.');
  return requireSetBySelector(vault, selector);
}

function parseReason(text = ''): string {
  const reason = toPrintableLine(text).trim();
  if (reason.length <= MAX_HOLD_REASON_LENGTH) return reason;
  throw new UsageError(`--reason may have ${MAX_HOLD_REASON_LENGTH} characters`, 'Shorten it.');
}

const createExpiredError = (id: string): UsageError =>
  new UsageError(`${id} has expired, so there is nothing to hold`, '`ledgerhold list --kept` shows the others.');

async function openWriter(ctx: Context) {
  const vault = await openWritableVault(ctx.config.vault, ctx);
  const signer = await openSigner(ctx);
  if (await isNewMachine(ctx, vault))
    throw new UsageError(
      'this machine’s key has signed nothing in the vault, so retention would not trust its signature',
      'Run this on the machine that takes the backups.',
    );
  return { vault, signer, clock: ctx.clock };
}
