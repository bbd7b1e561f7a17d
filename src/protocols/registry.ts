import type { Fetched } from './contracts/fetched.ts';
import type { Ledger, SetLedger } from './contracts/ledger.ts';
import { ledgers } from './ledgers.ts';
import { requireByName, UnknownProtocol } from './orderings.ts';
import type { Protocol } from './protocol.ts';
import type { SetNode } from './schema/node-schema.ts';

/** Finds a ledger by the `protocol` of a node. Throws `UnknownProtocol`. */
export const getLedger = (name: string): Ledger => requireByName(ledgers, name);

/** Like `getLedger`, but only for ledgers that are backed up as sets. */
export function getSetLedger(name: string): SetLedger {
  const ledger = getLedger(name);
  if (ledger.keeps !== 'sets') throw new UnknownProtocol(name);
  return ledger;
}

/** The components of a node that are not databases. */
export const listNonDatabaseComponents = (node: SetNode): readonly Fetched[] =>
  getSetLedger(node.protocol).fetched?.(node) ?? [];

/** The protocols of all ledgers that are backed up as sets. */
export const protocols: readonly Protocol[] = ledgers.flatMap((ledger) =>
  ledger.keeps === 'sets' ? [ledger.protocol] : [],
);

/** Finds a protocol by the name in a config or manifest. Throws `UnknownProtocol`. */
export const getProtocol = (name: string): Protocol => getSetLedger(name).protocol;
