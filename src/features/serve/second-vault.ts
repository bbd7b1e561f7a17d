import type { VaultLocation } from '../../config/schema.ts';
import { ignoreError, LedgerholdError } from '../../core/errors.ts';
import { formatBytes } from '../../core/format-bytes.ts';
import { formatCount } from '../../core/format-count.ts';
import { isSameVault, type Vault } from '../../core/vault.ts';
import { withHangingDiskGuard } from '../../local/hanging-disk.ts';
import { isVaultDiskFullError, withReserveReleaseOnDiskFull } from '../../local/reserve.ts';
import { CopyDamaged, CopyRefused, copyMissingVaultObjects } from '../../vault/copies/copy-vault.ts';
import { listVaultSubfolderNames } from '../../vault/manifests.ts';
import { expireBackupsInSecondVault } from '../prune/retention.ts';
import { findOpenFill } from '../restore/records/fills.ts';
import { selectNamedOrEnabledNodes } from '../shared/config.ts';
import { createCopyProgress } from '../shared/copy-progress.ts';
import { runAsTransfer } from '../shared/outages.ts';
import { createStateStore } from '../shared/state.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openJanitor, openVault, openWritableVault } from '../shared/vaults.ts';
import type { ServeContext } from './context.ts';
import type { SlotSteps } from './slot-work.ts';

/** Creates the step that copies to the second vault. Undefined if the config has none. */
export async function createSecondVaultCopyStep(ctx: ServeContext): Promise<SlotSteps['copy']> {
  const { vault } = ctx;
  const { secondVault } = ctx.config;
  if (secondVault === undefined) return undefined;
  const second = await openVault(secondVault, ctx);
  if (isSameVault(second, vault)) {
    throw new UsageError(`vault and secondVault are both ${vault.url}`, 'Use another place for secondVault.');
  }
  const { folder } = secondVault;
  const withWeeklyRecheck = createWeeklyRecheck(ctx);
  return (signal, due) =>
    withWeeklyRecheck((isRecheck) => {
      const nodes = due.flatMap((each) => selectNamedOrEnabledNodes(ctx.config, each)).map(({ name }) => name);
      const copy = (signal: AbortSignal) =>
        runAsTransfer({ ...ctx, signal }, () =>
          syncSecondVault(ctx, secondVault, signal, isRecheck ? undefined : nodes),
        );
      return folder === undefined ? copy(signal) : withHangingDiskGuard(ctx.path(folder), signal, copy);
    });
}

const RECHECK_INTERVAL_MS = 7 * 86_400_000;

/** Tells `work` when a week has passed since the last recheck that succeeded. The first copy starts the first week. */
function createWeeklyRecheck(ctx: ServeContext) {
  const store = createStateStore<{ readonly at: number }>(ctx, 'second-vault-recheck.json');
  let last: number | undefined;
  // Without a state folder, only a process that runs for a week rechecks.
  const ignoreStateError = ignoreError(LedgerholdError);
  return async <T>(work: (isRecheck: boolean) => Promise<T>): Promise<T> => {
    last ??= (await store.read().catch(ignoreStateError))?.at;
    const at = ctx.clock.now().getTime();
    const isRecheck = last !== undefined && Math.abs(at - last) >= RECHECK_INTERVAL_MS;
    const result = await work(isRecheck);
    if (last !== undefined && !isRecheck) return result;
    last = at;
    await store.write({ at }).catch(ignoreStateError);
    return result;
  };
}

/** Without `nodes`, copies all nodes and compares every document. The read-back reads the other files. */
async function syncSecondVault(
  ctx: ServeContext,
  location: VaultLocation,
  signal: AbortSignal,
  nodes: readonly string[] | undefined,
): Promise<string[]> {
  if ((await findOpenFill(ctx)) !== undefined) return ['nothing is copied until the first vault is filled'];

  const second = await openWritableVault(location, ctx);
  const total = { objects: 0, bytes: 0 };
  const onObject = (_: string, size: number) => {
    total.objects += 1;
    total.bytes += size;
  };
  // Without a retention of its own, this machine should not have permission to delete from a second bucket.
  const mayDelete = location.folder !== undefined || ctx.config.secondVault?.retention !== undefined;
  const janitor = mayDelete ? await openJanitor(location, ctx) : undefined;
  const options = { signal, onObject, janitor, progress: createCopyProgress(ctx, 'second vault: copied') };
  const copy = (to: Vault, only: readonly string[] | undefined) =>
    copyMissingVaultObjects(ctx.vault, to, { ...options, ...(only ? { nodes: only } : { recheck: 'documents' }) });
  const expire = (only: readonly string[] | undefined, isFull = false) =>
    expireBackupsInSecondVault(ctx, second, location, signal, { nodes: only, isFull });
  const lines: string[] = [];
  for (let isCopied = false; !isCopied; ) {
    try {
      await copy(second, nodes);
      isCopied = true;
    } catch (error) {
      // Damage stops no other backup from being copied, so the disk would fill up.
      if (error instanceof CopyDamaged || error instanceof CopyRefused) await expire(nodes);
      if (location.folder === undefined || !isVaultDiskFullError(error)) throw error;
      // Each node's tombstones come before its new files, so even a copy that fails brings them.
      const reserved = withReserveReleaseOnDiskFull(second, ctx.path(location.folder));
      for (const node of await listVaultSubfolderNames(ctx.vault))
        await copy(reserved, [node]).catch(ignoreError(LedgerholdError));
      const freed = await expire(undefined, true);
      if (freed.length === 0) throw error;
      lines.push(...freed);
    }
  }
  if (total.objects > 0) lines.push(`${formatCount(total.objects, 'object')} copied, ${formatBytes(total.bytes)}`);
  return [...lines, ...(await expire(nodes))];
}
