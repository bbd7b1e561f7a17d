import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { toStatusResult } from '#cli/ledgers/lightning/lightning.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { connectReplica, type Replica } from '#ledgers/lightning/replication/connect.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { readSettings } from '#ledgers/lightning/replication/plugin/settings.ts';
import { Spool } from '#ledgers/lightning/replication/plugin/spool.ts';
import type { ReplicaStatus } from '#ledgers/lightning/replication/ports.ts';
import { type ReplicaServer, serveReplica } from '#ledgers/lightning/replication/replica/server.ts';
import { evaluateReplicaStatus } from '#ledgers/lightning/replication/use-cases/status.ts';
import { addsChannel, toyWrites } from '#test/ledgers/lightning/replication/log/toy-writes.ts';
import { runCli } from '#test/support/cli/cli.ts';

const NEWEST = 5;

let cwd = '';
let server: ReplicaServer;
/** What the plugin of the old node uses. */
let old: Replica;
const pins: string[] = [];
const replicaKey = generatePrivateKey();
let port = 0;

const startReplica = async () => {
  const upkeep = { compactAt: 1e9, verifyEvery: 1e9, warn: () => {} };
  const nodes = new Map([['shop', pins]]);
  server = await serveReplica({
    folder: join(cwd, 'replica'),
    key: replicaKey,
    nodes,
    host: '127.0.0.1',
    port,
    ...upkeep,
  });
  port = server.port;
};

/** Runs a command on one of two machines: each has a home of its own. */
const on = async (machine: string, ...args: string[]) =>
  (await runCli(['lightning', ...args, '--json'], { cwd, env: { HOME: join(cwd, machine) } })).json();
const folderOf = (machine: string) => join(cwd, machine, '.lightning/bitcoin');
const fileOf = (machine: string) => join(folderOf(machine), 'lightningd.sqlite3');

const setUp = async (machine: string) => {
  const { pin } = await on(
    machine,
    'setup',
    '--node',
    'shop',
    '--replica',
    `127.0.0.1:${port}=${computePublicKeyPin(replicaKey)}`,
  );
  pins.push(String(pin));
};

const connect = async (machine: string) => {
  const { replica, ...own } = await readSettings(folderOf(machine));
  if (replica === undefined) throw new Error('no replica');
  return connectReplica({ ...replica, ...own });
};

function channelsIn(file: string): number {
  const database = new DatabaseSync(file, { readOnly: true });
  const rows = database.prepare('SELECT * FROM channels').all();
  database.close();
  return rows.length;
}

beforeEach(async () => {
  cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-restore-'));
  pins.length = 0;
  port = 0;
  await startReplica();
  await setUp('old');
  old = await connect('old');
  for (const write of toyWrites(NEWEST)) await old.append(write);
});
afterEach(async () => {
  await old.close();
  await server.close();
  rmSync(cwd, { recursive: true });
});

/** Brings what the replica has to the vault, for who has the identity, up to this version. */
async function ship(vault: string, version: number) {
  const { identity, recipient } = await generateAgeIdentity();
  writeFileSync(join(cwd, 'identity.txt'), identity);
  writeFileSync(join(cwd, 'replica/key.pem'), replicaKey, { mode: 0o600 });
  const from = ['--node', 'shop', '--folder', 'replica'];
  const result = await on('old', 'ship', ...from, '--vault', vault, '--recipient', recipient, '--once');
  expect(result).toMatchObject({ code: 'SHIPPED', version });
}

const statusOf = (replica: ReplicaStatus) => toStatusResult(evaluateReplicaStatus(replica), ['--testnet']);

