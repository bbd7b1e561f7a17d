import { join } from 'node:path';
import type { Client } from 'pg';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';
import {
  type Database,
  formatSuperValidatorApps,
  formatSuperValidatorCanton,
  SCAN_URL,
  SPONSOR_URL,
} from './config.ts';
import { createDaemon, type Programs } from './daemon.ts';

const DATABASES = ['participant', 'sequencer', 'mediator', 'scan', 'sv'];

export interface SuperValidator extends AsyncDisposable {
  /** To the database of its participant, which is every validator's counterparty. */
  connect(): Promise<Client>;
}

/** Founds a DevNet of one super validator with Scan. It is never lost, so it is the witness of every round. */
export async function startSuperValidator(programs: Programs, folder: string): Promise<SuperValidator> {
  await using stack = new AsyncDisposableStack();
  // The nodes' JDBC driver refuses the cheap login of `startTestPostgres`.
  const server = stack.adopt(await startThrowawayPostgres(), (each) => each.stop());
  const admin = await connectPostgres(server.url('postgres'));
  for (const name of DATABASES) await admin.query(`CREATE DATABASE ${name}`);
  await admin.end();

  const locate = (name: string): Database => ({ name, port: server.port, user: 'postgres', password: server.password });
  const canton = stack.adopt(createDaemon(programs.canton, join(folder, 'sv-canton')), (each) => each.kill());
  const apps = stack.adopt(createDaemon(programs.splice, join(folder, 'sv-apps')), (each) => each.kill());
  await canton.start(formatSuperValidatorCanton(locate));
  await apps.start(formatSuperValidatorApps(locate));

  await apps.waitUntilReady(`${SPONSOR_URL}/api/sv/readyz`);
  await apps.waitUntilReady(`${SCAN_URL}/api/scan/readyz`);
  const running = stack.move();
  return {
    connect: () => connectPostgres(server.url('participant')),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

async function post(url: string, body?: object): Promise<string> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url, { method: 'POST', ...(body && { headers, body: JSON.stringify(body) }) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${url} answered ${response.status}: ${text}`);
  return text;
}

export const requestOnboardingSecret = (): Promise<string> =>
  post(`${SPONSOR_URL}/api/sv/v0/devnet/onboard/validator/prepare`);

/** The coins of each party, as the network knows them now. A party without coins is left out. */
export async function readHoldings(parties: readonly string[]): Promise<Map<string, number>> {
  const snapshot = JSON.parse(await post(`${SCAN_URL}/api/scan/v0/state/acs/force`));
  const request = { ...snapshot, owner_party_ids: parties };
  const { summaries }: { summaries: Record<'party_id' | 'total_coin_holdings', string>[] } = JSON.parse(
    await post(`${SCAN_URL}/api/scan/v0/holdings/summary`, request),
  );
  return new Map(summaries.map((each) => [each.party_id, Number(each.total_coin_holdings)]));
}
