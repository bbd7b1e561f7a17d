import type { EthereumNode } from '../../config/nodes.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { MAX_JSON_FILE_BYTES } from '../../core/input-limits.ts';
import { describeJsonError, tryParseJson } from '../../core/json.ts';
import { readTextFile } from '../../io/text-file.ts';
import { createKeccak256 } from '../../protocols/ethereum/blocks/keccak.ts';
import type { ChainSource } from '../../protocols/ethereum/nodes/chain-source.ts';
import { type Consensus, describeGenesisFormError, parseConsensus } from '../../protocols/ethereum/seals/consensus.ts';
import { OtherGenesis } from '../../protocols/ethereum/seals/errors.ts';
import { findGenesisProblems } from '../../protocols/ethereum/seals/verify-genesis.ts';
import type { LoadedConfig } from '../shared/config.ts';
import type { BaseContext } from '../shared/context.ts';
import { UsageError } from '../shared/usage-error.ts';
import { createSealThreadOptions } from './threads.ts';

export interface Genesis {
  readonly genesis: object;
  readonly consensus: Consensus;
}

/** Reads the genesis file of a network. `displayName` is for messages. Rejects with `UsageError`. */
export async function readGenesis(file: string, displayName: string): Promise<Genesis> {
  const genesis = await readGenesisJson(file, displayName);
  const consensus = parseConsensus(genesis);
  if (consensus === undefined)
    throw createGenesisError(displayName, `is not a genesis: ${describeGenesisFormError(genesis)}`);
  return { genesis: genesis as object, consensus };
}

/** Like `readGenesis`, for a file that only a client has to understand. */
export async function readGenesisJson(file: string, displayName = file): Promise<unknown> {
  const text = await readTextFile(file, MAX_JSON_FILE_BYTES).catch((error: NodeJS.ErrnoException) => {
    const problem = error.code === 'ENOENT' ? 'is missing' : `cannot be read: ${error.code ?? error.message}`;
    throw createGenesisError(displayName, problem);
  });
  const genesis = tryParseJson(text);
  if (genesis === undefined) throw createGenesisError(displayName, `is not JSON: ${describeJsonError(text)}`);
  return genesis;
}

const createGenesisError = (displayName: string, problem: string): UsageError =>
  new UsageError(`the genesis ${displayName} ${problem}`, 'Give the genesis file of the network.');

/**
 * Reads the consensus from a node's `restore.genesis`; undefined if the node has none. `blocks` begins with block 0.
 * Rejects with `OtherGenesis` if that block belongs to another genesis, and with `UsageError` if the file is unusable.
 */
export async function readConsensusFromNodeGenesis(
  { path }: LoadedConfig,
  { restore }: EthereumNode,
  blocks: AsyncIterable<Uint8Array>,
): Promise<Consensus | undefined> {
  const file = restore?.genesis;
  if (file === undefined) return undefined;
  return await readVerifiedConsensus(await readGenesis(path(file), file), blocks);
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
 * Adds a check that new blocks are committed by the validators, if the config names the network's genesis. If that
 * file is unusable, the backup continues with a warning; `doctor` and `verify --deep` fail.
 */
export async function addSealCheckIfGenesisConfigured(
  source: ChainSource,
  config: LoadedConfig,
  node: EthereumNode,
  { signal, report }: Pick<BaseContext, 'signal' | 'report'>,
): Promise<ChainSource> {
  const consensus = await readConsensusFromNodeGenesis(config, node, source.monitor.streamBlocks(0, 0, signal)).catch(
    (error: unknown) => {
      if (!(error instanceof LedgerholdError)) throw error;
      report({ type: 'warning', message: `${node.name}: the blocks’ signatures are not checked: ${error.message}` });
      return undefined;
    },
  );
  if (consensus === undefined) return source;
  const { createSealCheckFactory } = await import('../../protocols/ethereum/seals/seal-check.ts');
  return {
    ...source,
    sealCheck: await createSealCheckFactory(await createKeccak256(), consensus, createSealThreadOptions()),
  };
}