describe('lightning restore', () => {
  test('lightning restore puts the newest database on a new machine, and blocks writes by the old node', async () => {
    await setUp('new');
    expect(await on('new', 'restore')).toMatchObject({ code: 'RESTORED', version: NEWEST, lease: 2 });
    expect(channelsIn(fileOf('new'))).toBe(NEWEST - 1);
    await expect(old.append(addsChannel(NEWEST + 1))).rejects.toThrow('restored on another machine');
    await old.close();
    await expect(connect('old')).rejects.toThrow('restored on another machine');

    const plugin = await connect('new');
    await plugin.append(addsChannel(NEWEST + 1));
    expect(await on('new', 'status')).toMatchObject({ code: 'IN_STEP', version: NEWEST + 1, lease: 2 });
    await plugin.close();
  });

  test('lightning restore refuses a folder with an existing SQLite database or journal', async () => {
    await setUp('new');
    for (const name of ['lightningd.sqlite3', 'lightningd.sqlite3-journal']) {
      writeFileSync(join(folderOf('new'), name), 'precious');
      expect(await on('new', 'restore')).toMatchObject({ code: 'DATABASE_EXISTS' });
      expect(readFileSync(join(folderOf('new'), name), 'utf8')).toBe('precious');
      rmSync(join(folderOf('new'), name));
    }
    await old.append(addsChannel(NEWEST + 1));
  });

  test('`lightning restore` advises closing the payment channels if the database’s replica is lost', async () => {
    await setUp('new');
    await server.close();
    expect(await on('new', 'restore')).toMatchObject({ code: 'PLACE_AWAY', places: ['replica'] });
    expect(await on('new', 'restore', '--lost', 'replica')).toMatchObject({ code: 'CLOSE_ONLY' });
    expect(readdirSync(folderOf('new'))).toEqual(['ledgerhold-lightning.json']);
    await startReplica();
  });

  test('lightning restore applies the changes that a node queued locally while its replica was away', async () => {
    await old.allowSpool();
    await old.close();
    await setUp('new');
    const usb = join(cwd, 'usb');
    const kept = Spool.open(join(usb, 'shop'));
    kept.add(addsChannel(NEWEST + 1), 1e6);
    kept.close();
    expect(await on('new', 'restore')).toMatchObject({ code: 'PLACE_AWAY', why: expect.stringContaining('--spool') });
    expect(await on('new', 'restore', '--spool', 'replica/shop')).toMatchObject({ code: 'USAGE_ERROR' });
    expect(await on('new', 'restore', '--spool', 'usb')).toMatchObject({ code: 'RESTORED', version: NEWEST + 1 });
    expect(channelsIn(fileOf('new'))).toBe(NEWEST);
  });

  test.each([[[]], [[NEWEST + 9]]])(
    '`lightning restore` refuses queued database changes that belong to a different node (%j)',
    async (versions) => {
      await old.allowSpool();
      await setUp('new');
      const foreign = Spool.open(join(cwd, 'usb/shop'));
      foreign.saveOrClearReplicaPin(computePublicKeyPin(generatePrivateKey()));
      for (const version of versions) foreign.add(addsChannel(version), 1e6);
      foreign.close();
      expect(await on('new', 'restore', '--spool', 'usb')).toMatchObject({
        error: { message: expect.stringContaining('whose replica has the pin') },
      });
      expect(await on('old', 'status')).toMatchObject({ code: 'IN_STEP', lease: 1 });
    },
  );

  test('lightning restore also checks the vault, and detects that the replica’s disk was rolled back', async () => {
    const vault = join(cwd, 'vault');
    const early = join(cwd, 'early');
    cpSync(join(cwd, 'replica'), early, { recursive: true });
    await old.append(addsChannel(NEWEST + 1));
    await ship(vault, NEWEST + 1);
    await setUp('new');
    await old.close();
    await server.close();
    rmSync(join(cwd, 'replica'), { recursive: true });
    cpSync(early, join(cwd, 'replica'), { recursive: true });
    await startReplica();

    expect(await on('new', 'restore', '--vault', join(cwd, 'empty'))).toMatchObject({ code: 'PLACE_AWAY' });
    expect(await on('new', 'restore', '--vault', vault)).toMatchObject({ code: 'CLOSE_ONLY' });
    expect(await on('new', 'restore')).toMatchObject({ code: 'CLOSE_ONLY' });
    expect(readdirSync(folderOf('new'))).toEqual(['ledgerhold-lightning.json']);
  });
});

