import { statfs } from 'node:fs/promises';
import type { VaultLocation } from '#config/schema.ts';
import { isThisMachine } from '#io/system/local-host.ts';
import { getBucketSettings } from '#stores/kinds.ts';
import type { LoadedConfig } from '../config.ts';

/** Whether the vault, and the second one if any, would be lost with this machine. `addresses` are its IP addresses. */
export async function areVaultsOnThisMachine(
  { config, path }: Pick<LoadedConfig, 'config' | 'path'>,
  addresses?: readonly string[],
): Promise<boolean> {
  const isLocal = async (location: VaultLocation): Promise<boolean> => {
    if (location.folder !== undefined) return !(await isNetworkMount(path(location.folder)));
    return isThisMachine(URL.parse(getBucketSettings(location)?.endpoint ?? '')?.hostname ?? '', addresses);
  };

  const { vault, secondVault } = config;
  return (await isLocal(vault)) && (secondVault === undefined || (await isLocal(secondVault)));
}

/** Magic numbers of Linux (`statfs(2)`): NFS, SMB (three of them), Ceph. */
const NETWORK_FILE_SYSTEMS = new Set([0x6969, 0x517b, 0xff534d42, 0xfe534d42, 0x00c36400]);

/** Whether a folder is on a network file system. False if unknown, which at worst causes a needless warning. */
export async function isNetworkMount(folder: string): Promise<boolean> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- at worst it causes a needless warning
  const found = await statfs(folder).catch(() => undefined);
  return found !== undefined && NETWORK_FILE_SYSTEMS.has(found.type);
}
