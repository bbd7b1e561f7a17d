import type { Config, VaultLocation } from '../../../config/schema.ts';
import { formatLockPolicy, type LockPolicy, toLockPolicy } from '../../../core/storage/object-lock.ts';
import type { LoadedConfig } from '../config.ts';
import { createStateStore } from '../state.ts';
import { formatVaultLocation, isReadOnly } from '../vaults.ts';

/** A vault whose locks `serve` renews. */
export interface RenewedVault {
  readonly location: VaultLocation;
  readonly policy: LockPolicy;
  /** Changes with the address and the policy, so that every lock is then set again. */
  readonly id: string;
}

export const listRenewedVaults = ({ vault, secondVault }: Config): RenewedVault[] =>
  [vault, secondVault].flatMap((location) => {
    const objectLock = location?.s3?.objectLock;
    if (location === undefined || objectLock?.renew !== true || isReadOnly(location)) return [];
    const policy = toLockPolicy(objectLock, 'self-hosted');
    return { location, policy, id: `${formatVaultLocation(location, String)} ${formatLockPolicy(policy)}` };
  });

export interface RenewalState {
  /** By this machine's clock, in milliseconds. */
  readonly triedAt: number;
  /** When the last complete renewal began, by the store's clock. */
  readonly renewedAt?: string | undefined;
  /** Names the files of kept backups that had no lock. */
  readonly unlocked?: string | undefined;
  readonly failure?: { readonly message: string; readonly remedy: string };
}

/** By `RenewedVault.id`. It is in the state folder, so that a check makes no request for it. */
export const openRenewalStates = (ctx: LoadedConfig) =>
  createStateStore<Readonly<Record<string, RenewalState>>>(ctx, 'lock-renewals.json');
