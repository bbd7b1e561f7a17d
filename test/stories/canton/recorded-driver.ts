import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { readFixture } from '../../support/fixtures.ts';
import { fillCantonNode, runSql } from '../../support/sets/canton-databases.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';
import { DAR, DATABASES, type Driver } from './driver.ts';

const DUMPS = {
  sequencer: 'sync-sequencer',
  mediator: 'sync-mediator',
  bank: 'bank-participant',
  shop: 'shop-participant',
};
const PACKAGE = '8541ef08471ba3c76985347802fce4f7133435cb12110b9c9a1c050c7cb8b8c5';
const NODE = fileURLToPath(new URL('recorded-node.ts', import.meta.url));

/** The topology stores in the recording of `bank`. */
const STORES = { own: 1, synchronizer: 3 };
const OWN_KEYS = `common_topology_transactions WHERE transaction_type = 4 AND identifier = 'participant1'`;

/** Something that the synchronizer has sequenced for `bank`. */
interface SequencedEvent {
  readonly at: number;
  readonly key?: string | undefined;
  readonly usesDar?: boolean;
  /** A key change that the synchronizer has accepted. */
  readonly serial?: number;
}

function fillDatabases(server: ThrowawayPostgres): void {
  for (const name of DATABASES) fillCantonNode(server, name, name === 'bank' || name === 'shop' ? 'participant' : name);
  const rename = (column: string) => `replace(${column}, 'participant1', 'participant2')`;
  runSql(
    server,
    'shop',
    `UPDATE common_node_id SET identifier = ${rename('identifier')};
     UPDATE lapi_parameters SET participant_id = ${rename('participant_id')}`,
  );
  runSql(
    server,
    'sequencer',
    `INSERT INTO sequencer_members (member, enabled)
     SELECT ${rename('member')}, enabled FROM sequencer_members WHERE member LIKE 'PAR::%'`,
  );
}

async function restoreDatabases(server: ThrowawayPostgres, dumps: string): Promise<void> {
  const script = 'xz -dc "$1" | "$2" --no-owner --no-privileges --exit-on-error -d "$3"';
  for (const name of DATABASES) {
    const dump = join(dumps, `canton-3.5-${DUMPS[name]}.dump.xz`);
    await promisify(execFile)('sh', ['-c', script, 'sh', dump, join(server.tools, 'pg_restore'), server.url(name)]);
  }
}

/**
 * Stands in for Canton, on the real databases in the folder `dumps`, or else on small ones that it makes.
 * All that `bank` knows is in its database, so a restore makes it forget.
 * It then replays the synchronizer's events, and fails with the recorded log where the real one did.
 */
