import type { ChainLedger } from '../ledger.ts';
import { buildPayloadNode } from './payloads.ts';
import { EthereumNode } from './schema.ts';

export const ethereumLedger: ChainLedger = {
  name: 'ethereum',
  keeps: 'chain',
  getCompanionNode: buildPayloadNode,
  node: EthereumNode,
  example: 'consortium',
};
