import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { EthereumNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import type { ChainRecord } from '#core/chain/chain.ts';
import type { ClientContainer } from '#core/restore/client-container.ts';
import type { ClientOverrides } from '#features/restore/contracts/chain.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { writeNewFile } from '#features/shared/system/new-file.ts';
import { resolveProgramPath } from '#features/shared/system/paths.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { CLIENTS, type Client } from '#protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { readStoredGenesis } from '#vault/chain/genesis.ts';
import { resolveContainer } from './container.ts';

export interface ClientSettings {
  readonly client: Client;
  /** The version that the monitor ran at the last backup. */
  readonly version: string | undefined;
  /** A path, or the name of a program on PATH. */
  readonly binary: string;
  /** Present if `binary` is a program of an image. */
  readonly container?: ClientContainer | undefined;
  /** The absolute path of the genesis file; undefined if none is known. */
  readonly genesis: string | undefined;
  /** The text of the vault's genesis, if it is to be used: no file is known, or the config's is gone. */
  readonly storedGenesis: string | undefined;
  readonly args: readonly string[];
}

type ClientFiles = Pick<ClientSettings, 'binary' | 'container' | 'genesis'>;
type ReadNewestRecord = () => Promise<Pick<ChainRecord, 'client'> | undefined>;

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
  readNewestRecord: ReadNewestRecord,
): Promise<ClientSettings> {
  const configured = ctx.findConfig();
  const node = findChainNode(configured?.config, chainName);
  const client = overrides.client ?? node?.client ?? requireSupportedClient(chainName, await readNewestRecord());

  const defaults = resolveDefaultPaths(configured, node, client);
  const usesFile = usesGenesisFile(overrides, defaults.genesis);
  const stored = (await readStoredGenesis(await ctx.openVault(), chainName, await ctx.readTrustedKeys()))?.value;
  const { binary, container, genesis } = overridePaths(ctx, defaults, overrides);

  // The stored version is that of the config's client.
  const isOtherClient = node?.client !== undefined && node.client !== client;
  return {
    client,
    version: isOtherClient ? undefined : stored?.clientVersion,
    storedGenesis: usesFile ? undefined : stored?.text,
    binary,
    ...(container && { container }),
    genesis,
    args: await chooseArgs(node, client, stored?.storageArgs, readNewestRecord),
  };
}

/** Without a config, the stored arguments apply if the client is the one that was backed up. */
async function chooseArgs(
  node: EthereumNode | undefined,
  client: Client,
  storedArgs: readonly string[] | undefined,
  readNewestRecord: ReadNewestRecord,
): Promise<readonly string[]> {
  if (node !== undefined) return node.restore?.args ?? [];

  const isBackedUpClient = client === (await readNewestRecord())?.client;
  return isBackedUpClient ? (storedArgs ?? []) : [];
}

/** The config's program and genesis file. The program defaults to the client's usual name. */
function resolveDefaultPaths(
  configured: LoadedConfig | undefined,
  node: EthereumNode | undefined,
  client: Client,
): ClientFiles {
  const { program } = CLIENT_COMMANDS[client];
  if (configured === undefined) return { genesis: undefined, binary: program };

  const { genesis } = node?.restore ?? {};
  return {
    genesis: genesis === undefined ? undefined : configured.path(genesis),
    ...resolveProgram(client, node?.restore, configured.path),
  };
}

/** The client that a config names: a program on this machine, or one of an image. */
export function resolveProgram(
  client: Client,
  restore: EthereumNode['restore'],
  resolvePath: (path: string) => string,
): Pick<ClientSettings, 'binary' | 'container'> {
  const { binary = CLIENT_COMMANDS[client].program, container } = restore ?? {};
  if (container === undefined) return { binary: resolveProgramPath(binary, resolvePath) };

  return { binary, container: resolveContainer(container, resolvePath) };
}

const overridePaths = (
  ctx: VaultContext,
  defaults: ClientFiles,
  { binary, genesis }: ClientOverrides,
): ClientFiles => ({
  binary: binary === undefined ? defaults.binary : resolveProgramPath(binary, ctx.resolvePath),
  container: binary === undefined ? defaults.container : undefined,
  genesis: genesis === undefined ? defaults.genesis : ctx.resolvePath(genesis),
});

/** Whether a file takes precedence over the vault's genesis. */
function usesGenesisFile({ genesis, prefersStored }: ClientOverrides, configuredFile: string | undefined): boolean {
  if (genesis !== undefined) return true;
  return prefersStored !== true && configuredFile !== undefined && existsSync(configuredFile);
}

function requireSupportedClient(chainName: string, record: Pick<ChainRecord, 'client'> | undefined): Client {
  const client = CLIENTS.find((each) => each === record?.client);
  if (client !== undefined) return client;
  throw new UsageError(`the client for ${chainName} is unknown`, `Name it with --client: ${CLIENTS.join(', ')}.`);
}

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
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- writing the file reports the failure
  if ((await readFile(path, 'utf8').catch(() => undefined)) !== storedGenesis) await writeNewFile(path, storedGenesis);
  report({ type: 'progress', message: `the genesis from the vault is in ${path}` });
  return path;
}