describe('a replica that has seen evidence of a newer state', () => {
  const NEWER = NEWEST + 3;

  /** The old node's database, of this version. */
  function writeDatabase(version: number): void {
    rmSync(fileOf('old'), { force: true });
    using database = new DatabaseSync(fileOf('old'));
    for (const { statements } of toyWrites(version)) for (const statement of statements) database.exec(statement);
  }

  async function setBack(act: () => Promise<unknown>): Promise<void> {
    await old.close();
    await server.close();
    cpSync(join(cwd, 'replica'), join(cwd, 'early'), { recursive: true });
    await startReplica();
    old = await connect('old');
    await act();
    await old.close();
    await server.close();
    rmSync(join(cwd, 'replica'), { recursive: true });
    cpSync(join(cwd, 'early'), join(cwd, 'replica'), { recursive: true });
    await startReplica();
  }

  async function shipOnce() {
    const { recipient } = await generateAgeIdentity();
    writeFileSync(join(cwd, 'replica/key.pem'), replicaKey, { mode: 0o600 });
    return on(
      'old',
      'ship',
      '--node',
      'shop',
      '--folder',
      'replica',
      '--vault',
      'vault',
      '--recipient',
      recipient,
      '--once',
    );
  }

  test.each<[string, () => Promise<unknown>]>([
    ['a gap', () => expect(old.append(addsChannel(NEWER + 1))).rejects.toThrow('without the plugin')],
    ['the version that a plugin reports', () => old.report({ version: NEWER })],
    [
      'a database that `check` has seen',
      async () => {
        writeDatabase(NEWER);
        await on('old', 'check');
      },
    ],
    [
      'a vault that `ship` has read',
      async () => {
        await setBack(async () => {
          for (const write of toyWrites(NEWER).slice(NEWEST)) await old.append(write);
          await ship(join(cwd, 'vault'), NEWER);
        });
        expect(await shipOnce()).toMatchObject({ code: 'NOT_RESTORABLE', newerVersion: NEWER });
      },
    ],
  ])('a Lightning replica refuses a restore after learning from %s that it has missed writes', async (_sign, give) => {
    await give();
    await old.close();
    await server.close();
    await startReplica();
    await setUp('new');
    expect(await on('new', 'status')).toMatchObject({ code: 'NOT_RESTORABLE', version: NEWEST, newerVersion: NEWER });
    expect(await on('new', 'restore')).toMatchObject({
      code: 'CLOSE_ONLY',
      why: expect.stringContaining(`reached version ${NEWER}`),
    });
    old = await connect('old');
    await expect(old.takeOver()).rejects.toThrow(`has reached version ${NEWER}`);
    await expect(old.append(addsChannel(NEWEST + 1))).rejects.toThrow('this database is old');
    await old.close();
    writeDatabase(NEWER - 1);
    expect((await on('old', 'check'))['problems']).toContainEqual(expect.stringContaining('the database is old'));
    expect(await on('old', 'snapshot')).toMatchObject({ code: 'WRITE_REFUSED' });
    writeDatabase(NEWER);
    expect(await on('old', 'snapshot')).toMatchObject({ code: 'STORED' });
    expect(await on('new', 'restore')).toMatchObject({
      code: 'RESTORED',
      version: NEWER,
      isStopped: true,
      warnings: [],
    });
  });

  test('a rolled-back Lightning replica refuses a restore if the vault records a newer version', async () => {
    await setBack(async () => {
      await old.report({ version: NEWER });
      expect(await shipOnce()).toMatchObject({ code: 'NOT_RESTORABLE' });
    });
    await setUp('new');
    expect(await on('new', 'restore', '--vault', 'vault')).toMatchObject({ code: 'CLOSE_ONLY' });
    writeDatabase(NEWER);
    expect(await on('old', 'snapshot')).toMatchObject({ code: 'STORED' });
    expect(await shipOnce()).toMatchObject({ code: 'SHIPPED', version: NEWER });
    expect(await on('new', 'restore', '--vault', 'vault')).toMatchObject({ code: 'RESTORED', version: NEWER });
  });

  test('`lightning check` reports a restored database as outdated if the old machine has a newer one', async () => {
    await old.close();
    await setUp('new');
    await on('new', 'restore');
    writeDatabase(NEWER);
    expect((await on('old', 'check'))['problems']).toContainEqual(expect.stringContaining('has not run yet'));
    expect((await on('new', 'check'))['problems']).toContainEqual(expect.stringContaining('the database is old'));
    cpSync(fileOf('old'), fileOf('new'));
    expect(await on('new', 'snapshot')).toMatchObject({ code: 'STORED', version: NEWER });
  });

  test('a Lightning node that kept running after it was replaced is told not to close its channels', async () => {
    await old.close();
    await setUp('new');
    await on('new', 'restore');
    old = await connect('new');
    await old.append(addsChannel(NEWEST + 1));
    writeDatabase(NEWER);
    const spool = Spool.open(join(folderOf('old'), 'ledgerhold-spool/shop'));
    for (const write of toyWrites(NEWER).slice(NEWEST)) spool.add(write, 1e6);
    spool.close();
    expect((await on('old', 'check'))['problems']).toContainEqual(expect.stringContaining('must close no channel'));
    expect(await on('new', 'status')).toMatchObject({ code: 'IN_STEP' });
  });

  test('`lightning restore` warns if it cannot tell that the old node was shut down cleanly', async () => {
    await old.report({ version: NEWEST, isStopped: true });
    expect(await on('old', 'status')).toMatchObject({ isStopped: true });
    await old.append(addsChannel(NEWEST + 1));
    await setUp('new');
    expect(await on('new', 'restore')).toMatchObject({
      isStopped: false,
      warnings: [expect.stringContaining('cannot know how the old node ended')],
      steps: expect.arrayContaining([expect.stringContaining('Hear from every peer before you close any channel')]),
    });
  });
});

