import { TOY_GENESIS as genesis } from '#lib/trial/names.ts';
import { createKeccak256, toHex } from '#protocols/ethereum/blocks/keccak.ts';
import { encodeRlp } from '#protocols/ethereum/blocks/rlp-write.ts';
import { toHexQuantity } from '#protocols/ethereum/clients.ts';

const HEAD = 100;
const BLOCK_SECONDS = 5;

export interface RpcRequest {
  readonly id: unknown;
  readonly method: string;
  readonly params?: readonly unknown[];
}

/** Returns a function that answers like a node whose chain is the genesis and 100 empty blocks. */
export async function createToyChain(): Promise<(request: RpcRequest) => object> {
  const blocks = await buildBlocks();
  return ({ id, method, params = [] }) => {
    const number = params[0] === 'latest' || params[0] === 'finalized' ? HEAD : Number(params[0]);
    const block = blocks[number];
    const result = new Map<string, unknown>([
      ['eth_blockNumber', toHexQuantity(HEAD)],
      ['eth_getBlockByNumber', block === undefined ? null : { number: toHexQuantity(number), hash: block.hash }],
      ['debug_getRawBlock', block?.raw ?? '0x'],
    ]).get(method);
    const error = { code: -32601, message: `the method ${method} does not exist` };
    return { jsonrpc: '2.0', id, ...(result === undefined ? { error } : { result }) };
  };
}

async function buildBlocks(): Promise<{ readonly hash: string; readonly raw: string }[]> {
  const keccak = await createKeccak256();
  const noUncles = keccak(encodeRlp([]));
  const emptyTrie = keccak(encodeRlp(zeros(0)));
  let parent: Uint8Array = zeros(32);
  return Array.from({ length: HEAD + 1 }, (_, number) => {
    const time = Number(genesis.timestamp) + number * BLOCK_SECONDS;
    const numbers = [Number(genesis.difficulty), number, Number(genesis.gasLimit), 0, time].map(toMinimalBytes);
    const roots = [emptyTrie, emptyTrie, emptyTrie];
    const header = [parent, noUncles, zeros(20), ...roots, zeros(256), ...numbers, zeros(0), zeros(32), zeros(8)];
    parent = keccak(encodeRlp(header));
    return { hash: toHex(parent), raw: toHex(encodeRlp([header, [], []])) };
  });
}

const zeros = (length: number): Uint8Array => new Uint8Array(length);

const toMinimalBytes = (value: number): Uint8Array =>
  Buffer.from(
    value
      .toString(16)
      .padStart(16, '0')
      .replace(/^(00)+/, ''),
    'hex',
  );
