import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { EthereumNode } from '../../../../config/nodes.ts';
import { isChainNode } from '../../../../config/order.ts';
import type { Config } from '../../../../config/schema.ts';
import type { ChainRecord } from '../../../../core/chain/chain.ts';
import { sha256 } from '../../../../io/crypto/digest.ts';
import { CLIENTS, type Client } from '../../../../protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS } from '../../../../protocols/ethereum/restore/client-commands.ts';
import { readStoredGenesis } from '../../../../vault/chain/genesis.ts';
import type { VaultContext } from '../../../shared/context.ts';
import { writeNewFile } from '../../../shared/system/new-file.ts';
import { resolveProgramPath } from '../../../shared/system/paths.ts';
import { UsageError } from '../../../shared/usage-error.ts';

/** Options for a client. Each replaces the value of the config. */
export interface ClientOverrides {
  readonly client?: Client;
  readonly binary?: string | undefined;
  readonly genesis?: string | undefined;
  /** Takes the vault's genesis even if the config's file is there. */
  readonly prefersStored?: boolean;
}

export interface ClientSettings {
  readonly client: Client;
  /** The version that the monitor ran at the last backup. */
  readonly version: string | undefined;
  /** A path, or the name of a program on PATH. */
  readonly binary: string;
  /** The absolute path of the genesis file; undefined if none is known. */
  readonly genesis: string | undefined;
  /** The text of the vault's genesis, if it is to be used: no file is known, or the config's is gone. */
  readonly storedGenesis: string | undefined;
  readonly args: readonly string[];
}

export const findChainNode = (config: Config | undefined, node: string): EthereumNode | undefined =>
  config?.nodes.filter(isChainNode).find(({ name }) => name === node);

/**
 * Resolves a chain's client settings: from `overrides`, else from the config, else from the newest record, which is
 * read only if needed.
 */
export async function resolveClientSettings(
  ctx: VaultContext,
  overrides: ClientOverrides,
  chainName: string,
  readNewestRecord: () => Promise<Pick<ChainRecord, 'client'> | undefined>,
): Promise<ClientSettings> {
  const configured = ctx.findConfig();
  const node = findChainNode(configured?.config, chainName);
  const client = overrides.client ?? node?.client ?? findSupportedClientByName((await readNewestRecord())?.client);
  if (client === undefined) {
    throw new UsageError(`the client for ${chainName} is unknown`, `Name it with --client: ${CLIENTS.join(', ')}.`);
  }
  const { genesis, binary, args = [] } = node?.restore ?? {};
  const defaultGenesis = genesis === undefined ? undefined : configured?.path(genesis);
  const defaultBinary =
    configured && binary !== undefined ? resolveProgramPath(binary, configured.path) : CLIENT_COMMANDS[client].program;
  const hasFile =
    overrides.genesis !== undefined ||
    (overrides.prefersStored !== true && defaultGenesis !== undefined && existsSync(defaultGenesis));
  const stored = (await readStoredGenesis(await ctx.openVault(), chainName, await ctx.readTrustedKeys()))?.value;
  return {
    client,
    version: client === (node?.client ?? client) ? stored?.clientVersion : undefined,
    storedGenesis: hasFile ? undefined : stored?.text,
    binary: overrides.binary === undefined ? defaultBinary : resolveProgramPath(overrides.binary, ctx.resolvePath),
    genesis: overrides.genesis === undefined ? defaultGenesis : ctx.resolvePath(overrides.genesis),
    args: node === undefined && client === (await readNewestRecord())?.client ? (stored?.storageArgs ?? []) : args,
  };
}

const findSupportedClientByName = (name: string | undefined) => CLIENTS.find((each) => each === name);

/** Returns the path of the genesis file. Throws `UsageError` if there is none. */
export function requireGenesis({ genesis }: Pick<ClientSettings, 'genesis'>): string {
  if (genesis !== undefined) return genesis;
  throw new UsageError(
    'the genesis file of the chain is missing',
    'Give the file that its nodes run with: --genesis FILE, or `restore.genesis` in the config.',
  );
}

/** Resolves to the path of the genesis. The vault's is written into `folder`, where later plans find it. */
export async function provideGenesisFile(
  { report }: VaultContext,
  { genesis, storedGenesis }: ClientSettings,
  folder: string,
): Promise<string | undefined> {
  if (storedGenesis === undefined) return genesis;
  const path = join(folder, `genesis-${sha256(Buffer.from(storedGenesis)).slice(0, 8)}.json`);
  if ((await readFile(path, 'utf8').catch(() => undefined)) !== storedGenesis) await writeNewFile(path, storedGenesis);
  report({ type: 'progress', message: `the genesis from the vault is in ${path}` });
  return path;
}
