import type { ChainLedger } from '../ledger.ts';
import { payloadNode } from './payloads.ts';
import { EthereumNode } from './schema.ts';

export const ethereumLedger: ChainLedger = {
  ...{ name: 'ethereum', keeps: 'chain', besides: payloadNode },
  ...{ node: EthereumNode, example: 'consortium' },
};
