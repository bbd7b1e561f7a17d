import type { Client } from 'pg';
import { startSimulatedLedgerTraffic } from '#cli/demo/network/causal-load.ts';
import { createDemoTables, formatHexOffset, type Sql } from '#cli/demo/network/databases.ts';
import { createDemoParticipant, type DemoParticipant } from '#cli/demo/network/participant.ts';

export type Component = 'participant' | 'app';
type Connect = (component: Component, database: string) => Promise<Client>;

/** A participant and an app that reads from it. While they run, each holds a connection and commits updates. */
export interface ToyCanton {
  /** Resolves after its first commit. */
  start(): Promise<void>;
  /** Rejects if a commit has failed. Does nothing if the node is stopped. */
  stop(): Promise<void>;
  /** The participant's ledger end. */
  readOffset(): Promise<number>;
  /** Stops the node, and drops the participant's tables. */
  destroyParticipant(): Promise<void>;
  /** Stops the node, and gives the app an offset that its participant has not reached. */
  moveAppAhead(): Promise<void>;
}

const UPDATES_PER_SECOND = 2;

const toSql = (client: Client): Sql => ({
  query: (text, values) => client.query(text, values),
  exec: (script) => client.query(script),
});

async function openDatabases(connect: Connect) {
  const [app, participant] = await Promise.all([connect('app', 'app'), connect('participant', 'participant')]);
  await participant.query('SET search_path = participant');
  const close = () => Promise.all([app.end(), participant.end()]);
  return { app: toSql(app), participant: toSql(participant), close };
}

/** Creates a database on each component's server, with the component's name. The node is stopped. */
export async function createToyCanton(
  connect: Connect,
  identity: DemoParticipant = createDemoParticipant('participant'),
): Promise<ToyCanton> {
  async function query(component: Component, sql: string, database: string = component) {
    const client = await connect(component, database);
    try {
      return await client.query(sql);
    } finally {
      await client.end();
    }
  }
  for (const component of ['participant', 'app'] as const)
    await query(component, `CREATE DATABASE ${component}`, 'postgres');
  const empty = await openDatabases(connect);
  try {
    await createDemoTables(empty, identity);
  } finally {
    await empty.close();
  }

  let stop = async () => {};
  async function readOffset(): Promise<number> {
    const { rows } = await query('participant', 'SELECT ledger_end FROM participant.lapi_parameters');
    return Number(rows[0].ledger_end);
  }
  return {
    async start() {
      await stop();
      const databases = await openDatabases(connect);
      const options = { ...databases, updatesPerSecond: UPDATES_PER_SECOND, now: () => new Date() };
      const load = await startSimulatedLedgerTraffic(options);
      stop = async () => {
        stop = async () => {};
        try {
          await load.stop();
        } finally {
          await databases.close();
        }
      };
      await load.waitForOffset(load.ingested + 1n);
    },
    stop: () => stop(),
    readOffset,
    async destroyParticipant() {
      await stop();
      await query('participant', 'DROP SCHEMA participant CASCADE');
    },
    async moveAppAhead() {
      await stop();
      const offset = formatHexOffset(BigInt((await readOffset()) + 1));
      await query('app', `UPDATE validator.store_last_ingested_offsets SET last_ingested_offset = '${offset}'`);
    },
  };
}
