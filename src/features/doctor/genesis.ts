import { isNativeError } from 'node:util/types';
import type { EthereumNode } from '../../config/nodes.ts';
import { readTextFile } from '../../io/text-file.ts';
import { createKeccak256 } from '../../protocols/ethereum/blocks/keccak.ts';
import type { ChainNode } from '../../protocols/ethereum/nodes/chain-node.ts';
import { findEngineProblem, findGenesisDifferences } from '../../protocols/ethereum/restore/genesis-check.ts';
import { compareRules, listConfiguredNodes, USE_CURRENT_GENESIS } from '../restore/survey.ts';
import { type CheckContext, type Finding, fail, findingsOf, ok, warn } from './check.ts';

const KEEP =
  'Keep the genesis file that the nodes run with, with all transitions, outside the nodes, and name it as `restore.genesis`.';

/** A restore needs the genesis file, and the vault does not have it. A wrong file is an error of the config. */
export async function genesisFindings(
  { loaded, shell: { signal } }: CheckContext,
  node: EthereumNode,
  monitor: ChainNode,
): Promise<readonly Finding[]> {
  const { name, client, restore } = node;
  const file = restore?.genesis;
  if (file === undefined) return [warn(`${name}: a restore needs the genesis file, and the config names none`, KEEP)];
  const wrong = (what: string): Finding => ({ ...fail(`${name}: the genesis ${file} ${what}`, KEEP), exit: 2 });
  const text = await readTextFile(loaded.path(file)).catch((error: NodeJS.ErrnoException) => error);
  if (isNativeError(text)) return [wrong(text.code === 'ENOENT' ? 'is missing' : `cannot be read: ${text.code}`)];
  const genesis = jsonOf(text);
  if (genesis === undefined) return [wrong('is not JSON')];
  if (!isGenesis(genesis)) return [wrong('is not a genesis: it has no `config`')];
  const engine = findEngineProblem(genesis, client);
  if (engine !== undefined) return [wrong(engine)];
  return findingsOf(async () => {
    for await (const block of monitor.streamBlocks(0, 0, signal)) {
      const differing = findGenesisDifferences(genesis, block, await createKeccak256());
      if (differing.length > 0)
        return [wrong(`belongs to another network: ${differing.join(', ')} differ from block 0`)];
    }
    const { compared, problem } = await compareRules(listConfiguredNodes(loaded, node, signal), genesis);
    if (problem !== undefined) return [{ ...wrong(problem), remedy: USE_CURRENT_GENESIS }];
    return [ok(`${name}: the genesis ${file} gives the chain’s block 0${describeComparison(client, compared)}`)];
  });
}

function describeComparison(client: EthereumNode['client'], compared: number): string {
  if (compared === 0) return '; no node shows its rules (admin_nodeInfo), so only a drill proves them';
  const unseen = client === 'besu' ? '; Besu does not show its transitions, so only a drill proves them' : '';
  return `, and has the rules of the nodes${unseen}`;
}

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

const isGenesis = (value: unknown): value is { readonly config: object } =>
  typeof value === 'object' &&
  value !== null &&
  'config' in value &&
  typeof value.config === 'object' &&
  value.config !== null;
