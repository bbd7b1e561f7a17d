import { appendFileSync, copyFileSync, existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { parseConnection } from '#io/postgres/connection.ts';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import type { Operator as Steps } from '../../support/restore/recover.ts';
import { type Lightningd, type Network, PUSHED_SAT } from './driver.ts';
import { Operator } from './operator.ts';
import { createRealNetwork } from './real-network.ts';

const program = process.env['LEDGERHOLD_LIGHTNINGD'];
const PAYMENT_SAT = 30_000;
const MAX_FEE_SAT = 10_000;
const PEER_AWAY_MS = 20_000;

/** A database that outlives the node's machine. Its methods need a stopped node. */
interface Wallet extends AsyncDisposable {
  readonly option: string;
  keepOldState(): Promise<void>;
  /** Puts the other of the two states at the wallet's address. */
  swapStates(): Promise<void>;
}

async function createCopyWallet(folder: string): Promise<Wallet> {
  mkdirSync(folder);
  const copy = join(folder, 'copy.sqlite3');
  return {
    option: `sqlite3://main.sqlite3:${copy}`,
    keepOldState: async () => copyFileSync(copy, `${copy}.other`),
    swapStates: async () => {
      renameSync(copy, `${copy}.swap`);
      renameSync(`${copy}.other`, copy);
      renameSync(`${copy}.swap`, `${copy}.other`);
    },
    [Symbol.asyncDispose]: async () => {},
  };
}

async function createPostgresWallet(): Promise<Wallet> {
  const server = await startThrowawayPostgres();
  const execute = async (sql: string) => {
    await using session = await openSession(parseConnection({ url: server.url('postgres') }), { environment: {} });
    await session.run(sql);
  };
  await execute('CREATE DATABASE ln');
  return {
    option: server.url('ln'),
    keepOldState: () => execute('CREATE DATABASE other TEMPLATE ln'),
    swapStates: () =>
      execute(
        'ALTER DATABASE ln RENAME TO swap; ALTER DATABASE other RENAME TO ln; ALTER DATABASE swap RENAME TO other',
      ),
    [Symbol.asyncDispose]: () => server.stop(),
  };
}

(program === undefined ? describe.skip : describe).each([
  ['SQLite with a copy', createCopyWallet],
  ['PostgreSQL', createPostgresWallet],
])('Core Lightning on %s (needs LEDGERHOLD_LIGHTNINGD)', (_, createWallet) => {
  let network: Network;
  let operator: Operator;
  let wallet: Wallet;
  let restored: Lightningd;
  let startCommand: string | undefined;

  const pay = async (node: Lightningd) => network.peer.pay(node, await node.createInvoice(PAYMENT_SAT));
  const getPath = (name: string) => join(operator.dir('new'), 'regtest', name);
  const start: Steps[string] = async ({ directions }) => {
    startCommand = directions[0]?.run;
    restored = await network.start(operator.dir('new'), startCommand);
  };

  // The old state has one payment, the backup has seen two, and the lost node had three.
  beforeEach(async () => {
    network = await createRealNetwork(program ?? '');
    operator = await Operator.create();
    wallet = await createWallet(operator.dir('mount'));
    mkdirSync(join(operator.dir('old'), 'regtest'), { recursive: true });
    appendFileSync(join(operator.dir('old'), 'regtest/config'), `wallet=${wallet.option}\n`);
    let old = await network.start(operator.dir('old'));
    await network.peer.openChannel(old);
    await pay(old);
    await old.stop();
    await wallet.keepOldState();
    old = await network.start(operator.dir('old'));
    await old.hearPeer();
    await pay(old);
    expect(await operator.backUp('old')).toMatchObject({ code: 'SEALED' });
    await pay(old);
    await old.stop();
    operator.lose('old');
  });

  afterEach(async () => {
    for (const each of [network, wallet, operator]) await each[Symbol.asyncDispose]();
  });

  test('an old database is refused, an early start destroys nothing, and the newest one keeps the channel', async () => {
    await wallet.swapStates();
    await expect(operator.recover('new', { database: () => {} })).rejects.toThrow(
      'is older than what a backup has seen',
    );
    expect(existsSync(getPath('hsm_secret'))).toBe(false);
    await wallet.swapStates();
    await expect(operator.recover('new', {})).rejects.toThrow('Go on only if');
    // A supervisor's start makes a new secret. lightningd then either runs as another node, or refuses the database.
    await (await network.start(operator.dir('new')).catch(() => undefined))?.stop();
    await operator.recover('new', { database: () => {}, 'start-shop': start }, '--set-aside');
    expect(await restored.hearPeer()).toEqual({ balanceSat: PUSHED_SAT + 3 * PAYMENT_SAT, hasLostState: false });
    expect(await pay(restored)).toBe(true);
  });

  test.each([1, 2, 3, 4, 5])('a recovery does not end the node while it commits without a pause (run %i)', async () => {
    let isRecovering = true;
    let load: Promise<number> | undefined;
    const commitUntilRecovered = async (): Promise<number> => {
      let commits = 0;
      for (; isRecovering; commits += 1) await restored.createInvoice(1);
      return commits;
    };
    // The run checks the databases again and again while it waits for the peer.
    await network.peer.stop();
    const startUnderLoad: Steps[string] = async (step) => {
      await start(step);
      const peer = sleep(PEER_AWAY_MS).then(() => network.peer.start());
      load = Promise.all([commitUntilRecovered(), peer]).then(([commits]) => commits);
      load.catch(() => {});
    };

    await operator.recover('new', { database: () => {}, 'start-shop': startUnderLoad }).finally(() => {
      isRecovering = false;
    });

    expect(await load).toBeGreaterThan(100);
    expect(restored.log).not.toContain('database is locked');
    expect(await restored.hearPeer()).toEqual({ balanceSat: PUSHED_SAT + 3 * PAYMENT_SAT, hasLostState: false });
  });

  test('the channel is closed without the old database, and its funds arrive', async () => {
    await wallet.swapStates();
    const rescan: Steps[string] = async ({ detail }) => {
      await restored.stop();
      restored = await network.start(operator.dir('new'), `${startCommand} ${detail?.match(/--rescan=\S+/)?.[0]}`);
    };
    await operator.recover('new', { 'start-shop': start, rescan }, '--accept', 'close-channels');
    expect(readFileSync(getPath('config'), 'utf8')).toMatch(/^# wallet=/);
    await network.peer.forceClose();
    const { isPenalized, onchainSat } = await network.settle(restored);
    expect(isPenalized).toBe(false);
    expect(onchainSat).toBeGreaterThanOrEqual(PUSHED_SAT + 3 * PAYMENT_SAT - MAX_FEE_SAT);
  });
});
