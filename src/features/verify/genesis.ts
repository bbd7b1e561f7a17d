import type { CliContext } from '../../cli/command.ts';
import type { EthereumNode } from '../../config/nodes.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { readTextFile } from '../../io/text-file.ts';
import { createKeccak256 } from '../../protocols/ethereum/blocks/keccak.ts';
import type { ChainSource } from '../../protocols/ethereum/nodes/chain-source.ts';
import { type Consensus, parseConsensus } from '../../protocols/ethereum/seals/consensus.ts';
import { OtherGenesis } from '../../protocols/ethereum/seals/errors.ts';
import { findGenesisProblems } from '../../protocols/ethereum/seals/verify-genesis.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { UsageError } from '../shared/usage-error.ts';

export interface Genesis {
  readonly genesis: object;
  readonly consensus: Consensus;
}

/** Reads the genesis file of a network. `name` is for messages. Rejects with `UsageError`. */
export async function readGenesis(file: string, name: string): Promise<Genesis> {
  const refuse = (what: string) =>
    new UsageError(`the genesis ${name} ${what}`, 'Give the genesis file of the network.');
  const text = await readTextFile(file).catch((error: NodeJS.ErrnoException) => {
    throw refuse(error.code === 'ENOENT' ? 'is missing' : `cannot be read: ${error.code ?? error.message}`);
  });
  const genesis = jsonOf(text);
  if (typeof genesis !== 'object' || genesis === null) throw refuse('is not JSON');
  const consensus = parseConsensus(genesis);
  if (consensus === undefined) throw refuse('is not a genesis: its `config` is missing or has an unknown form');
  return { genesis, consensus };
}

/**
 * The consensus that `restore.genesis` of a node describes; undefined if there is none. `blocks` begins with block 0. Rejects
 * with `OtherGenesis` if that belongs to another genesis, and with `UsageError` if the file cannot be used.
 */
export async function consensusKnown(
  { path }: LoadedConfig,
  { restore }: EthereumNode,
  blocks: AsyncIterable<Uint8Array>,
): Promise<Consensus | undefined> {
  const file = restore?.genesis;
  if (file === undefined) return undefined;
  return await consensusFor(await readGenesis(path(file), file), blocks);
}

/** `blocks` begins with block 0. Rejects with `OtherGenesis` if that belongs to another genesis. */
export async function consensusFor(
  { genesis, consensus }: Genesis,
  blocks: AsyncIterable<Uint8Array>,
): Promise<Consensus> {
  const [other] = await findGenesisProblems(genesis, blocks);
  if (other !== undefined) throw new OtherGenesis(other.text);
  return consensus;
}

/** The files of `--genesis`, by chain: `CHAIN=FILE`, or `FILE` for the only one of `chains`. Rejects with `UsageError`. */
export async function genesisFiles(
  cwd: string,
  words: readonly string[],
  chains: readonly string[],
): Promise<ReadonlyMap<string, Genesis>> {
  if (chains.length === 0)
    throw new UsageError('--genesis is for a chain, and this vault has none', 'Check the vault’s address.');
  const given = new Map<string, Genesis>();
  for (const word of words) {
    const named = chains.find((each) => word.startsWith(`${each}=`));
    const chain = named ?? (chains.length === 1 ? chains[0] : undefined);
    if (chain === undefined || given.has(chain)) {
      const remedy = `Give one file for a chain, as CHAIN=FILE. This vault has ${chains.join(', ')}.`;
      throw new UsageError(`it is not clear which chain ${word} is the genesis of`, remedy);
    }
    const file = named === undefined ? word : word.slice(named.length + 1);
    given.set(chain, await readGenesis(resolveUserPath(cwd, file), file));
  }
  return given;
}

/**
 * If the config names the network's genesis, new blocks must be committed by its validators. A backup goes on with a file that does
 * not fit: `doctor` and `verify --deep` fail then.
 */
export async function withSealCheck(
  source: ChainSource,
  loaded: LoadedConfig,
  node: EthereumNode,
  { signal, warn }: Pick<CliContext, 'signal' | 'warn'>,
): Promise<ChainSource> {
  const consensus = await consensusKnown(loaded, node, source.monitor.streamBlocks(0, 0, signal)).catch(
    (error: unknown) => {
      if (!(error instanceof LedgerholdError)) throw error;
      warn(`${node.name}: the validators’ seals are not checked: ${error.message}`);
      return undefined;
    },
  );
  if (consensus === undefined) return source;
  const { createSealCheckFactory } = await import('../../protocols/ethereum/seals/seal-check.ts');
  return { ...source, sealCheck: await createSealCheckFactory(await createKeccak256(), consensus) };
}

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
