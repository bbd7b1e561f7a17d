import type { VaultLocation } from '#config/schema.ts';
import { LedgerholdError } from '#core/errors.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { withHangingDiskGuard } from '#local/disk/hanging-disk.ts';
import { isVaultDiskFullError, withReserveReleaseOnDiskFull } from '#local/disk/reserve.ts';
import { filterConcurrent } from '#vault/access/concurrency.ts';
import {
  CopyDamaged,
  CopyRefused,
  copyMissingVaultObjects,
  type NodeFailureHandler,
} from '#vault/copies/copy-vault.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { VaultOutdated } from '#vault/members/compare-logs.ts';
import { expireBackupsInSecondVault, type SecondVaultScope } from '../../prune/retention.ts';
import { listNodesCopiedHere, mayDeleteCopies, ownsCopies } from '../../prune/second-vault.ts';
import { findOpenFill } from '../../restore/records/fills.ts';
import { withBackgroundRateLimit } from '../../shared/transfer/background-rate.ts';
import { createCopyProgress } from '../../shared/transfer/copy-progress.ts';
import { runAsTransfer } from '../../shared/transfer/outages.ts';
import { openJanitor, openWritableVault } from '../../shared/vaults.ts';
import type { ServeContext } from '../context.ts';

export interface SyncRequest {
  /** Default: all. */
  readonly nodes?: readonly string[] | undefined;
  /** Compares every document that was copied before. The read-back reads the other files. */
  readonly isRecheck?: boolean;
  readonly appliesRetention?: boolean;
}

export interface SyncResult {
  /** For the log. */
  readonly lines: string[];
  /** By node: why its copy or retention has failed. */
  readonly failures: Map<string, LedgerholdError>;
}

interface Sync extends SyncRequest, SyncResult {
  readonly ctx: ServeContext;
  readonly location: VaultLocation;
  readonly second: Vault;
  readonly total: { objects: number; bytes: number };
}

/** Copies to the second vault, if the config has one. Rejects only for a failure that concerns all nodes. */
export async function syncSecondVault(
  base: ServeContext,
  signal: AbortSignal,
  request: SyncRequest,
): Promise<SyncResult> {
  const location = base.config.secondVault;
  if (location === undefined) return { lines: [], failures: new Map() };

  const run = (stop: AbortSignal) => {
    const ctx = { ...base, signal: stop, vault: withBackgroundRateLimit(base, base.vault, stop) };
    return runAsTransfer(ctx, () => runSync(ctx, location, request));
  };
  return location.folder === undefined ? run(signal) : withHangingDiskGuard(base.path(location.folder), signal, run);
}

async function runSync(ctx: ServeContext, location: VaultLocation, request: SyncRequest): Promise<SyncResult> {
  if ((await findOpenFill(ctx)) !== undefined)
    return { lines: ['nothing is copied until the first vault is filled'], failures: new Map() };

  const second = withBackgroundRateLimit(ctx, await openWritableVault(location, ctx), ctx.signal);
  const total = { objects: 0, bytes: 0 };
  const sync: Sync = { ...request, ctx, location, second, total, lines: [], failures: new Map() };

  let sharedError = await tryCopy(sync, 'complete');
  while ([sharedError, ...sync.failures.values()].some(isVaultDiskFullError) && (await freeSpace(sync))) {
    sync.failures.clear();
    // An old backup that does not fit must not be copied and removed in turns.
    sharedError = await tryCopy(sync, 'record-only');
  }
  if (total.objects > 0) sync.lines.push(`${formatCount(total.objects, 'object')} copied, ${formatBytes(total.bytes)}`);

  if (request.appliesRetention === true && allowsRetention(sharedError)) {
    const skipped = [...sync.failures].filter(([, error]) => !allowsRetention(error)).map(([node]) => node);
    await expire(sync, { nodes: request.nodes, skipped });
  }
  if (sharedError !== undefined) throw sharedError;
  return { lines: sync.lines, failures: sync.failures };
}

/** A damaged or cold file stops no other backup from being copied, so without retention the disk would fill up. */
const allowsRetention = (error: LedgerholdError | undefined): boolean =>
  error === undefined || [CopyDamaged, CopyRefused, ColdObject].some((each) => error instanceof each);

/** Resolves to the error that concerns all nodes, if there is one. */
async function tryCopy(sync: Sync, tracking: 'complete' | 'record-only'): Promise<LedgerholdError | undefined> {
  const { ctx, location, second, nodes, isRecheck, total, failures } = sync;

  try {
    await copyMissingVaultObjects(ctx.vault, second, {
      signal: ctx.signal,
      tracking,
      janitor: mayDeleteCopies(ctx.config, location) ? await openJanitor(location, ctx) : undefined,
      progress: createCopyProgress(ctx, 'second vault: copied'),
      onObject: (_, size) => {
        total.objects += 1;
        total.bytes += size;
      },
      onNodeFailure: (node, error) => void failures.set(node, error),
      ...(nodes && { nodes }),
      ...(isRecheck && { recheck: 'documents' }),
    });
    return undefined;
  } catch (error) {
    if (ctx.signal.aborted || !(error instanceof LedgerholdError)) throw error;
    return error;
  }
}

/** Resolves to false if retention frees nothing on the full disk. */
async function freeSpace(sync: Sync): Promise<boolean> {
  const { ctx, location, appliesRetention } = sync;
  if (location.folder === undefined || appliesRetention !== true) return false;

  // Each node's tombstones come before its new files, so even a copy that fails brings them.
  const second = withReserveReleaseOnDiskFull(sync.second, ctx.path(location.folder));
  const failures = new Map<string, LedgerholdError>();
  await tryCopy(
    { ...sync, second, failures, isRecheck: false, nodes: await listVaultSubfolderNames(ctx.vault) },
    'record-only',
  );

  const skipped = [...failures].filter(([, error]) => error instanceof VaultOutdated).map(([node]) => node);
  return expire(sync, { skipped, isFull: true });
}

/** Resolves to true if anything was removed. */
async function expire({ ctx, second, location, lines, failures }: Sync, scope: SecondVaultScope): Promise<boolean> {
  const onNodeFailure: NodeFailureHandler = (node, error) => void failures.set(node, failures.get(node) ?? error);
  const nodes = await filterConcurrent(scope.nodes ?? listNodesCopiedHere(ctx.config), (node) => ownsCopies(ctx, node));
  const done = await expireBackupsInSecondVault(ctx, second, location, ctx.signal, { ...scope, nodes, onNodeFailure });

  lines.push(...done);
  return done.length > 0;
}
