import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, test } from '@jest/globals';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { addsChannel, toyWrites } from '../log/toy-writes.ts';
import { ReplicaFixture } from './fixture.ts';
import { ReferencePlugin } from './reference-plugin.ts';

const STORED = 6;
const REFUSED = 7;
const CUT_OFF = 0;

async function withReference() {
  const [port = 0] = await reserveFreePorts(1);
  const replica = await ReplicaFixture.start({ reference: new Map([['alice', port]]) });
  return { replica, port, [Symbol.asyncDispose]: () => replica[Symbol.asyncDispose]() };
}

function statesIn(bytes: Buffer, folder: string): unknown[] {
  const file = join(folder, 'restored.sqlite');
  writeFileSync(file, bytes);
  const database = new DatabaseSync(file);
  const rows = database.prepare('SELECT state FROM channels').all();
  database.close();
  return rows.map(({ state }) => state);
}

describe('a node with the reference plugin', () => {
  test('the Lightning replica accepts writes from Core Lightning’s own backup plugin, but refuses to undo one', async () => {
    await using here = await withReference();
    const first = new ReferencePlugin(here.port);
    expect(await first.metadata()).toEqual([0, 0]);
    for (const write of toyWrites(5)) expect(await first.change(write)).toBe(STORED);
    await first.end();
    const second = new ReferencePlugin(here.port);
    expect(await second.metadata()).toEqual([5, 4]);
    expect(await second.rewind(4)).toBe(REFUSED);
    await second.end();
    expect(here.replica.warnings).toEqual([expect.stringContaining('backup-cli restore')]);
    const third = new ReferencePlugin(here.port);
    expect(await third.change(addsChannel(6, 'next'))).toBe(STORED);
    const states = statesIn(await third.restore(), here.replica.folder);
    expect(states.slice(-2)).toEqual(["it's; -- state\n5", 'next']);
    expect(await third.change(addsChannel(4))).toBe(REFUSED);
    await third.end();
  });

  test('the replica accepts compaction and snapshot requests from Core Lightning’s backup plugin', async () => {
    await using here = await withReference();
    const plugin = new ReferencePlugin(here.port);
    for (const write of toyWrites(3)) await plugin.change(write);
    expect((await plugin.ask(10)).type).toBe(11);
    expect(await plugin.change(addsChannel(4))).toBe(STORED);
    const file = join(here.replica.folder, 'own.sqlite');
    writeFileSync(file, await plugin.restore());
    const database = new DatabaseSync(file);
    database.exec("UPDATE vars SET intval = 20 WHERE name = 'data_version'");
    database.close();
    expect(await plugin.snapshot(20, readFileSync(file))).toBe(STORED);
    expect(await plugin.metadata()).toEqual([20, 20]);
    expect(await plugin.change(addsChannel(21))).toBe(STORED);
    await plugin.end();
  });

  test('a Lightning replica refuses a restore after the node tried and failed to send it newer data', async () => {
    await using here = await withReference();
    const plugin = new ReferencePlugin(here.port);
    for (const write of toyWrites(3)) await plugin.change(write);
    // Version 20, and far more than the socket buffers of what zlib cannot read.
    const payload = Buffer.alloc(8_000_000, 0xff);
    payload.writeUInt32BE(20);
    expect((await plugin.ask(2, payload)).type).toBe(REFUSED);
    const again = new ReferencePlugin(here.port);
    expect(await again.metadata()).toEqual([3, 2]);
    expect((await again.ask(5)).type).toBe(REFUSED);
    expect(here.replica.warnings).toContainEqual(expect.stringContaining('the reference plugin of alice was cut off'));
    expect(readdirSync(join(here.replica.folder, 'alice')).filter((name) => name.includes('unfinished'))).toEqual([]);
    await Promise.all([plugin.end(), again.end()]);
  });

  test('with Core Lightning’s own backup plugin, the replica refuses a second client and a replaced node', async () => {
    await using here = await withReference();
    const plugin = new ReferencePlugin(here.port);
    await plugin.change(toyWrites(1)[0] ?? addsChannel(1));
    const second = new ReferencePlugin(here.port);
    expect((await second.ask(4)).type).toBe(CUT_OFF);
    await (await here.replica.connect({ lease: 0 })).takeOver();
    expect(await plugin.change(addsChannel(2))).toBe(REFUSED);
    await plugin.end();
  });

  test('Core Lightning’s own backup plugin cannot restore from a replica that may lack the newest writes', async () => {
    await using here = await withReference();
    const before = await here.replica.connect();
    for (const write of toyWrites(3)) await before.append(write);
    await before.allowSpool();
    await before.close();
    const restoring = new ReferencePlugin(here.port);
    expect((await restoring.ask(5)).type).toBe(REFUSED);
    await restoring.end();
    const plugin = new ReferencePlugin(here.port);
    expect(await plugin.change(addsChannel(4))).toBe(STORED);
    expect(statesIn(await plugin.restore(), here.replica.folder)).toHaveLength(3);
    await plugin.end();
  });
});
