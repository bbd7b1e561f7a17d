import type { SetLedger } from '../ledger.ts';
import { tessera } from './tessera.ts';

/** Its nodes come from those of chains: `src/protocols/ethereum/payloads.ts`. */
export const tesseraLedger: SetLedger = { name: 'tessera', keeps: 'sets', protocol: tessera };
