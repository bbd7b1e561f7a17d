import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import type { BaseContext } from '#features/shared/context.ts';
import { connectReplica, type Replica } from '#ledgers/lightning/replication/connect.ts';
import { tryReadDatabaseVars } from '#ledgers/lightning/replication/database-vars.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { writeSettings } from '#ledgers/lightning/replication/plugin/settings.ts';
import { getSpoolFolder, Spool } from '#ledgers/lightning/replication/plugin/spool.ts';
import type { ReplicaServer } from '#ledgers/lightning/replication/replica/server.ts';
import { checkBeforeStart } from '#ledgers/lightning/replication/use-cases/check.ts';
import { findSpoolOrReplicaFault } from '#ledgers/lightning/replication/use-cases/faults.ts';
import { StartCheckJson, toStartCheckJson } from '#ledgers/lightning/replication/use-cases/json.ts';
import { uploadStoppedNodeDatabase } from '#ledgers/lightning/replication/use-cases/snapshot.ts';
import { queryReplicaHealth } from '#ledgers/lightning/replication/use-cases/status.ts';
import { startReplica } from '#test/fakes/lightning/replica.ts';
import { createTestContext } from '#test/support/context.ts';
import { assertMatchesSchema } from '#test/support/json-result.ts';
import { addsChannel, toyWrites } from './log/toy-writes.ts';

const STORED = 6;
const key = generatePrivateKey();
const nodeKey = generatePrivateKey();

let home: string;
let folder: string;
let file: string;
let ctx: BaseContext;
let server: ReplicaServer;
let port = 0;

const getAddress = () => ({ host: '127.0.0.1', port, pin: computePublicKeyPin(key) });
const connect = (): Promise<Replica> => connectReplica({ ...getAddress(), key: nodeKey, node: 'alice', lease: 1 });
const check = (wait = 0, context = ctx) => checkBeforeStart(context, { args: [], wait });
const refusal = (text: string) => ({
  status: 'UNGUARDED',
  problems: expect.arrayContaining([expect.stringContaining(text)]),
});
const readVersion = (path = file) => tryReadDatabaseVars(path)?.version;
const listDatabaseFiles = () => readdirSync(folder).filter((name) => name.startsWith('lightningd.sqlite3'));
const readDatabaseFiles = () => listDatabaseFiles().map((name) => [name, readFileSync(join(folder, name))]);

async function serve(): Promise<void> {
  server = await startReplica({ folder: join(home, 'replica'), key, nodeKey, journalSize: 2 ** 16, port });
  port = server.port;
}

function writeDatabase(version: number, path = file): void {
  rmSync(path, { force: true });
  using database = new DatabaseSync(path);
  database.exec('PRAGMA synchronous = OFF');
  for (const { statements } of toyWrites(version)) for (const statement of statements) database.exec(statement);
}

/** Leaves the journal of the commit of `version` beside the database, as a power cut does. */
function writeJournal(version: number): void {
  const other = join(home, 'other');
  writeDatabase(version - 1, other);
  using database = new DatabaseSync(other);
  database.exec('PRAGMA synchronous = OFF; BEGIN');
  for (const statement of addsChannel(version).statements) database.exec(statement);
  copyFileSync(`${other}-journal`, `${file}-journal`);
}

/** The last page belongs to a table other than `vars`, so the version can still be read. */
const damageTable = () => writeFileSync(file, readFileSync(file).fill(0xff, statSync(file).size - 4096));

function writeSpool(...versions: number[]): void {
  const spool = Spool.open(getSpoolFolder(folder, 'alice'));
  for (const version of versions) spool.add(addsChannel(version), 1e6);
  spool.close();
}

