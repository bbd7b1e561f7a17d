import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type ClientOptions, CONFIG_FILE_OPTION, findOptionValue } from '#protocols/ethereum/restore/client-options.ts';
import {
  replaceConfigFile,
  selectImportConfig,
  selectImportOptions,
} from '#protocols/ethereum/restore/import-options.ts';
import { toHostPath } from '#protocols/ethereum/restore/mounts.ts';
import type { ChainClient } from './client.ts';
import { getMounts } from './container.ts';

/** The name of the filtered copy of the node's config file, in the work folder. */
export const CONFIG_COPY = 'client.toml';

type NodeOptions = Pick<ChainClient, 'client' | 'environment'> & {
  readonly places: Pick<ChainClient['places'], 'args' | 'container'>;
};

/** Where the config file that the options name is on this machine. Undefined if there is none, or only in an image. */
export function locateConfigFile({ client, places, environment }: NodeOptions): string | undefined {
  const name = findOptionValue(client, { args: places.args, environment }, CONFIG_FILE_OPTION[client]);
  return name === undefined ? undefined : toHostPath(getMounts(places), name);
}

/** Undefined if it cannot be read here. A wrapper around the client may still have it. */
export async function tryReadConfigFile(chain: NodeOptions): Promise<string | undefined> {
  const file = locateConfigFile(chain);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the client gets the file as it is, and a comparison says that it is unread
  return file === undefined ? undefined : readFile(file, 'utf8').catch(() => undefined);
}

/** The options of a real import. Writes a copy of the config file into the work folder, if it must be filtered. */
export async function prepareImportOptions(chain: NodeOptions & Pick<ChainClient, 'work'>): Promise<ClientOptions> {
  const { client, places, environment, work } = chain;
  const options = selectImportOptions(client, { args: places.args, environment });

  const text = selectImportConfig(client, (await tryReadConfigFile(chain)) ?? '');
  if (text === undefined) return options;

  const copy = join(work, CONFIG_COPY);
  await writeFile(copy, text, { mode: 0o600 });
  return replaceConfigFile(client, options, copy);
}
