import type { Client } from 'pg';
import { pollUntilDefined } from '#test/support/processes.ts';

/** Canton 3.8 also matches a participant's commitments with its own. */
const OWN_ID = `SELECT internal_id FROM lapi_string_interning, common_node_id
  WHERE external_string = 'n|' || identifier || '::' || namespace`;

const OF_COUNTERPARTY = `participant_id NOT IN (${OWN_ID})`;

/** Where the periods in each state are, up to protocol version 35 and after it. Canton 3.5 lacks the second table. */
const PERIODS = {
  matched: { par_outstanding_acs_commitments: 'matching_state = 2', par_acs_commitment_period_match: OF_COUNTERPARTY },
  mismatched: {
    par_outstanding_acs_commitments: 'matching_state = 3',
    par_acs_commitment_period_mismatch: OF_COUNTERPARTY,
  },
};
export type PeriodState = keyof typeof PERIODS;

/** How many periods with a counterparty are in `state`, and end after `micros`. */
export async function countPeriods(client: Client, state: PeriodState, micros: number): Promise<number> {
  let count = 0;
  for (const [table, isInState] of Object.entries(PERIODS[state])) {
    const { rowCount: tables } = await client.query('SELECT FROM pg_tables WHERE tablename = $1', [table]);
    if (tables === 0) continue;

    const { rows } = await client.query(`SELECT FROM ${table} WHERE ${isInState} AND to_inclusive > $1`, [micros]);
    count += rows.length;
  }
  return count;
}

/**
 * Waits until each participant's database has a matched period that ends after now. `advance` sends a transaction,
 * because a period ends only with a later event.
 */
export async function waitForMatchingCommitments(
  participants: readonly (() => Promise<Client>)[],
  advance: () => Promise<unknown>,
): Promise<void> {
  const now = Date.now() * 1000;

  for (const connect of participants) {
    const client = await connect();
    const probe = async () => (await countPeriods(client, 'matched', now)) > 0 || advance().then(() => undefined);
    try {
      await pollUntilDefined(probe, 'matching ACS commitments', 4000);
    } finally {
      await client.end();
    }
  }
}
