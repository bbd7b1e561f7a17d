import type { ChainLedger } from '../contracts/ledger.ts';
import { EthereumNode } from '../schema/chain-node.ts';
import { buildTesseraNodeIfConfigured } from './payloads.ts';

export const ethereumLedger: ChainLedger = {
  name: 'ethereum',
  keeps: 'chain',
  getCompanionNode: buildTesseraNodeIfConfigured,
  node: EthereumNode,
  example: 'consortium',
};