describe('lightning records', () => {
  test('`lightning records` exports a backup to a SQLite file for inspection only', async () => {
    const vault = join(cwd, 'vault');
    await ship(vault, NEWEST);
    const from = ['--node', 'shop', '--vault', vault, '--identity', 'identity.txt'];
    expect(await on('new', 'records', ...from, '--to', 'old.sqlite3')).toMatchObject({
      code: 'WRITTEN',
      version: NEWEST,
      tables: ['old_channels', 'old_vars'],
    });
    expect(await on('new', 'records', ...from, '--to', 'old.sqlite3')).toMatchObject({ code: 'FILE_EXISTS' });
    expect(await on('new', 'records', ...from, '--to', 'nowhere/old.sqlite3')).toMatchObject({
      code: 'FILE_NOT_WRITTEN',
    });
    expect(readdirSync(cwd).filter((name) => /unfinished|parts/.test(name))).toEqual([]);
    expect(statSync(join(cwd, 'old.sqlite3')).mode & 0o777).toBe(0o600);
  });

  test('`lightning ship` gives a usage error for invalid arguments', async () => {
    const to = ['--vault', join(cwd, 'vault'), '--recipient', 'age1bad', '--once'];
    expect(await on('old', 'ship', '--node', 'typo', '--folder', 'replica', ...to)).toMatchObject({
      code: 'USAGE_ERROR',
    });
    expect(await on('old', 'ship', '--node', 'shop', '--folder', 'nowhere', ...to)).toMatchObject({
      code: 'USAGE_ERROR',
    });
  });
});

describe('lightning snapshot', () => {
  test('lightning snapshot uploads a stopped node’s database that was changed without the plugin', async () => {
    await setUp('new');
    await on('new', 'restore');
    await old.close();
    const database = new DatabaseSync(fileOf('new'));
    database.exec("UPDATE vars SET intval = 9 WHERE name = 'data_version'");
    database.close();
    const plugin = await connect('new');
    await expect(plugin.append(addsChannel(10))).rejects.toThrow('without the plugin');
    await plugin.close();
    expect(await on('new', 'snapshot')).toMatchObject({ code: 'STORED', version: 9 });
    const again = await connect('new');
    await again.append(addsChannel(10));
    await again.close();
  });

  test('uploading a Lightning database is refused if it differs from the replica at the same version', async () => {
    await setUp('new');
    await on('new', 'restore');
    await old.close();
    const database = new DatabaseSync(fileOf('new'));
    database.exec('DELETE FROM channels WHERE id = 2');
    database.close();
    expect(await on('new', 'snapshot')).toMatchObject({
      code: 'WRITE_REFUSED',
      error: { message: expect.stringContaining('in channels'), remedy: expect.stringContaining('lightning restore') },
    });
    rmSync(fileOf('new'));
    expect(await on('new', 'restore')).toMatchObject({ code: 'RESTORED', version: NEWEST });
    expect(await on('new', 'snapshot')).toMatchObject({ code: 'STORED', version: NEWEST });
  });

  test('a Lightning replica refuses an outdated copy of the database, even if its own data is damaged', async () => {
    await old.close();
    await server.close();
    truncateSync(join(cwd, 'replica/shop/1.log'), 20);
    for (const n of [0, 1]) rmSync(join(cwd, `replica/journal-${n}`));
    await startReplica();
    expect(await on('old', 'status')).toMatchObject({ code: 'NOT_RESTORABLE' });
    const database = new DatabaseSync(fileOf('old'));
    database.exec(`CREATE TABLE vars (name, intval); INSERT INTO vars VALUES ('data_version', ${NEWEST - 1})`);
    expect(await on('old', 'snapshot')).toMatchObject({ code: 'WRITE_REFUSED' });
    database.exec(`UPDATE vars SET intval = ${NEWEST}`);
    database.close();
    expect(await on('old', 'snapshot')).toMatchObject({ code: 'STORED', version: NEWEST });
    expect(await on('old', 'status')).toMatchObject({ changedAt: expect.stringMatching(/^20.*Z$/) });
  });

  test('lightning snapshot is refused while the node runs, or its database is in use', async () => {
    await setUp('new');
    expect(await on('new', 'snapshot')).toMatchObject({ code: 'DATABASE_UNUSABLE' });
    await on('new', 'restore');
    const user = new DatabaseSync(fileOf('new'));
    user.exec('BEGIN IMMEDIATE');
    expect(await on('new', 'snapshot')).toMatchObject({ code: 'DATABASE_UNUSABLE' });
    user.close();
    const lightningd = createServer().listen(join(folderOf('new'), 'lightning-rpc'));
    expect(await on('new', 'snapshot')).toMatchObject({ code: 'NODE_RUNS' });
    lightningd.close();
  });
});

