import { cantonUsersLedger } from './canton/canton-users/ledger.ts';
import { cantonLedger } from './canton/ledger.ts';
import { spliceLedger } from './canton/splice/ledger.ts';
import { spliceSvLedger } from './canton/splice-sv/ledger.ts';
import type { Ledger } from './contracts/ledger.ts';
import { ethereumLedger } from './ethereum/ledger.ts';
import { tesseraLedger } from './ethereum/tessera/ledger.ts';
import { lightningLedger } from './lightning/ledger.ts';
import { multichainLedger } from './multichain/ledger.ts';

/** All ledgers. A new one needs its own folder and a line here. */
export const ledgers: readonly Ledger[] = [
  spliceLedger,
  spliceSvLedger,
  cantonLedger,
  cantonUsersLedger,
  ethereumLedger,
  tesseraLedger,
  multichainLedger,
  lightningLedger,
];
