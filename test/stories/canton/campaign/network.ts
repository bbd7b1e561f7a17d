import type { ThrowawayPostgres } from '../../../../src/io/postgres/servers/server.ts';
import { pollUntilDefined } from '../../../support/processes.ts';
import { connectPostgres } from '../../../support/sets/demo-network.ts';
import {
  getNodeName,
  getPorts,
  type NetworkPlan,
  NODE_ROLES,
  type NodeRole,
  type Role,
  type Serial,
} from './canton-config.ts';
import type { CantonConsole } from './console.ts';
import { type OrdererRows, readOrdererRows } from './orderer-rows.ts';

/** For a ping, or a new party. A working network needs a few seconds, also on a busy machine. */
const REQUEST_SECONDS = 90;

/** Time for the successor's nodes to initialize, between the announcement and the upgrade. */
const UPGRADE_NOTICE_SECONDS = 45;

/** A running Canton network. After `upgrade`, the sequencer, the orderer and the mediator are the successor's. */
export interface Network {
  readonly plan: NetworkPlan;
  /** The roles that have a database. */
  readonly roles: readonly Role[];
  getDatabaseUrl(role: Role): string;
  getHealthUrl(role: NodeRole): string;
  /** A participant starts without connecting. Nodes that run are left alone. */
  start(roles: readonly NodeRole[]): Promise<void>;
  stop(roles: readonly NodeRole[]): Promise<void>;
  connect(): Promise<void>;
  dropDatabases(roles: readonly Role[]): Promise<void>;
  ping(): Promise<void>;
  addParty(): Promise<void>;
  /** Requests a time proof, which takes one block. */
  tick(): Promise<void>;
  readRows(): Promise<OrdererRows>;
  /** A logical synchronizer upgrade. Resolves when the participant has moved, and the old nodes have stopped. */
  upgrade(): Promise<void>;
}

/** Creates the databases, bootstraps the synchronizer, and connects the participant. */
export async function foundNetwork(
  canton: CantonConsole,
  server: ThrowawayPostgres,
  plan: NetworkPlan,
): Promise<Network> {
  const hasOwnOrderer = plan.ordererDatabase === 'own';
  const roles: readonly Role[] = hasOwnOrderer ? [...NODE_ROLES, 'cantonbft'] : NODE_ROLES;
  let serial: Serial = 0;
  let parties = 0;

  const getName = (role: Role, of: Serial = serial) => getNodeName(plan, role, of);
  const getDatabaseUrl = (role: Role) => server.url(getName(role));
  const participant = getName('participant');
  const run = async (command: string) => void (await canton.ask(command));

  async function start(wanted: readonly NodeRole[], of: Serial = serial): Promise<void> {
    for (const role of NODE_ROLES) if (wanted.includes(role)) await run(`start ${getName(role, of)}`);
  }

  async function stop(wanted: readonly NodeRole[]): Promise<void> {
    for (const role of NODE_ROLES.toReversed()) if (wanted.includes(role)) await run(`stop ${getName(role)}`);
  }

  async function upgrade(): Promise<void> {
    const replaced = ['sequencer', 'mediator'] as const;
    for (const role of roles) if (role !== 'participant') await runSql(server, `CREATE DATABASE ${getName(role, 1)}`);
    await start(replaced, 1);
    for (const role of replaced) await run(`identity ${getName(role, 0)} ${getName(role, 1)}`);

    const successors = replaced.map((role) => getName(role, 1)).join(' ');
    await run(`announce ${getName('sequencer', 0)} ${successors} ${UPGRADE_NOTICE_SECONDS}`);
    const hasMoved = async () => (await canton.ask(`serials ${participant}`)) === '1' || undefined;
    await pollUntilDefined(hasMoved, `the upgrade of ${participant}`, 1000);

    await stop(replaced);
    serial = 1;
  }

  for (const role of roles) await runSql(server, `CREATE DATABASE ${getName(role)}`);
  await start(NODE_ROLES);
  await run(`found ${getName('sequencer')} ${getName('mediator')}`);
  await run(`join ${participant} ${getName('sequencer')}`);

  return {
    plan,
    roles,
    getDatabaseUrl,
    getHealthUrl: (role) => `http://127.0.0.1:${getPorts(plan, role, serial).health}/health`,
    start,
    stop,
    connect: () => run(`reconnect ${participant}`),
    async dropDatabases(lost) {
      for (const role of lost) await runSql(server, `DROP DATABASE ${getName(role)} WITH (FORCE)`);
    },
    ping: () => run(`ping ${participant} ${REQUEST_SECONDS}`),
    addParty() {
      parties += 1;
      return run(`party ${participant} party-${parties} ${REQUEST_SECONDS}`);
    },
    tick: () => run(`tick ${participant}`),
    readRows: () =>
      readOrdererRows(getDatabaseUrl('sequencer'), hasOwnOrderer ? getDatabaseUrl('cantonbft') : undefined),
    upgrade,
  };
}

async function runSql(server: ThrowawayPostgres, sql: string): Promise<void> {
  const client = await connectPostgres(server.url('postgres'));
  try {
    await client.query(sql);
  } finally {
    await client.end();
  }
}