describe('lightning status', () => {
  const found = { node: 'shop', lease: 1, connected: true, version: 7, logSize: 1, snapshotSize: 0 };

  test.each([
    [{}, { exit: 0, code: 'IN_STEP' }],
    [{ connected: false }, { exit: 4, code: 'NODE_AWAY' }],
    [{ version: undefined }, { exit: 3, code: 'NOTHING_YET' }],
    [{ failure: 'byte 7 does not start a complete write' }, { exit: 1, code: 'NOT_RESTORABLE' }],
  ])('`lightning status` exits with the code for the replica’s condition, given the report %j', (more, outcome) => {
    const { version, ...rest } = { ...found, ...more };
    expect(statusOf({ ...rest, ...(version !== undefined && { version }) })).toMatchObject(outcome);
  });

  test('lightning status starts with its verdict, and fits in five lines when all is well', () => {
    const vault = { url: 's3://backups', checkedAt: '2026-01-02T00:00:00Z', newest: 3, next: 1 };
    const { text } = statusOf({ ...found, changedAt: vault.checkedAt, perWrite: { p50: 1, p99: 2 }, vault });
    expect(text[0]).toBe(`The replica has every change of shop: version ${found.version}.`);
    expect(text).toHaveLength(5);
  });

  test('`lightning status` suggests a command to run if the node is not connected to its replica', () => {
    const { text } = statusOf({ ...found, connected: false });
    expect(text[0]).toContain('shop is not connected to its replica');
    expect(text[1]).toContain('`ledgerhold lightning check -- --testnet`');
  });

  test('lightning status prints an alarm and advice if the replica’s data is damaged', () => {
    const { text } = statusOf({ ...found, failure: 'byte 7 does not start a complete write' });
    expect(text[0]).toBe('ALARM: shop could not be restored now: byte 7 does not start a complete write');
    expect(text[1]).toContain('Keep the node running');
  });

  test('lightning status fails for a damaged vault until the data is uploaded again', () => {
    const damage = { entries: ['entry 3 is missing'], foundAt: '2026-01-02T00:00:00Z' };
    const vault = { url: 's3://backups', checkedAt: '2026-01-02T00:00:00Z', newest: 5, next: 2, damage };
    const { text, ...outcome } = statusOf({ ...found, vault });
    expect(outcome).toMatchObject({ exit: 1, code: 'VAULT_DAMAGED' });
    expect(text.slice(0, 2).join()).toMatch(/entry 3 is missing,.*ledgerhold lightning ship --node shop/);
    const mended = statusOf({ ...found, vault: { ...vault, damage: { ...damage, mendedAt: '2026-01-03T00:00:00Z' } } });
    expect(mended).toMatchObject({ exit: 0, code: 'IN_STEP' });
    expect(mended.text.join()).toMatch(/entry 3 is missing. Everything was shipped again 2026-01-03/);
  });
});
