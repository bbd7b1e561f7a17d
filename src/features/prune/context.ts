import type { VaultLocation } from '#config/schema.ts';
import type { Vault } from '#core/vault.ts';
import { withReserveReleaseOnDiskFull } from '#local/disk/reserve.ts';
import type { Context } from '../shared/context.ts';

/** The context of retention, with the config's vault already open. */
export interface PruneContext extends Context {
  readonly vault: Vault;
}

/** Retention writes its records before it deletes, so it must be able to write on a full disk. */
export const withReserve = (ctx: Context, vault: Vault, { folder }: VaultLocation): Vault =>
  folder === undefined ? vault : withReserveReleaseOnDiskFull(vault, ctx.path(folder));
