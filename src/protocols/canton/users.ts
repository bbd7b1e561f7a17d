import type { DatabaseUsers } from '../../core/aws/probe.ts';
import type { QueryFacts } from '../../core/ports.ts';
import { getRowsOfAllSchemas, hasTable } from '../shared/tables.ts';
import { readUnlessPositionUnclear } from './relations.ts';

const LEDGER_USERS = { table: 'lapi_users', columns: ['user_id'] };

/** The validator app's contracts. Only the installation of a wallet has a `user_name`. */
export const WALLETS_TABLE = 'validator_acs_store';
const WALLET_USERS = { table: WALLETS_TABLE, columns: ['user_name'], max: 'event_number' };

/** Reads a participant's Ledger API users, or a Splice validator app's wallet users. */
export async function queryUsers(query: QueryFacts): Promise<DatabaseUsers> {
  const facts = await query([LEDGER_USERS, WALLET_USERS]);
  const readNames = ({ table, columns: [column = ''] }: typeof LEDGER_USERS) =>
    hasTable(facts, table)
      ? readUnlessPositionUnclear(() => getRowsOfAllSchemas(facts, table).flatMap((row) => row[column] ?? []))
      : undefined;
  return { ledger: readNames(LEDGER_USERS), wallets: readNames(WALLET_USERS) };
}
