import { dirname, join } from 'node:path';
import type { Vault } from '#core/vault.ts';
import { createActivityCounter } from '#local/state/active-processes.ts';
import { createRateLimit, limitVaultReads, type RateLimit } from '#vault/transfer/rate-limit.ts';
import type { LoadedConfig } from '../config.ts';
import { findConfigStateFolders } from '../state.ts';

/** By rate and folder. All transfers of a process must take from one limit, whichever context they have. */
const limits = new Map<string, RateLimit>();

/** The limit of copies, read-backs and deliveries. Undefined if the config has none. A recovery must not use it. */
export function findBackgroundRateLimit(ctx: LoadedConfig): RateLimit | undefined {
  const { backgroundRateLimit: bytesPerSecond } = ctx.config;
  if (bytesPerSecond === undefined) return undefined;

  const folder = findSharedFolder(ctx);
  const id = `${bytesPerSecond} ${folder}`;
  return limits.getOrInsertComputed(id, () => createRateLimit(bytesPerSecond, createActivityCounter(folder)));
}

/** Lies beside the state folders of all configs, so that the processes of several configs divide the rate too. */
function findSharedFolder(ctx: LoadedConfig): string {
  const { current } = findConfigStateFolders(ctx);
  const isBesideConfig = current === ctx.path('.ledgerhold');
  return join(isBesideConfig ? current : dirname(current), 'transfers');
}

/** The vault from which a copy or a read-back reads. */
export function withBackgroundRateLimit(ctx: LoadedConfig, vault: Vault, signal: AbortSignal): Vault {
  const limit = findBackgroundRateLimit(ctx);
  return limit === undefined ? vault : limitVaultReads(vault, limit, signal);
}
