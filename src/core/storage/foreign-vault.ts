import { defineError } from '../errors.ts';

/** The vault belongs to another network. */
export const ForeignVault = defineError('ForeignVault', 'usage');

/** A vault, or an account with copies of snapshots. */
export interface BackupStore {
  readonly name: string;
  /** The network that it belongs to. Undefined while it is empty. */
  readonly network: string | undefined;
}

/** Throws `ForeignVault` if the store belongs to another network. */
export function assertStoreOfNetwork({ name, network: owner }: BackupStore, network: string, remedy?: string): void {
  if (owner === undefined || owner === network) return;
  throw new ForeignVault(
    `the vault ${name} belongs to network ${owner}, not ${network}`,
    remedy ?? 'Use one vault for each network, or correct `network` in the config.',
  );
}
