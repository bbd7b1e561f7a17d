import { dropFailure, readOrElse } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { isSameVault, type Vault } from '#core/vault.ts';
import { memoizeSuccesses } from '#io/async/memoize.ts';
import { CheckTimedOut, withTimeLimit } from '#io/async/time-limit.ts';
import { createLeaseHolderId, markHolderFailed } from '#local/holder.ts';
import { listKeys } from '#vault/access/listing.ts';
import { appendFillRecord, FILL_PREFIX, type FillRecord, readOpenFill } from '#vault/catch-up/fill-log.ts';
import { viewAsFilled } from '#vault/catch-up/filled-view.ts';
import { removeObject } from '#vault/files/remove.ts';
import { isSignedByTrustedKey, resolveTrustedKeys } from '#vault/logs/trust.ts';
import { openSigner } from '../../shared/config.ts';
import { type Context, createContext } from '../../shared/context.ts';
import { readConfigPublicKeys } from '../../shared/signing-keys.ts';
import {
  formatVaultLocation,
  openJanitor,
  openVault,
  openVaultAt,
  openVaultToFill,
  parseVaultLocation,
} from '../../shared/vaults.ts';
import { viewCopyForRecovery } from '../shared/recover-copy.ts';
import { readUnlessVaultLost } from '../shared/unread.ts';

/** The unfinished fill of the first vault. A record without a trusted signature waits, and names no copy. */
export async function findOpenFill(ctx: Context): Promise<FillRecord | undefined> {
  if (ctx.config.aws !== undefined) return undefined;
  const vault = await openVault(ctx.config.vault, ctx);
  const fill = await readOpenFill(vault);
  if (fill === undefined) return undefined;

  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- without keys the record is not trusted, and its fill waits
  const publicKeys = await readOrElse(
    () => readConfigPublicKeys(ctx),
    () => [],
  );
  const isTrusted = await isSignedByTrustedKey(vault, await resolveTrustedKeys(vault, publicKeys), fill);
  return isTrusted ? fill.value : { ...fill.value, state: 'refused', request: {} };
}

const ANSWER_SECONDS = 10;

/** Like `findOpenFill`, but undefined if the first vault does not answer: a recovery may not need it. */
export async function tryFindOpenFill(ctx: Context): Promise<FillRecord | undefined> {
  const openFirst = () => openVault(ctx.config.vault, ctx);
  const find = () => readUnlessVaultLost(openFirst, () => findOpenFill(ctx));
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a recovery must work without a first vault that does not answer
  return withTimeLimit(ANSWER_SECONDS, ctx.signal, find).catch(dropFailure(CheckTimedOut));
}

export interface FillJournal {
  /** Makes backups and retention wait. */
  record(state: Exclude<FillRecord['state'], 'ended'>): Promise<void>;
  /** Does nothing unless a fill is open. */
  end(): Promise<void>;
  /** Says that this process no longer works on the fill, although it may live on. */
  release(): void;
}

/** A deployment on AWS has no such records, because its steps may not read them. */
export function openFillJournal(ctx: Context, request: FillRecord['request'] = {}): FillJournal {
  const { vault: location, aws } = ctx.config;
  const holder = createLeaseHolderId();
  const openToFill = memoizeSuccesses<void, Vault>(() => openVaultToFill(location, ctx));
  let hasRecorded = false;
  const toAbsolute = (address: string) =>
    formatVaultLocation(parseVaultLocation(address, ctx.resolvePath('.')), String);

  const append = async (state: FillRecord['state']): Promise<void> => {
    if (aws !== undefined) return;
    const { from, isAutomatic = false, skipDamaged = false } = request;
    const stored = { ...(from && { from: from.map(toAbsolute) }), isAutomatic, skipDamaged };
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the key may be lost with the node, and an unsigned record only waits
    const signer = await readOrElse(
      () => openSigner(ctx),
      () => undefined,
    );
    const fields = { state, holder, request: stored, at: toInstant(ctx.clock.now()) };
    await appendFillRecord(await openToFill(), fields, signer);
    hasRecorded = state !== 'ended';
  };

  const end = async (): Promise<void> => {
    if (!hasRecorded && (await findOpenFill(ctx)) === undefined) return;
    // A bucket may forbid deletions.
    if (location.folder === undefined) return append('ended');

    const janitor = await openJanitor(location, ctx);
    for (const key of await listKeys(await openVault(location, ctx), FILL_PREFIX))
      await removeObject(janitor, key, { code: 'fill-ended' });
  };
  return { record: append, end, release: () => markHolderFailed(holder) };
}

/** A context in which the first vault appears as if it were filled from `copy`. */
export async function readThroughCopy(ctx: Context, copy: Vault): Promise<Context> {
  const filledView = await viewAsFilled(await openVault(ctx.config.vault, ctx), await viewCopyForRecovery(ctx, copy));
  return createContext({ ...ctx, filledView }, ctx.findConfig() ?? ctx, ctx.access);
}

/** For the commands that accompany a recovery: they must find its backup before the fill has brought it. */
export async function readThroughOpenFill(ctx: Context): Promise<Context> {
  const isFirst = async () => isSameVault(await ctx.openVault(), await openVault(ctx.config.vault, ctx));
  const openFirst = () => openVault(ctx.config.vault, ctx);
  if (ctx.access.vault !== undefined && (await readUnlessVaultLost(openFirst, isFirst)) !== true) return ctx;

  const [address] = (await tryFindOpenFill(ctx))?.request.from ?? [];
  if (address === undefined) return ctx;

  const copy = await openVaultAt(ctx, address);
  return isSameVault(copy, await ctx.openVault()) ? ctx : readThroughCopy(ctx, copy);
}
