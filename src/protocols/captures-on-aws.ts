import type { LedgerOnAws } from './ledger.ts';
import * as listed from './lists/on-aws.ts';

const ledgers: readonly LedgerOnAws[] = Object.values(listed);

/** A ledger's own captures in a Lambda, without its code for config and command line. */
export const capturesOnAws = (protocol: string): LedgerOnAws['captures'] =>
  ledgers.find(({ name }) => name === protocol)?.captures ?? {};
