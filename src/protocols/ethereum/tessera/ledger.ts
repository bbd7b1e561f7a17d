import type { SetLedger } from '../../contracts/ledger.ts';
import { tessera } from './tessera.ts';

/** Tessera has no config entries: its nodes are derived from chain nodes in `src/protocols/ethereum/payloads.ts`. */
export const tesseraLedger: SetLedger = { name: 'tessera', keeps: 'sets', protocol: tessera };
