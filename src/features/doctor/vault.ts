import { readFreeBytes } from '../../local/disk.ts';
import { ForeignVault, readVaultFormat } from '../../vault/format.ts';
import { FORMAT_KEY } from '../../vault/layout.ts';
import { readNewestSetSize } from '../../vault/sets/newest.ts';
import { formatBytes } from '../shared/format.ts';
import { probeVaultLocation } from '../shared/vaults.ts';
import { type Check, type CheckContext, type Finding, fail, ok, warn } from './check.ts';

/** The vault answers, belongs to this network, and refuses to overwrite. */
export const vaultCheck: Check = {
  id: 'vault',
  title: 'vault',
  run: async ({ vault, loaded }) => {
    const isTried = await probeVaultLocation(loaded.config.vault, loaded.path, true);
    const format = await readVaultFormat(vault);
    if (format === undefined) return [emptyVault(vault.url, isTried)];
    if (format.network !== loaded.config.network) {
      throw new ForeignVault(
        `the vault ${vault.url} belongs to network ${format.network}`,
        'Name another vault, or correct `network`.',
      );
    }
    // Writes the same bytes again: a good store refuses, and a bad one loses nothing.
    const bytes = (await vault.get(FORMAT_KEY)) ?? new Uint8Array();
    return (await vault.putOnce(FORMAT_KEY, bytes))
      ? [fail(`${vault.url} overwrites existing objects`, 'Use a store with conditional writes.')]
      : [ok(`${vault.url} answers, is ours, can be written to, and refuses to overwrite`)];
  },
};

const emptyVault = (url: string, isWritable: boolean): Finding =>
  isWritable
    ? ok(`${url} is empty, and can be written to`)
    : warn(`${url} is empty. The first run shows if it can be written to`, 'Run `ledgerhold backup`.');

/** The vault's disk has room for the next set. */
export const diskCheck: Check = {
  id: 'disk',
  title: 'free disk',
  run: async (context) => {
    const { folder } = context.loaded.config.vault;
    if (folder === undefined) return [];
    const free = await readFreeBytes(context.loaded.path(folder));
    const last = await lastSetBytes(context);
    const room = `${formatBytes(free)} free for the vault`;
    if (last === undefined) return [ok(`${room}; the size of a set is known after the first one`)];
    const text = `${room}; the newest sets need ${formatBytes(last)}`;
    if (free < last) return [fail(text, 'Free space, move the vault, or keep fewer sets (`retention`).')];
    return [free < last * 3 ? warn(text, 'Three more sets do not fit: free space, or keep fewer sets.') : ok(text)];
  },
};

/** The size of the newest sets of all nodes together; undefined if there is none. */
async function lastSetBytes({ vault, nodes }: CheckContext): Promise<number | undefined> {
  let bytes: number | undefined;
  for (const { node } of nodes) {
    const size = await readNewestSetSize(vault, node.name);
    if (size !== undefined) bytes = (bytes ?? 0) + size;
  }
  return bytes;
}