beforeEach(async () => {
  home = mkdtempSync(join(tmpdir(), 'ledgerhold-start-'));
  folder = join(home, '.lightning/bitcoin');
  file = join(folder, 'lightningd.sqlite3');
  ctx = createTestContext({ cwd: home, env: { HOME: home } });
  port = 0;
  await serve();
  mkdirSync(folder, { recursive: true });
  await writeSettings(folder, { node: 'alice', key: nodeKey, lease: 1, replica: getAddress() });
  const plugin = join(home, 'ledgerhold-lightning-plugin');
  const manifest = JSON.stringify({ id: 'check', result: { subscriptions: ['shutdown'] } });
  writeFileSync(plugin, `#!/bin/sh\necho '${manifest}'\n`, { mode: 0o755 });
  writeFileSync(join(folder, 'config'), `important-plugin=${plugin}\n`);
  const node = await connect();
  for (const write of toyWrites(STORED)) await node.append(write);
  await node.close();
});
afterEach(async () => {
  await server.close();
  rmSync(home, { recursive: true });
});

describe('Lightning startup with an outdated database', () => {
  test('Lightning startup repairs a database that lost its last commit in a crash', async () => {
    for (const version of [STORED - 1, STORED]) {
      writeDatabase(version);
      chmodSync(file, 0o640);
      writeJournal(version);
      const result = await check();
      expect(result).toMatchObject({
        status: 'GUARDED',
        repair: { reason: `the old file has version ${version - 1}` },
      });
      assertMatchesSchema(StartCheckJson, toStartCheckJson(result));
      expect([readVersion(), statSync(file).mode & 0o777]).toEqual([STORED, 0o640]);
    }
    expect(listDatabaseFiles().map((name) => name.slice(18))).toEqual(['', '.old-crash', '.old-crash-journal']);
    expect(await check()).toMatchObject({ status: 'GUARDED', repair: undefined });
  });

  test('Lightning startup replaces an outdated database behind a symlink, keeps the old file, and warns', async () => {
    const target = join(home, 'wallet');
    writeDatabase(2, target);
    symlinkSync(target, file);
    const { repair } = await check();
    expect(repair?.warnings).toEqual([expect.stringContaining('Hear from every peer')]);
    expect(repair?.kept).toMatch(/wallet\.old-\d{8}T/);
    expect([readVersion(), readVersion(repair?.kept ?? ''), lstatSync(file).isSymbolicLink()]).toEqual([
      STORED,
      2,
      true,
    ]);
  });

  test('at startup, a Lightning database is rebuilt if it lacks changes that are still queued for the replica', async () => {
    writeDatabase(STORED + 1);
    writeSpool(STORED + 1, STORED + 2);
    expect(await check()).toMatchObject({ status: 'GUARDED', repair: { version: STORED + 2 } });
  });

  test('Lightning startup resumes an interrupted database repair, keeping the pre-repair copy', async () => {
    writeDatabase(STORED - 1);
    writeJournal(STORED - 1);
    renameSync(file, `${file}.old-crash`);
    writeFileSync(file, '');
    mkdirSync(`${file}.unfinished`);
    writeFileSync(`${file}.unfinished/newest`, 'half');
    expect(await check()).toMatchObject({ status: 'GUARDED', repair: { kept: null } });
    expect([readVersion(), readVersion(`${file}.old-crash`)]).toEqual([STORED, STORED - 1]);
    expect(listDatabaseFiles()).toHaveLength(2);
  });

  test('Lightning startup waits for an unreachable replica, and then replaces the outdated database', async () => {
    writeDatabase(STORED - 1);
    await server.close();
    const waits = Promise.withResolvers<unknown>();
    const checked = check(600, { ...ctx, report: waits.resolve });
    await waits.promise;
    expect(await check()).toMatchObject(refusal('another check is using'));
    await serve();
    expect(await checked).toMatchObject({ status: 'GUARDED', repair: { version: STORED } });
  });
});

