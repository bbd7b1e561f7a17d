import type { Config, VaultLocation } from '#config/schema.ts';
import { formatLockPolicy, type LockPolicy, toLockPolicy } from '#core/storage/object-lock.ts';
import type { LoadedConfig } from '../config.ts';
import { createStateStore } from '../state.ts';
import { formatVaultLocation, isReadOnly, isSelfHosted } from '../vaults.ts';

/** A vault whose locks `serve` renews. */
export interface RenewedVault {
  readonly location: VaultLocation;
  readonly policy: LockPolicy;
  /** The config has no `objectLock`, so the bucket's setting decides whether there are locks. */
  readonly isDefault: boolean;
  /** Changes with the address and the policy, so that every lock is then set again. */
  readonly id: string;
}

export function listRenewedVaults(config: Config): RenewedVault[] {
  return [config.vault, config.secondVault].flatMap((location) => {
    if (location?.s3 === undefined || isReadOnly(location) || !isSelfHosted(location, config)) return [];
    const { objectLock } = location.s3;
    if (objectLock === 'none') return [];

    const policy = toLockPolicy(objectLock, 'self-hosted');
    const id = `${formatVaultLocation(location, String)} ${formatLockPolicy(policy)}`;
    return policy.renew === true ? { location, policy, isDefault: objectLock === undefined, id } : [];
  });
}

export interface RenewalState {
  /** By this machine's clock, in milliseconds. */
  readonly triedAt: number;
  /** When the last complete renewal began, by the store's clock. */
  readonly renewedAt?: string | undefined;
  /** The bucket's setting rules out the default locks. */
  readonly isOff?: boolean;
  /** Names the files of kept backups that had no lock. */
  readonly unlocked?: string | undefined;
  readonly failure?: { readonly message: string; readonly remedy: string };
}

/** By `RenewedVault.id`. It is in the state folder, so that a check makes no request for it. */
export const openRenewalStates = (ctx: LoadedConfig) =>
  createStateStore<Readonly<Record<string, RenewalState>>>(ctx, 'lock-renewals.json');
