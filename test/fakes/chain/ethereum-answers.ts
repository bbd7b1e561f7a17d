import { type BlockFault, buildFaultyResponse } from './block-faults.ts';
import { toBlockJson, toOmmerJson } from './block-json.ts';
import type { ChainBlock } from './blocks.ts';
import type { Behaviour } from './ethereum-dialects.ts';

export interface RpcRequest {
  readonly method: string;
  readonly params: readonly unknown[];
}

/** Creates the handler for one JSON-RPC call. The handler returns undefined to omit the response. */
export function createRpcHandler(
  dialect: Behaviour,
  blocks: ReadonlyMap<number, ChainBlock>,
  state: { readonly head: number; readonly finalized: number | undefined },
  version: string | undefined,
  faultOf: (number: number) => BlockFault | undefined,
): (asked: RpcRequest) => object | undefined {
  const findBlock = (number: number): ChainBlock | undefined => (number <= state.head ? blocks.get(number) : undefined);

  /** Resolves a block tag or hex number. Returns undefined for any other parameter. */
  function parseBlockNumber(parameter: unknown): number | undefined {
    if (parameter === 'latest') return state.head;
    if (parameter === 'earliest') return 0;
    if (parameter === 'finalized' && dialect.tags) return state.finalized;
    return typeof parameter === 'string' && /^0x[0-9a-f]+$/.test(parameter) ? Number(parameter) : undefined;
  }

  function handleCall({ method, params }: RpcRequest): object | undefined {
    if (method === 'web3_clientVersion') return { result: version ?? dialect.version };
    if (method === 'eth_blockNumber') return { result: `0x${state.head.toString(16)}` };
    if (method === dialect.raw?.method) {
      const number = dialect.raw.numberOf(params[0]);
      return number === undefined ? { error: dialect.badArgument } : getRawBlock(number);
    }
    if (method === 'eth_getBlockByNumber') return getBlockByNumber(params);
    if (method === 'eth_getUncleByBlockNumberAndIndex') {
      const block = findBlock(parseBlockNumber(params[0]) ?? -1);
      return { result: block === undefined ? null : toOmmerJson(block.bytes, Number(params[1])) };
    }
    return { error: { code: -32601, message: `the method ${method} does not exist/is not available` } };
  }

  function getRawBlock(number: number): object | undefined {
    const block = findBlock(number);
    const fault = faultOf(number);
    if (fault !== undefined)
      return buildFaultyResponse(fault, block?.bytes ?? Buffer.alloc(0), dialect.raw?.prefix ?? '');
    return block === undefined
      ? dialect.absent(number)
      : { result: dialect.raw?.prefix + Buffer.from(block.bytes).toString('hex') };
  }

  function getBlockByNumber([parameter, full]: readonly unknown[]): object | undefined {
    const number = parseBlockNumber(parameter);
    if (number === undefined) return { error: parameter === 'finalized' ? dialect.noFinalized : dialect.badArgument };
    const block = findBlock(number);
    const fault = faultOf(number);
    if (fault !== undefined && (typeof fault !== 'object' || !('bytes' in fault)))
      return buildFaultyResponse(fault, Buffer.alloc(0), '');
    const bytes = fault?.bytes ?? block?.bytes;
    if (bytes === undefined || block === undefined) return { result: null };
    return {
      result: {
        ...toBlockJson(bytes, block.hash(), full === true),
        ...(fault?.hash === undefined ? {} : { hash: fault.hash }),
      },
    };
  }

  return handleCall;
}
