// Written by `npm run generate` from the ledgers’ folders.
import type { LedgerTable } from '#features/shared/ledger-table.ts';
import { canton } from './canton/ledger.ts';
import { ethereum } from './ethereum/ledger.ts';
import { lightning } from './lightning/ledger.ts';
import { multichain } from './multichain/ledger.ts';

export const LEDGERS: LedgerTable = [
  canton,
  ethereum,
  lightning,
  multichain,
];
