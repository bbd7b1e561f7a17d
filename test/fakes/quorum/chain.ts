import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { toHex } from '#protocols/ethereum/blocks/keccak.ts';
import { toBytes } from './accounts.ts';
import { decodeBlock, type ExecutedBlock } from './blocks.ts';
import { buildGenesisBlock, detectEngine, type Genesis, type Rules, resolveValidators, verifyBlock } from './rules.ts';
import { execute } from './state.ts';

/** From block 0 on. */
export type Chain = readonly [ExecutedBlock, ...ExecutedBlock[]];

export interface Database {
  readonly genesis: Genesis;
  chain: Chain;
  /** The blocks after `chain` that a crash has left without state. They are found by number only. */
  hidden: readonly ExecutedBlock[];
}

interface Stored {
  readonly genesis: Genesis;
  readonly blocks: readonly string[];
  readonly head: number;
}

export const readHead = (chain: Chain): ExecutedBlock => chain.at(-1) ?? chain[0];

const locateDatabase = (datadir: string): string => join(datadir, 'geth/chaindata/chain.json');

export function loadDatabase(datadir: string): Database | undefined {
  const file = locateDatabase(datadir);
  if (!existsSync(file)) return undefined;
  const { genesis, blocks, head } = JSON.parse(readFileSync(file, 'utf8')) as Stored;
  const chain: [ExecutedBlock, ...ExecutedBlock[]] = [buildGenesisBlock(genesis)];
  for (const bytes of blocks) {
    const block = decodeBlock(toBytes(bytes), detectEngine(genesis.config));
    chain.push({ ...block, state: block.transactions.reduce(execute, readHead(chain).state) });
  }
  return { genesis, chain: [chain[0], ...chain.slice(1, head + 1)], hidden: chain.slice(head + 1) };
}

export const listStoredBlocks = ({ chain, hidden }: Database): ExecutedBlock[] => [...chain, ...hidden];

/** `head` is the last block whose state is saved. */
export function saveDatabase(datadir: string, database: Database, head = database.chain.length - 1): void {
  const file = locateDatabase(datadir);
  mkdirSync(dirname(file), { recursive: true });
  const blocks = listStoredBlocks(database)
    .slice(1)
    .map(({ bytes }) => toHex(bytes));
  writeFileSync(file, JSON.stringify({ genesis: database.genesis, blocks, head } satisfies Stored));
}

/**
 * Inserts blocks as one batch, and throws at the first invalid one. The longer branch wins. All new blocks of a batch
 * are checked against the validators that were in force before it.
 */
export function insertBlocks(database: Database, batch: readonly Uint8Array[], rules: Rules): void {
  let branch = database.chain;
  let validators: readonly string[] | undefined;
  for (const bytes of batch) {
    const block = decodeBlock(bytes, detectEngine(rules.config));
    const parent = branch[block.number - 1];
    if (parent?.hash !== block.parentHash) throw new Error('unknown ancestor');
    if (branch[block.number]?.hash === block.hash) continue;
    validators ??= resolveValidators(rules, branch[0], parent);
    verifyBlock(block, parent, validators, rules);
    const executed = { ...block, state: block.transactions.reduce(execute, parent.state) };
    branch = [branch[0], ...branch.slice(1, block.number), executed];
    if (branch.length <= database.chain.length) continue;
    database.chain = branch;
    database.hidden = database.hidden[0]?.hash === block.hash ? database.hidden.slice(1) : [];
  }
}

/** The file that `export` writes. Default: up to the head. */
export function exportBlocks(database: Database, first = 0, last = database.chain.length - 1): Buffer {
  return Buffer.concat(
    listStoredBlocks(database)
      .slice(first, last + 1)
      .map(({ bytes }) => bytes),
  );
}