export async function openRecordedDriver(server: ThrowawayPostgres, dumps?: string): Promise<Driver> {
  const events: SequencedEvent[] = [];
  let announced: string[] = [];
  let state: 'stopped' | 'offline' | 'connected' = 'stopped';
  /** A node that runs holds a connection. */
  let pool: Awaited<ReturnType<typeof connectPostgres>> | undefined;

  async function stop(): Promise<void> {
    state = 'stopped';
    await pool?.end();
    pool = undefined;
  }

  async function query(database: string, sql: string): Promise<string[]> {
    const client = await connectPostgres(server.url(database));
    try {
      // Several statements give a list of results, which has no rows.
      const { rows }: { rows?: unknown[][] } = await client.query({ text: sql, rowMode: 'array' });
      return (rows ?? []).map(([value]) => String(value));
    } finally {
      await client.end();
    }
  }
  const readNumber = async (sql: string) => Number((await query('bank', sql))[0]);
  const advance = (database: string, at: number) =>
    query(
      database,
      `DELETE FROM common_sequenced_events WHERE ts < (SELECT max(ts) FROM common_sequenced_events);
       UPDATE common_sequenced_events SET ts = ${at}; UPDATE lapi_parameters SET ledger_end = ledger_end + 1;
       UPDATE lapi_ledger_end_synchronizer_index SET record_time = ${at}`,
    );
  const storeKeyChange = (store: number, serial: number) =>
    query(
      'bank',
      `CREATE TEMP TABLE copied AS SELECT * FROM ${OWN_KEYS} AND store_id = ${store} AND serial_counter = 1;
       UPDATE copied SET id = (SELECT max(id) + 1 FROM common_topology_transactions), serial_counter = ${serial},
         valid_from = valid_from + ${serial};
       INSERT INTO common_topology_transactions OVERRIDING SYSTEM VALUE TABLE copied`,
    );
  async function crashUnless(sql: string, log: string): Promise<void> {
    if ((await query('bank', sql)).length > 0) return;
    state = 'stopped';
    throw new Error(readFixture(`canton/${log}`).toString());
  }
  async function deliver({ at, key, usesDar, serial }: SequencedEvent): Promise<void> {
    if (key !== undefined)
      await crashUnless(
        `SELECT 1 FROM common_crypto_private_keys WHERE key_id = '${key}'`,
        'log-missing-encryption-key.txt',
      );
    if (usesDar === true)
      await crashUnless(`SELECT 1 FROM par_daml_packages WHERE package_id = '${PACKAGE}'`, 'log-missing-package.txt');
    if (serial !== undefined) await storeKeyChange(STORES.synchronizer, serial);
    await advance('bank', at);
  }
  async function sequence(content: Omit<SequencedEvent, 'at'>): Promise<void> {
    if (state !== 'connected') throw new Error(`bank is ${state}`);
    const event = { ...content, at: Date.now() * 1000 };
    await query(
      'sequencer',
      `INSERT INTO seq_block_height (height, latest_event_ts) SELECT max(height) + 1, ${event.at} FROM seq_block_height;
       UPDATE sequencer_watermarks SET watermark_ts = ${event.at}`,
    );
    events.push(event);
    await Promise.all([advance('mediator', event.at), advance('shop', event.at), deliver(event)]);
  }
  async function connectBank(): Promise<void> {
    const reached = await readNumber('SELECT max(ts) FROM common_sequenced_events');
    for (const event of events) if (event.at > reached) await deliver(event);
    state = 'connected';
  }
  async function changeKeys(changed: string[]): Promise<void> {
    const serial = 1 + (await readNumber(`SELECT max(serial_counter) FROM ${OWN_KEYS} AND store_id = ${STORES.own}`));
    await storeKeyChange(STORES.own, serial);
    // The synchronizer ignores a serial that it has seen, and the console reports no error.
    if (events.some((event) => event.serial === serial)) return;
    announced = changed;
    await sequence({ serial });
  }

  return {
    async found() {
      if (dumps === undefined) fillDatabases(server);
      else await restoreDatabases(server, dumps);
      announced = await query('bank', 'SELECT key_id FROM common_crypto_private_keys WHERE purpose = 1');
      state = 'connected';
    },
    async ping() {
      await sequence({ key: announced.at(-1) });
      await sleep(300);
    },
    killBank: stop,
    async startBank({ connects }) {
      pool = await connectPostgres(server.url('bank'));
      state = 'offline';
      if (connects) await connectBank();
    },
    connectBank,
    async generateKey() {
      const key = `1220${randomBytes(32).toString('hex')}`;
      await query('bank', `INSERT INTO common_crypto_private_keys VALUES ('${key}', NULL, 1, '', NULL)`);
      return key;
    },
    addKey: (key) => changeKeys([...announced, key]),
    removeKey: (key) => changeKeys(announced.filter((each) => each !== key)),
    listAnnouncedKeys: async () => announced,
    async uploadDar() {
      await query(
        'bank',
        `INSERT INTO par_daml_packages VALUES ('${PACKAGE}', '', '${DAR}', '3.5.0', 0, 0);
         INSERT INTO par_dars VALUES ('${PACKAGE}', '', '', '${DAR}', '3.5.0')`,
      );
    },
    useDar: () => sequence({ usesDar: true }),
    async prepareRestoreTest() {
      const [port] = await reserveFreePorts(1);
      const start = [process.execPath, NODE, String(port)].map(quoteShellArg).join(' ');
      return { start, healthy: `http://127.0.0.1:${port}/health` };
    },
    stop,
  };
}
