import { expect } from '@jest/globals';
import type { Client } from 'pg';
import { pollUntilDefined } from '#test/support/processes.ts';
import { runDuring } from '../../campaign/moments.ts';
import { waitForMatchingCommitments } from '../../canton/campaign/commitments.ts';
import { queryDatabase, type Site } from './site.ts';
import { readHoldings } from './super-validator.ts';
import { readBalance } from './wallet-api.ts';

const POLL_MS = 1000;

async function readLedgerEnd(site: Site): Promise<bigint> {
  const sql = 'SELECT coalesce(ledger_end, 0) AS end FROM participant.lapi_parameters';
  const [row] = await queryDatabase<{ end: string }>(site, 'participant', sql);
  return BigInt(row?.end ?? 0);
}

/** The offset of the store that has read furthest. */
async function readAppOffset(site: Site): Promise<bigint> {
  const sql = 'SELECT max(last_ingested_offset) AS hex FROM validator.store_last_ingested_offsets';
  const [row] = await queryDatabase<{ hex: string | null }>(site, 'app', sql);
  return BigInt(`0x${row?.hex ?? 0}`);
}

/** The participant's ledger end is past the restored one by now, because a new payment has arrived. */
export async function expectAppToKeepUp(site: Site): Promise<void> {
  const ledgerEnd = await readLedgerEnd(site);
  const findReached = async () => (await readAppOffset(site)) >= ledgerEnd || undefined;
  await runDuring(
    () => site.client.pay('transfer'),
    () => pollUntilDefined(findReached, `the app at offset ${ledgerEnd}`, POLL_MS),
  );
}

async function useSchema(client: Client): Promise<Client> {
  await client.query('SET search_path = participant');
  return client;
}

/** Each of the two participants has the other's commitment for a period that ends after now. */
export const expectMatchingCommitments = (site: Site): Promise<void> =>
  waitForMatchingCommitments(
    [() => site.connect('participant').then(useSchema), () => site.witness.connect().then(useSchema)],
    () => site.client.pay('transfer'),
  );

/** Rewards change the operator's balance, and Scan lags a little, so the two are compared until they agree. */
export async function expectBalancesOfScan({ users }: Site): Promise<void> {
  let wallets: Record<string, number> = {};
  let scan: Record<string, number> = {};
  const compare = async () => {
    const holdings = await readHoldings([...new Set(users.map(({ party }) => party))]);
    scan = Object.fromEntries(users.map(({ name, party }) => [name, holdings.get(party) ?? 0]));
    wallets = Object.fromEntries(await Promise.all(users.map(async ({ name }) => [name, await readBalance(name)])));
    return users.every(({ name }) => wallets[name] === scan[name]) || undefined;
  };

  await pollUntilDefined(compare, 'equal balances', POLL_MS).catch((cause: unknown) => {
    throw new Error(`the wallets show ${JSON.stringify(wallets)}, and Scan ${JSON.stringify(scan)}`, { cause });
  });
}

/** How many coins the payee has received beyond one for each id. Rejects if an id was not paid. */
export async function countSecondPayments({ client }: Site): Promise<number> {
  const surplus = (await readBalance(client.payee.name)) - client.count;
  expect(surplus).toBeGreaterThanOrEqual(0);
  return surplus;
}
