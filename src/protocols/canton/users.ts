import type { DatabaseUsers, UserParty } from '#core/aws/probe.ts';
import type { QueryFacts } from '#core/ports.ts';
import type { FactRow } from '#core/sets/facts.ts';
import { getRowsOfAllSchemas } from '../shared/tables.ts';
import { readUnlessPositionUnclear } from './relations.ts';

const LEDGER_USERS = { table: 'lapi_users', as: 'users', columns: ['user_id'] };
const PRIMARY_PARTIES = { ...LEDGER_USERS, as: 'primary parties', max: 'primary_party' };

/** The validator app's contracts. Only the installation of a wallet has a `user_name`. */
export const WALLETS_TABLE = 'validator_acs_store';
const WALLETS = { table: WALLETS_TABLE, as: 'wallets', columns: ['user_name'], max: 'user_party' };

/** Reads a participant's Ledger API users, or a Splice validator app's wallet users, with their parties. */
export async function queryUsers(query: QueryFacts): Promise<DatabaseUsers> {
  const facts = await query([LEDGER_USERS, PRIMARY_PARTIES, WALLETS]);
  const [users, primaryParties, wallets] = [LEDGER_USERS, PRIMARY_PARTIES, WALLETS].map(({ as }) =>
    readUnlessPositionUnclear(() => getRowsOfAllSchemas(facts, as)),
  );

  return {
    ledger: users?.flatMap((row) => row['user_id'] ?? []),
    wallets: wallets?.flatMap((row) => row['user_name'] ?? []),
    primaryParties: primaryParties?.flatMap((row) => toUserParty(row, 'user_id', 'primary_party')),
    walletParties: wallets?.flatMap((row) => toUserParty(row, 'user_name', 'user_party')),
  };
}

function toUserParty(row: FactRow, userColumn: string, partyColumn: string): UserParty[] {
  const { [userColumn]: user, [partyColumn]: party } = row;
  return typeof user === 'string' && typeof party === 'string' ? [{ user, party }] : [];
}
