import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { getSpoolFolder, Spool } from '#ledgers/lightning/replication/plugin/spool.ts';
import type { RestoreSourceName } from '#ledgers/lightning/replication/restore/decide.ts';
import { restoreNewestDatabase } from '#ledgers/lightning/replication/restore/restore.ts';
import { addsChannel, toyWrites } from '../log/toy-writes.ts';
import { ReplicaFixture } from '../replica/fixture.ts';

const STORED = 4;

describe('a restore of a node that was allowed to run without its replica', () => {
  let folder: string;
  let old: string;
  let replica: ReplicaFixture;

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-spooled-'));
    old = getSpoolFolder(join(folder, 'old'), 'alice');
    replica = await ReplicaFixture.start();
    const plugin = await replica.connect();
    for (const write of toyWrites(STORED)) await plugin.append(write);
    await plugin.allowSpool();
    await plugin.close();
  });
  afterEach(async () => {
    await replica[Symbol.asyncDispose]();
    rmSync(folder, { recursive: true });
  });

  const spool = (...versions: readonly number[]) => {
    const kept = Spool.open(old);
    for (const version of versions) kept.add(addsChannel(version), 1e6);
    kept.close();
  };
  const bringSpool = () => cpSync(dirname(old), join(folder, 'new/ledgerhold-spool'), { recursive: true });
  const to = () => join(folder, 'new/lightningd.sqlite3');
  const restore = (...lost: RestoreSourceName[]) => {
    mkdirSync(dirname(to()), { recursive: true });
    const connect = (lease = 0) => replica.connect({ lease });
    return restoreNewestDatabase({ connect, others: [], lost, to: to(), saveLease: async () => {} });
  };
  const channels = () => {
    const database = new DatabaseSync(to(), { readOnly: true });
    const { count } = database.prepare('SELECT count(*) AS count FROM channels').get() ?? {};
    database.close();
    return count;
  };

  test('a Lightning restore is refused if the node queued unreplicated writes on a disk that is now missing', async () => {
    expect(await restore()).toMatchObject({
      kind: 'unknown',
      places: ['spool'],
      why: expect.stringContaining('Bring its folder ledgerhold-spool'),
    });
    expect(await restore('spool')).toMatchObject({ kind: 'gone', why: expect.stringContaining('the spool is lost') });
    expect(existsSync(to())).toBe(false);
  });

  test('a Lightning restore includes writes that were only buffered locally, and can be repeated', async () => {
    spool(STORED + 1, STORED + 2);
    bringSpool();
    expect(await restore()).toMatchObject({ kind: 'restored', version: STORED + 2, lease: 2 });
    expect(channels()).toBe(STORED + 1);
    rmSync(to());
    expect(await restore()).toMatchObject({ kind: 'restored', version: STORED + 2, lease: 3 });
  });

  test('a Lightning restore is refused if the node’s write buffer lacks the newest write', async () => {
    await (await replica.connect({ lease: 0 })).report({ version: STORED + 2 });
    spool(STORED + 1);
    bringSpool();
    expect(await restore()).toMatchObject({
      kind: 'gone',
      why: expect.stringContaining(`reached version ${STORED + 2}`),
    });
    spool(STORED + 2);
    bringSpool();
    expect(await restore()).toMatchObject({ kind: 'restored', version: STORED + 2 });
  });

  test('a Lightning restore uses the replica’s database if the local write buffer is empty', async () => {
    spool();
    bringSpool();
    expect(await restore()).toMatchObject({ kind: 'restored', version: STORED });
  });

  test('a Lightning restore is refused if the node’s locally buffered writes are damaged or incomplete', async () => {
    spool(STORED + 2);
    bringSpool();
    const copy = getSpoolFolder(dirname(to()), 'alice');
    for (const name of readdirSync(copy)) if (name.endsWith('.log')) rmSync(join(copy, name));
    expect(await restore()).toMatchObject({ kind: 'unknown', places: ['spool'] });
    bringSpool();
    expect(await restore()).toMatchObject({ kind: 'gone', why: expect.stringContaining('rolled back') });
    expect(await (await replica.connect()).status()).toMatchObject({ newerVersion: STORED + 2 });
  });
});
