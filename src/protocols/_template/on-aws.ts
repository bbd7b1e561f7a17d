import type { LedgerOnAws } from '../contracts/ledger.ts';
import { captureKeys } from './keys.ts';

/** Bundled into Lambdas, so this file must not import the schema or anything that only the CLI needs. */
export const templateOnAws: LedgerOnAws = {
  name: 'template',
  captures: { keys: (_node, { at }, ports) => captureKeys(at, ports) },
};
