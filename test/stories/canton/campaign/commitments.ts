import type { Client } from 'pg';
import { pollUntilDefined } from '#test/support/processes.ts';

/** Canton 3.8 also matches a participant's commitments with its own. */
const OWN_ID = `SELECT internal_id FROM lapi_string_interning, common_node_id
  WHERE external_string = 'n|' || identifier || '::' || namespace`;

/** The ends of the periods that a counterparty has matched, up to protocol version 35 and after it. Canton 3.5 lacks the second table. */
const MATCHES = {
  par_outstanding_acs_commitments: 'matching_state = 2',
  par_acs_commitment_period_match: `participant_id NOT IN (${OWN_ID})`,
};

async function hasMatchAfter(client: Client, micros: number): Promise<boolean> {
  for (const [table, isMatch] of Object.entries(MATCHES)) {
    const { rowCount: tables } = await client.query('SELECT FROM pg_tables WHERE tablename = $1', [table]);
    if (tables === 0) continue;

    const { rowCount } = await client.query(`SELECT FROM ${table} WHERE ${isMatch} AND to_inclusive > $1`, [micros]);
    if (rowCount !== 0) return true;
  }
  return false;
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
    const probe = async () => (await hasMatchAfter(client, now)) || advance().then(() => undefined);
    try {
      await pollUntilDefined(probe, 'matching ACS commitments', 4000);
    } finally {
      await client.end();
    }
  }
}
