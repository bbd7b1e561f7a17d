import type { LedgerOnAws } from '../ledger.ts';
import { captureKeys } from './keys.ts';

/** For Lambdas, so it imports neither the schema nor anything that only the command line needs. */
export const templateOnAws: LedgerOnAws = {
  name: 'template',
  captures: { keys: (_node, { at }, ports) => captureKeys(at, ports) },
};
