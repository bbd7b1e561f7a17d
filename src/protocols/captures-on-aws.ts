import type { LedgerOnAws } from './contracts/ledger.ts';
import * as listed from './lists/on-aws.ts';

const ledgers: readonly LedgerOnAws[] = Object.values(listed);

/** Returns a ledger's own capture functions for Lambda, without loading its config and CLI code. */
export const getAwsCaptures = (protocol: string): LedgerOnAws['captures'] =>
  ledgers.find(({ name }) => name === protocol)?.captures ?? {};
