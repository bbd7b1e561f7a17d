// Written by `npm run generate` from the ledgers’ folders.
import type { Ledger } from './contracts/ledger.ts';
import { cantonLedger } from './canton/ledger.ts';
import { cantonUsersLedger } from './canton/canton-users/ledger.ts';
import { spliceLedger } from './canton/splice/ledger.ts';
import { spliceSvLedger } from './canton/splice-sv/ledger.ts';
import { ethereumLedger } from './ethereum/ledger.ts';
import { tesseraLedger } from './ethereum/tessera/ledger.ts';
import { lightningLedger } from './lightning/ledger.ts';
import { multichainLedger } from './multichain/ledger.ts';

export const ledgers: readonly Ledger[] = [
  cantonLedger,
  cantonUsersLedger,
  spliceLedger,
  spliceSvLedger,
  ethereumLedger,
  tesseraLedger,
  lightningLedger,
  multichainLedger,
];
