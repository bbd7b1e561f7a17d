import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { VaultUnavailable } from '#core/vault.ts';
import type { Replica } from '#ledgers/lightning/replication/connect.ts';
import {
  buildNextEncryptedEntry,
  putEntryIfAbsent,
  readNewestEntry,
  readVerifiedEntry,
} from '#ledgers/lightning/replication/vault/log.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { addsChannel, toyWrites } from '../log/toy-writes.ts';
import { MachinesFixture } from './fixture.ts';

let folder: string;
let vault: LossyVault;
let machines: MachinesFixture;
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ledgerhold-in-vault-'));
  vault = new LossyVault();
  machines = await MachinesFixture.in(folder, vault);
});
afterEach(async () => {
  await machines[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

/** Can lose answers, or be away. */
class LossyVault extends MemoryVault {
  fails: 'never' | 'before' | 'after' = 'never';

  override async putOnce(key: string, body: Uint8Array): Promise<boolean> {
    const { fails } = this;
    if (fails === 'before') throw new VaultUnavailable('the vault is away', 'Wait.');
    const isNew = await super.putOnce(key, body);
    if (fails === 'after') throw new VaultUnavailable('the answer is lost', 'Wait.');
    return isNew;
  }
}

async function statesAt(replica: Replica, name: string): Promise<unknown[]> {
  const file = join(folder, name);
  await replica.download(file);
  using database = new DatabaseSync(file, { readOnly: true });
  return database
    .prepare('SELECT state FROM channels ORDER BY id')
    .all()
    .map(({ state }) => state);
}

const states = (from: number, to: number): string[] =>
  Array.from({ length: to - from + 1 }, (_, at) => `it's; -- state\n${from + at}`);

describe('a vault that the node writes to synchronously', () => {
  test('a Lightning node restored from a vault has every write, and the old machine can no longer write', async () => {
    const old = await machines.start('old');
    for (const write of toyWrites(5)) await old.append(write);
    const fresh = await machines.restore('new');
    expect(await fresh.newest()).toBe(5);
    expect(await statesAt(fresh, 'restored')).toEqual(states(2, 5));
    await expect(old.append(addsChannel(6))).rejects.toMatchObject({
      name: 'WriteRefused',
      message: expect.stringContaining('another machine has taken over alice'),
    });
    await expect(old.takeOver()).rejects.toMatchObject({ name: 'WriteRefused' });
    expect(await fresh.takeOver()).toBe(2);
    await fresh.close();
    const restored = await machines.connect('new', 2);
    await restored.append(addsChannel(6));
    await machines.stop('old');
    await expect(machines.start('old')).rejects.toMatchObject({ name: 'WriteRefused' });
    const third = await machines.restore('third');
    expect(await statesAt(third, 'again')).toEqual(states(2, 6));
  });

  test('a Lightning node that replicates straight to a vault may not buffer writes locally', async () => {
    const replica = await machines.start('old');
    await expect(replica.allowSpool()).rejects.toMatchObject({
      name: 'WriteRefused',
      remedy: expect.stringContaining('--alone-after 0'),
    });
  });

  test.each(['before', 'after'] as const)(
    'if the vault fails %s it stores a Lightning write, the node gets an error and the write is not lost',
    async (when) => {
      const old = await machines.start('old');
      for (const write of toyWrites(3)) await old.append(write);
      vault.fails = when;
      await expect(old.append(addsChannel(4))).rejects.toMatchObject({ name: 'TargetAway' });
      await expect(old.append(addsChannel(4))).rejects.toMatchObject({ name: 'TargetAway' });
      // As after a kill, when `check` has brought the node forward.
      await expect(old.append(addsChannel(5))).rejects.toMatchObject({ name: 'TargetAway' });
      expect(await old.newest()).toBe(4);
      vault.fails = 'never';
      await old.append(addsChannel(5));
      const fresh = await machines.restore('new');
      expect(await statesAt(fresh, 'restored')).toEqual(states(2, 5));
    },
  );

  test('a Lightning restore from a vault gets the newest state, during and after a full database upload', async () => {
    const first = await machines.start('old', { compactAt: 2_000 });
    for (const write of toyWrites(12)) await first.append(write);
    while ((await first.status()).compactedAt === undefined) await sleep(10);
    await machines.stop('old');
    const old = await machines.start('old');
    await old.append(addsChannel(13));
    const newest = await readNewestEntry({ vault, node: 'alice' });
    const writer = { ...(await machines.writerOf('old')), node: 'alice' };
    const payload = Buffer.alloc(4096);
    payload.writeUInt16BE(4096, 16);
    payload.writeUInt32BE(2, 28);
    expect((await readVerifiedEntry({ vault, node: 'alice' }, 1))?.header.kind).toBe('database');
    const piece = { kind: 'database', version: 12, replica: { log: 9, position: 4096 }, beginsState: true } as const;
    await putEntryIfAbsent(writer, await buildNextEncryptedEntry(writer, newest, { ...piece, payload }));
    const fresh = await machines.restore('new');
    expect(await statesAt(fresh, 'restored')).toEqual(states(2, 13));
    expect(machines.warnings).toEqual([]);
  });

  test('replication straight to a vault can start from an existing Lightning database', async () => {
    const old = await machines.start('old');
    const file = join(folder, 'own.sqlite3');
    const database = new DatabaseSync(file);
    for (const { statements } of toyWrites(7)) for (const statement of statements) database.exec(statement);
    database.close();
    expect(await old.upload(file)).toBe(7);
    await old.append(addsChannel(8));
    const fresh = await machines.restore('new');
    expect(await statesAt(fresh, 'restored')).toEqual(states(2, 8));
    await expect(fresh.upload(file)).rejects.toMatchObject({ name: 'WriteRefused' });
  });

  test('a Lightning node cannot be restored from a vault that missed writes until its database is re-uploaded', async () => {
    const first = await machines.start('old');
    for (const write of toyWrites(3)) await first.append(write);
    await expect(first.append(addsChannel(8))).rejects.toThrow('without the plugin');
    await expect(machines.restore('new')).rejects.toMatchObject({
      name: 'VaultBehind',
      message: expect.stringMatching(/has reached version 7, and .* has only version 3/),
    });
    await machines.stop('old');
    const old = await machines.start('old');
    const file = join(folder, 'own.sqlite3');
    const database = new DatabaseSync(file);
    for (const { statements } of toyWrites(7)) for (const statement of statements) database.exec(statement);
    database.close();
    expect(await old.upload(file)).toBe(7);
    await old.append(addsChannel(8));
    expect(await statesAt(await machines.restore('new'), 'restored')).toEqual(states(2, 8));
  });

  test('a Lightning restore fails on an empty vault, and a new machine needs the decryption key', async () => {
    await expect(machines.restore('new')).rejects.toMatchObject({ name: 'NothingToRecover' });
    const old = await machines.start('old');
    await old.append(toyWrites(1)[0] ?? addsChannel(1));
    await expect(machines.start('new')).rejects.toMatchObject({ remedy: expect.stringContaining('--identity') });
  });

  test('Lightning writes are refused if a previously used vault is suddenly empty', async () => {
    const first = await machines.start('old');
    for (const write of toyWrites(3)) await first.append(write);
    await machines.stop('old');
    const writer = { ...(await machines.writerOf('old')), vault: new MemoryVault() };
    const old = await machines.start('old', { writer });
    await expect(old.append(addsChannel(4))).rejects.toMatchObject({
      name: 'TargetAway',
      remedy: expect.stringContaining(`remove ${join(folder, 'old/alice/vaults')}`),
    });
    expect(await Array.fromAsync(writer.vault.list(''))).toEqual([]);
    rmSync(join(folder, 'old/alice/vaults'));
    await old.append(addsChannel(4));
  });
});
