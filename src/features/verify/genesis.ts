import { existsSync } from 'node:fs';
import type { EthereumNode } from '#config/nodes.ts';
import { toPublicGenesis } from '#core/chain/public-genesis.ts';
import { LedgerholdError } from '#core/errors.ts';
import { MAX_JSON_FILE_BYTES } from '#core/parsing/input-limits.ts';
import { describeJsonError, tryParseJson } from '#core/parsing/json.ts';
import type { Vault } from '#core/vault.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { readGenesisRules } from '#protocols/ethereum/genesis/rules.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { pickStorageArgs } from '#protocols/ethereum/restore/storage.ts';
import { type Consensus, describeGenesisFormError, parseConsensus } from '#protocols/ethereum/seals/consensus.ts';
import { OtherGenesis } from '#protocols/ethereum/seals/errors.ts';
import { findGenesisProblems } from '#protocols/ethereum/seals/verify-genesis.ts';
import { isGenesisStorable, readStoredGenesis } from '#vault/chain/genesis.ts';
import type { LoadedConfig } from '../shared/config.ts';
import type { BaseContext } from '../shared/context.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import { UsageError } from '../shared/usage-error.ts';
import { createSealThreadOptions } from './threads.ts';

export interface Genesis {
  readonly text: string;
  readonly genesis: object;
  readonly consensus: Consensus;
}

/** Reads the genesis file of a network. `displayName` is for messages. Rejects with `UsageError`. */
export async function readGenesis(file: string, displayName: string): Promise<Genesis> {
  return parseGenesis(await readGenesisText(file, displayName), displayName);
}

/** Throws `UsageError`. */
export function parseGenesis(text: string, displayName = 'in the vault'): Genesis {
  const genesis = parseGenesisJson(text, displayName);
  const consensus = parseConsensus(genesis);
  if (consensus === undefined)
    throw createGenesisError(displayName, `is not a genesis: ${describeGenesisFormError(genesis)}`);
  return { text, genesis: genesis as object, consensus };
}

/** Like `readGenesis`, for a file that only a client has to understand. */
export async function readGenesisJson(file: string, displayName = file): Promise<unknown> {
  return parseGenesisJson(await readGenesisText(file, displayName), displayName);
}

const readGenesisText = (file: string, displayName: string): Promise<string> =>
  readTextFile(file, MAX_JSON_FILE_BYTES).catch((error: NodeJS.ErrnoException) => {
    const problem = error.code === 'ENOENT' ? 'is missing' : `cannot be read: ${error.code ?? error.message}`;
    throw createGenesisError(displayName, problem);
  });

export function parseGenesisJson(text: string, displayName: string): unknown {
  const genesis = tryParseJson(text);
  if (genesis === undefined) throw createGenesisError(displayName, `is not JSON: ${describeJsonError(text)}`);
  return genesis;
}

const createGenesisError = (displayName: string, problem: string): UsageError =>
  new UsageError(`the genesis ${displayName} ${problem}`, 'Give the genesis file of the network.');

/** Reads the config's genesis file, or the vault's copy if the file is gone. Rejects with `UsageError`. */
export async function readConfiguredGenesis(
  { path }: LoadedConfig,
  file: string,
  readStored: () => Promise<string | undefined>,
): Promise<Genesis> {
  const stored = existsSync(path(file)) ? undefined : await readStored();
  return stored === undefined ? readGenesis(path(file), file) : parseGenesis(stored);
}

/** Returns the consensus of a genesis. Rejects with `OtherGenesis` if block 0, the first of `blocks`, does not match. */
export async function readVerifiedConsensus(
  { genesis, consensus }: Genesis,
  blocks: AsyncIterable<Uint8Array>,
): Promise<Consensus> {
  const [other] = await findGenesisProblems(genesis, blocks);
  if (other !== undefined) throw new OtherGenesis(other.text);
  return consensus;
}

/** Reads genesis files by chain. Each entry is `CHAIN=FILE`, or `FILE` for the only chain. Rejects with `UsageError`. */
export async function readGenesisFiles(
  ctx: BaseContext,
  entries: readonly string[],
  chains: readonly string[],
): Promise<ReadonlyMap<string, Genesis>> {
  if (chains.length === 0)
    throw new UsageError('--genesis is for a chain, and this vault has none', 'Check the vault’s address.');
  const geneses = new Map<string, Genesis>();
  for (const entry of entries) {
    const named = chains.find((each) => entry.startsWith(`${each}=`));
    const chain = named ?? (chains.length === 1 ? chains[0] : undefined);
    if (chain === undefined || geneses.has(chain)) {
      const remedy = `Give one file for a chain, as CHAIN=FILE. This vault has ${chains.join(', ')}.`;
      throw new UsageError(`it is not clear which chain ${entry} is the genesis of`, remedy);
    }
    const file = named === undefined ? entry : entry.slice(named.length + 1);
    geneses.set(chain, await readGenesis(ctx.resolvePath(file), file));
  }
  return geneses;
}

/**
 * Adds the genesis that the config names, and its rules for seals. If it is unusable, the backup continues with a
 * warning; `doctor` and `verify --deep` fail.
 */
export async function addConfiguredGenesis(
  source: ChainSource,
  config: LoadedConfig,
  { name, restore }: EthereumNode,
  { vault, signal, report }: Pick<BaseContext, 'signal' | 'report'> & { readonly vault: Vault },
): Promise<ChainSource> {
  if (restore?.genesis === undefined) return source;
  const warn = (text: string) => report({ type: 'warning', message: `${name}: ${text}` });
  const readStored = async () => (await readStoredGenesis(vault, name, await readConfigPublicKeys(config)))?.value.text;
  try {
    const found = await readConfiguredGenesis(config, restore.genesis, readStored);
    const consensus = await readVerifiedConsensus(found, source.monitor.streamBlocks(0, 0, signal));
    const genesis = toPublicGenesis(found.text);
    if (!isGenesisStorable(genesis)) warn('the genesis is too large to be backed up. Keep a copy on another machine.');
    const { createSealRules } = await import('#protocols/ethereum/seals/seal-check.ts');
    const sealRules = await createSealRules(await createKeccak256(), consensus, createSealThreadOptions());
    const headerRules = readGenesisRules(source.client, genesis);
    return { ...source, genesis, sealRules: { ...sealRules, headerRules }, storageArgs: pickStorageArgs(restore.args) };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    warn(`the blocks’ signatures are not checked: ${error.message}`);
    return source;
  }
}
