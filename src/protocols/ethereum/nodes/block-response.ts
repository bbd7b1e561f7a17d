import type { RpcOutcome } from '#io/http/json-rpc.ts';
import { createJsonToRlpBlockRebuilder } from '../blocks/json-block.ts';
import type { Keccak } from '../blocks/keccak.ts';
import { createEmptyBlockLayout, parseBlockOffsetsIntoLayout } from '../blocks/layout.ts';
import { findItemEnd } from '../blocks/rlp.ts';
import { type BlockMethod, isBlockNotFound, isPruned, toHexQuantity } from '../clients.ts';
import { RlpInvalid } from '../errors.ts';
import { callBatchSplittingIfIncomplete, type NodeConnection } from './calls.ts';
import { AnswerUnreadable, HistoryPruned, NodeRefused, OtherBlock } from './errors.ts';

/** Extracts a block's RLP from an RPC response. Undefined if the node does not have the block. */
export type ReadBlock = (number: number, outcome: RpcOutcome, signal: AbortSignal) => Promise<Uint8Array | undefined>;

export function createBlockResponseDecoder(node: NodeConnection, blockMethod: BlockMethod, keccak: Keccak): ReadBlock {
  const layout = createEmptyBlockLayout();
  const rebuild = createJsonToRlpBlockRebuilder(keccak);

  const createUnreadableError = (what: string, options?: ErrorOptions) =>
    new AnswerUnreadable(node.name, blockMethod.name, what, options);

  function requireRlpBlockWithNumber(number: number, bytes: Uint8Array): Uint8Array {
    try {
      if (findItemEnd(bytes, 0, bytes.length) !== bytes.length)
        throw new RlpInvalid(0, 'there are more bytes than one block');
      parseBlockOffsetsIntoLayout(bytes, 0, bytes.length, layout);
    } catch (error) {
      if (!(error instanceof RlpInvalid)) throw error;
      const what = `bytes for block ${number} that are not a block: ${error.message}`;
      throw createUnreadableError(what, { cause: error });
    }
    if (layout.number !== number) throw new OtherBlock(node.name, number, layout.number);
    return bytes;
  }

  return async (number, outcome, signal) => {
    if ('error' in outcome) {
      if (isPruned(outcome.error)) throw new HistoryPruned(node.name, number);
      if (isBlockNotFound(outcome.error)) return undefined;
      throw new NodeRefused(node.name, blockMethod.name, outcome.error);
    }
    const { result } = outcome;
    if (result === null) return undefined;
    if (blockMethod.gives === 'json')
      return requireRlpBlockWithNumber(number, rebuild(result, await fetchOmmers(node, number, result, signal)));
    const digits = typeof result === 'string' ? result.replace(/^0x/, '') : undefined;
    if (digits === '') return undefined;
    // `Buffer.from` stops at the first invalid digit without an error.
    const bytes = Buffer.from(digits ?? '', 'hex');
    if (bytes.length * 2 === digits?.length) return requireRlpBlockWithNumber(number, bytes);
    throw createUnreadableError(`something for block ${number} that is not hexadecimal`);
  };
}

/** No chain allows more than two ommers per block. */
const MAX_OMMERS = 2;

/** The headers of the ommers. Each needs its own call. */
async function fetchOmmers(
  node: NodeConnection,
  number: number,
  block: unknown,
  signal: AbortSignal,
): Promise<readonly unknown[]> {
  const { uncles } = block as { readonly uncles?: unknown };
  if (!Array.isArray(uncles) || uncles.length > MAX_OMMERS) return [];
  const method = 'eth_getUncleByBlockNumberAndIndex';
  const calls = uncles.map((_, at) => ({ method, params: [toHexQuantity(number), toHexQuantity(at)] }));
  return (await callBatchSplittingIfIncomplete(node, calls, signal)).map((outcome) => {
    if ('result' in outcome) return outcome.result;
    throw new NodeRefused(node.name, method, outcome.error);
  });
}
