import type { ChainLedger } from '../ledger.ts';
import { buildTesseraNodeIfConfigured } from './payloads.ts';
import { EthereumNode } from './schema.ts';

export const ethereumLedger: ChainLedger = {
  name: 'ethereum',
  keeps: 'chain',
  getCompanionNode: buildTesseraNodeIfConfigured,
  node: EthereumNode,
  example: 'consortium',
};
