import type { BlockRef } from '#core/chain/chain.ts';
import type { RestoredHead } from '#features/restore/contracts/chain.ts';
import { toHexQuantity } from '#protocols/ethereum/clients.ts';
import type { ChainClient } from './client.ts';
import { ClientFailed, RestoredChainDiffers } from './errors.ts';
import { type CallClient, withRunningClient } from './running-client.ts';

/** The state root is known only for a block that this run has read. The hash covers it too. */
export interface ExpectedHead extends BlockRef {
  readonly stateRoot?: string | undefined;
}

type QueriedClient = ChainClient & { readonly isRaft: boolean };

export const readHeadWithClient = (chain: QueriedClient): Promise<RestoredHead> =>
  withRunningClient(chain, chain.isRaft ? 'raft' : 'query', readHead);

const NAMES = { number: 'number', hash: 'hash', stateRoot: 'state root' } as const;

/**
 * Starts the client without connections to other nodes, asks for its newest block, checks that the state of this block is
 * there, and stops the client. Rejects with `RestoredChainDiffers` or `ClientFailed`.
 */
export function verifyHeadWithClient(chain: QueriedClient, expected: ExpectedHead): Promise<RestoredHead> {
  return withRunningClient(chain, chain.isRaft ? 'raft' : 'query', async (call) => {
    const head = await readHead(call);
    for (const key of ['number', 'hash', 'stateRoot'] as const) {
      if (head[key] === (expected[key] ?? head[key])) continue;
      throw new RestoredChainDiffers(`the ${NAMES[key]} of its head is ${head[key]}, not ${expected[key]}`);
    }
    // A client can have a block without its state. Querying any account's balance at that block tests for the state.
    const balance = await call('eth_getBalance', `0x${'0'.repeat(40)}`, toHexQuantity(head.number));
    if ('result' in balance && balance.result !== null) return head;

    const cause = 'error' in balance ? `: ${balance.error.message}` : '';
    throw new RestoredChainDiffers(`it has block ${head.number}, but not its state${cause}`);
  });
}

async function readHead(call: CallClient): Promise<RestoredHead> {
  const callOrThrow = async (method: string, ...params: readonly unknown[]) => {
    const outcome = await call(method, ...params);
    if ('result' in outcome) return outcome.result;
    throw new ClientFailed(`the client does not answer ${method}`, outcome.error.message);
  };
  const client = await callOrThrow('web3_clientVersion');
  const block = await callOrThrow('eth_getBlockByNumber', 'latest', false);
  if (typeof block !== 'object' || block === null) throw new ClientFailed('the client has no blocks', '');
  const { number, hash, stateRoot } = block as Record<string, unknown>;
  return { number: Number(number), hash: String(hash), stateRoot: String(stateRoot), client: String(client) };
}
