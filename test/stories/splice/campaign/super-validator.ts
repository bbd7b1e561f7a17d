import { join } from 'node:path';
import type { Client } from 'pg';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';
import { type Database, getSuperValidatorPorts, SCAN_URL, SPONSOR_URL, toUrl } from './config.ts';
import { createDaemon, type Programs } from './daemon.ts';
import {
  formatSuperValidatorApps,
  formatSuperValidatorCanton,
  type Member,
  type SuperValidatorNode,
  SV_DATABASES,
} from './super-validator-config.ts';

/** The two processes of one or more super validators. */
export interface SuperValidatorProcesses extends AsyncDisposable {
  /** Starts whatever does not run, and waits until the apps are ready. */
  start(): Promise<void>;
  kill(): Promise<void>;
}

export interface SuperValidator extends AsyncDisposable {
  /** To the database of its participant, which is every validator's counterparty. */
  connect(): Promise<Client>;
}

/** `members`: all super validators that the nodes let join. */
export function createSuperValidatorProcesses(
  programs: Programs,
  folder: string,
  nodes: readonly SuperValidatorNode[],
  members: readonly Member[],
): SuperValidatorProcesses {
  const canton = createDaemon(programs.canton, join(folder, 'sv-canton'));
  const apps = createDaemon(programs.splice, join(folder, 'sv-apps'));
  const kill = async () => void (await Promise.all([apps.kill(), canton.kill()]));

  return {
    async start() {
      await canton.start(formatSuperValidatorCanton(nodes));
      await apps.start(formatSuperValidatorApps(nodes, members));

      for (const { ports } of nodes) {
        await apps.waitUntilReady(`${toUrl(ports.sv)}/api/sv/readyz`);
        await apps.waitUntilReady(`${toUrl(ports.scan)}/api/scan/readyz`);
        if (ports.validator !== undefined) await apps.waitUntilReady(`${toUrl(ports.validator)}/api/validator/readyz`);
      }
    },
    kill,
    [Symbol.asyncDispose]: kill,
  };
}

/**
 * Founds a DevNet with a super validator and its `peers`, which share its processes. They are never lost, so the founder
 * is the witness of every round. `later` may join afterwards.
 */
export async function startSuperValidator(
  programs: Programs,
  folder: string,
  peers: readonly Member[] = [],
  later: readonly Member[] = [],
): Promise<SuperValidator> {
  await using stack = new AsyncDisposableStack();
  // The nodes' JDBC driver refuses the cheap login of `startTestPostgres`.
  const server = stack.adopt(await startThrowawayPostgres(), (each) => each.stop());
  const login = { port: server.port, user: 'postgres', password: server.password };
  const nodes = [{ name: 'sv' }, ...peers].map((member, index) => ({
    ...member,
    ports: getSuperValidatorPorts(index),
    locate: (database: string): Database => ({ ...login, name: `${database}_${index}` }),
  }));

  const admin = await connectPostgres(server.url('postgres'));
  for (const { name } of nodes.flatMap(({ locate }) => SV_DATABASES.map(locate)))
    await admin.query(`CREATE DATABASE ${name}`);
  await admin.end();

  await stack.use(createSuperValidatorProcesses(programs, folder, nodes, [...peers, ...later])).start();
  const running = stack.move();
  return {
    connect: () => connectPostgres(server.url('participant_0')),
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