describe('Lightning startup that is unsafe', () => {
  const cleanups: (() => unknown)[] = [];
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0)) await cleanup();
  });

  async function stopReplica(): Promise<void> {
    await server.close();
    cleanups.push(() => {
      // Another test may have taken the old port meanwhile.
      port = 0;
      return serve();
    });
  }

  test.each<[string, number, () => unknown, string]>([
    ['a database that is ahead', STORED + 1, () => {}, 'lightning snapshot'],
    ['a damaged database that is ahead', STORED + 1, damageTable, 'keep it: nothing else has its changes'],
    ['a missing database', STORED, () => rmSync(file), 'lightning restore'],
    [
      'a local write buffer that shows that the replica was rolled back',
      STORED - 1,
      () => writeSpool(STORED + 2),
      'the database is old',
    ],
    [
      'a database with the newest version in its journal, but other rows',
      STORED,
      () => {
        using database = new DatabaseSync(file);
        database.exec('INSERT INTO htlcs (channel) VALUES (1)');
        writeJournal(STORED + 1);
      },
      "differs from the replica's in htlcs",
    ],
    [
      'a database with a journal while the replica is unreachable',
      STORED,
      () => stopReplica().then(() => writeJournal(STORED)),
      'would undo its last change',
    ],
    [
      'a damaged database while the replica is unreachable',
      STORED,
      () => stopReplica().then(damageTable),
      'is damaged',
    ],
    [
      'a damaged database that may have run without the plugin',
      STORED,
      () => [file, join(folder, 'config')].map((path) => writeFileSync(path, '')),
      'important-plugin=',
    ],
    [
      'an old copy of a node that runs elsewhere',
      STORED - 1,
      async () => cleanups.push((await connect()).close),
      'another node is connected',
    ],
    [
      'an old database that another process has open',
      STORED - 1,
      async () => {
        const child = spawn('sh', ['-c', 'exec 3<"$0"; echo; exec cat', file]);
        cleanups.push(() => child.kill());
        await once(child.stdout, 'data');
      },
      'has it open',
    ],
    [
      'a database whose replica cannot rebuild the newer one',
      STORED,
      async () => {
        const node = await connect();
        await node.append({ version: STORED + 1, statements: ['nonsense'] });
        await node.close();
        writeJournal(STORED);
      },
      'cannot be rebuilt',
    ],
  ])(
    'the check before a Lightning node starts refuses %s, and changes no file',
    async (_what, version, arrange, problem) => {
      writeDatabase(version);
      await arrange();
      const before = readDatabaseFiles();
      expect(await check()).toMatchObject(refusal(problem));
      expect(readDatabaseFiles()).toEqual(before);
      expect(existsSync(`${file}.unfinished`)).toBe(false);
    },
  );
});

test('a Lightning node that lost its unsent writes cannot start until its database is sent to the replica', async () => {
  writeDatabase(STORED);
  const node = await connect();
  await node.allowSpool('lost');
  await node.close();
  const fault = { code: 'NOT_RESTORABLE', remedy: expect.stringContaining('Mount its disk') };
  expect(await queryReplicaHealth(ctx, { args: [] })).toMatchObject({ status: 'FAULT', fault });
  expect(await findSpoolOrReplicaFault(folder)).toMatchObject(fault);
  expect(await check()).toMatchObject(refusal('Mount its disk'));
  await uploadStoppedNodeDatabase(ctx, { args: [] });
  expect(await check()).toMatchObject({ status: 'GUARDED' });
});

test('`lightning snapshot` keeps a copy of a crashed node’s database before SQLite rolls it back', async () => {
  writeDatabase(STORED + 2);
  writeJournal(STORED + 2);
  const bytes = readFileSync(file);
  let warning = '';
  const report: BaseContext['report'] = ({ message }) => void (warning = message);
  expect(await uploadStoppedNodeDatabase({ ...ctx, report }, { args: [] })).toMatchObject({ version: STORED + 1 });
  expect(readFileSync(/A copy from before is (\S+)\. Hear from every peer/.exec(warning)?.[1] ?? '')).toEqual(bytes);
});
