import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { formatRecordsExportedMessage } from '#cli/ledgers/lightning/render/results.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { checkBeforeStart } from '#ledgers/lightning/replication/use-cases/check.ts';
import * as json from '#ledgers/lightning/replication/use-cases/json.ts';
import { exportDatabaseForInspection, RecordsJson } from '#ledgers/lightning/replication/use-cases/records.ts';
import { runReplica } from '#ledgers/lightning/replication/use-cases/replica.ts';
import { restoreDatabase } from '#ledgers/lightning/replication/use-cases/restore.ts';
import { setUpPlugin } from '#ledgers/lightning/replication/use-cases/setup.ts';
import { shipToVault } from '#ledgers/lightning/replication/use-cases/ship.ts';
import { uploadStoppedNodeDatabase } from '#ledgers/lightning/replication/use-cases/snapshot.ts';
import { queryReplicaHealth } from '#ledgers/lightning/replication/use-cases/status.ts';
import { createTestContext } from '#test/support/context.ts';
import { assertMatchesSchema } from '#test/support/json-result.ts';
import { toyWrites } from './log/toy-writes.ts';

const OLD = { args: ['--lightning-dir=old'] };
const NEW = { args: ['--lightning-dir=new'] };
const VERSION = 3;

let cwd: string;
let ctx: BaseContext;
let stopReplica: () => Promise<void>;

/** Starts a replica on loopback, and sets up the old and the new machine of the node `shop` for it. */
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-lightning-'));
  ctx = createTestContext({ cwd, env: { HOME: cwd } });
  const pins = [];
  for (const machine of [OLD, NEW]) pins.push((await setUpPlugin(ctx, { ...machine, node: 'shop' })).pin);
  const abort = new AbortController();
  const started = Promise.withResolvers<string>();
  const running = runReplica(
    { ...ctx, signal: abort.signal, report: ({ message }) => started.resolve(message) },
    {
      node: new Map([['shop', pins]]),
      listen: { host: '127.0.0.1', port: 0 },
      folder: 'replica',
      compactAt: 256,
      verifyEvery: 24,
    },
  );
  stopReplica = () => {
    abort.abort(new Error('stopped'));
    return expect(running).rejects.toThrow('stopped');
  };
  const [, port, pin = ''] = /:(\d+)=(\w+)$/.exec(await Promise.race([started.promise, running])) ?? [];
  const replica = { host: '127.0.0.1', port: Number(port), pin };
  for (const machine of [OLD, NEW]) await setUpPlugin(ctx, { ...machine, replica });
});
afterEach(async () => {
  await stopReplica();
  await rm(cwd, { recursive: true });
});

function uploadDatabase() {
  const database = new DatabaseSync(join(cwd, 'old/bitcoin/lightningd.sqlite3'));
  for (const statement of [...toyWrites(VERSION)].flatMap(({ statements }) => statements)) database.exec(statement);
  database.close();
  return uploadStoppedNodeDatabase(ctx, OLD);
}

test('`lightning check` fails if lightningd’s config does not load the plugin', async () => {
  const setup = await setUpPlugin(ctx, { ...OLD, aloneAfter: 30 });
  expect(setup).toMatchObject({ node: 'shop', replica: { host: '127.0.0.1' } });
  expect(setup.steps).toContainEqual([
    expect.stringContaining(join(cwd, 'old/bitcoin/config')),
    setup.line,
    'ledgerhold-plugin-required',
  ]);
  assertMatchesSchema(json.PluginSetupJson, json.toPluginSetupJson(setup));
  const check = await checkBeforeStart(ctx, OLD);
  expect(check).toMatchObject({
    status: 'UNGUARDED',
    hasSpool: true,
    problems: [expect.stringContaining('important-plugin='), expect.stringContaining('ledgerhold-spool is missing')],
  });
  assertMatchesSchema(json.StartCheckJson, json.toStartCheckJson(check));
});

test.each([{ node: '' }, { replica: { host: 'replica.example', port: 97_400, pin: '0'.repeat(64) } }])(
  '`lightning setup` with %j keeps the settings that work',
  async (options) => {
    const before = await setUpPlugin(ctx, OLD);
    await expect(setUpPlugin(ctx, { ...OLD, ...options })).rejects.toMatchObject({ name: 'UsageError' });
    expect(await setUpPlugin(ctx, OLD)).toEqual(before);
  },
);

test('a Lightning database uploaded to the replica is restored on a new machine', async () => {
  expect((await queryReplicaHealth(ctx, OLD)).status).toBe('NOTHING_YET');
  const snapshot = await uploadDatabase();
  expect(snapshot).toMatchObject({ node: 'shop', version: VERSION });
  assertMatchesSchema(json.SnapshotJson, json.toSnapshotJson(snapshot));
  const health = await queryReplicaHealth(ctx, OLD);
  expect(health.replica.version).toBe(VERSION);
  assertMatchesSchema(json.ReplicaHealthJson, json.toReplicaHealthJson(health));
  const restored = await restoreDatabase(ctx, NEW);
  expect(restored).toMatchObject({ status: 'RESTORED', version: VERSION, lease: 2 });
  assertMatchesSchema(json.DatabaseRestoreJson, json.toDatabaseRestoreJson(restored));
});

test('a Lightning node is not restored without its replica', async () => {
  await stopReplica();
  const unreachable = await restoreDatabase(ctx, NEW);
  expect(unreachable).toMatchObject({ status: 'PLACE_AWAY', places: ['replica'] });
  const lost = await restoreDatabase(ctx, { ...NEW, lost: ['replica'] });
  expect(lost.status).toBe('CLOSE_ONLY');
  for (const each of [unreachable, lost])
    assertMatchesSchema(json.DatabaseRestoreJson, json.toDatabaseRestoreJson(each));
});

test('a Lightning database that was uploaded to the vault can be exported for inspection', async () => {
  await uploadDatabase();
  const { identity, recipient } = await generateAgeIdentity();
  await writeFile(join(cwd, 'identity.txt'), identity);
  const source = { node: 'shop', vault: 'vault' };
  const shipped = await shipToVault(ctx, {
    ...source,
    recipient: [recipient],
    folder: 'replica',
    every: 60,
    checkEvery: 24,
    once: true,
  });
  expect(shipped).toMatchObject({ status: 'SHIPPED', version: VERSION });
  assertMatchesSchema(json.ShipJson, json.toShipJson(shipped));
  const records = await exportDatabaseForInspection(ctx, { ...source, identity: 'identity.txt', to: 'records.db' });
  expect(records).toMatchObject({ file: join(cwd, 'records.db'), version: VERSION });
  expect(records.tables).toContain('old_channels');
  assertMatchesSchema(RecordsJson, records);
  expect(formatRecordsExportedMessage({ ...records, file: '/old node/r.db' }).at(-1)).toContain(
    "sqlite3 '/old node/r.db' ",
  );
});
