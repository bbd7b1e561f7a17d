import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { Sha256 } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { renameTablesForInspection } from '#ledgers/lightning/replication/restore/readable.ts';
import type { Entry } from '#ledgers/lightning/replication/vault/entry.ts';
import { type LogWriter, readNewestEntry, readVerifiedEntry } from '#ledgers/lightning/replication/vault/log.ts';
import { rebuildFromVault } from '#ledgers/lightning/replication/vault/rebuild.ts';
import { uploadNextEntry } from '#ledgers/lightning/replication/vault/ship.ts';
import { createKeyFileSigner, generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { getLightningKey } from '#vault/layout/layout.ts';
import { addsChannel, toyWrites } from '../log/toy-writes.ts';
import { ReplicaFixture } from '../replica/fixture.ts';

let folder = '';
let age: { readonly identity: string; readonly recipient: string };
let signer: Signer;
let signedBy: Sha256;
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ledgerhold-ship-'));
  age = await generateAgeIdentity();
  await generateSigningKeyFile(join(folder, 'key.pem'));
  signer = await createKeyFileSigner(join(folder, 'key.pem'));
  signedBy = await signer.fingerprint();
});
afterAll(() => rmSync(folder, { recursive: true }));

const writerTo = (vault: MemoryVault): LogWriter => ({
  vault,
  node: 'alice',
  signer,
  encryption: createAgeEncryption([age.recipient]),
  clock: { now: () => new Date() },
});

/** Ships until the vault has this version. Continues by what is in the vault, as after a restart. */
async function shipTo(version: number, replica: ReplicaFixture, vault: MemoryVault): Promise<Entry> {
  for (;;) {
    const newest = await readNewestEntry({ vault, node: 'alice', signedBy });
    const next = await uploadNextEntry(join(replica.folder, 'alice'), writerTo(vault), newest);
    // A replica brings its journal to the log a little later.
    if (next === undefined && newest?.header.version === version) return newest;
    if (next === undefined) await sleep(10);
  }
}

async function statesIn(vault: MemoryVault): Promise<unknown[]> {
  const place = { vault, node: 'alice', signedBy };
  const newest = await readNewestEntry(place);
  if (newest === undefined) throw new Error('an empty vault');
  const to = join(folder, 'rebuilt.sqlite3');
  await rebuildFromVault({ ...place, decrypt: createAgeDecryption(age.identity), newest, to });
  const database = new DatabaseSync(to, { readOnly: true });
  const rows = database.prepare('SELECT state FROM channels ORDER BY id').all();
  database.close();
  return rows.map(({ state }) => state);
}

describe('a Lightning replica that uploads to a vault', () => {
  test('a Lightning replica uploads every acknowledged write, and the vault restores the same database', async () => {
    await using replica = await ReplicaFixture.start();
    const vault = new MemoryVault();
    expect(await uploadNextEntry(join(replica.folder, 'alice'), writerTo(vault), undefined)).toBeUndefined();
    const alice = await replica.connect();
    for (const write of toyWrites(4)) await alice.append(write);
    expect((await shipTo(4, replica, vault)).header.base).toBe(1);
    await alice.append(addsChannel(5, 'the newest'));
    expect((await shipTo(5, replica, vault)).header.n).toBeGreaterThan(1);
    expect(await statesIn(vault)).toEqual([
      "it's; -- state\n2",
      "it's; -- state\n3",
      "it's; -- state\n4",
      'the newest',
    ]);
  });

  test('after compacting its log, a Lightning replica uploads a new full database to the vault', async () => {
    await using replica = await ReplicaFixture.start({ compactAt: 2_000 });
    const vault = new MemoryVault();
    const alice = await replica.connect();
    const writes = toyWrites(60);
    for (const write of writes.slice(0, 5)) await alice.append(write);
    await shipTo(5, replica, vault);
    for (const write of writes.slice(5)) await alice.append(write);
    while ((await alice.status()).compactedAt === undefined) await sleep(10);
    const newest = await shipTo(60, replica, vault);
    expect(newest.header.base).toBeGreaterThan(1);
    expect(await statesIn(vault)).toEqual(writes.slice(1).map(({ version }) => `it's; -- state\n${version}`));
  });

  test('a Lightning replica’s uploads are all encrypted, and any changed byte is detected', async () => {
    await using replica = await ReplicaFixture.start();
    const vault = new MemoryVault();
    const alice = await replica.connect();
    for (const write of toyWrites(3)) await alice.append(write);
    await shipTo(3, replica, vault);
    const key = getLightningKey('alice', 1);
    const bytes = Buffer.from(vault.objects.get(key) ?? []);
    expect(bytes.toString('latin1')).not.toMatch(/channels|INSERT/);
    for (let at = 0; at < bytes.length; at += 1) {
      const changed = Buffer.from(bytes);
      changed[at] = (changed[at] ?? 0) ^ 1;
      vault.objects.set(key, changed);
      await expect(readVerifiedEntry({ vault, node: 'alice', signedBy }, 1)).rejects.toMatchObject({
        name: 'EntryDamaged',
      });
    }
  });

  test('a Lightning node’s vault accepts nothing from a second uploader, or from a rolled-back replica', async () => {
    await using replica = await ReplicaFixture.start();
    await using older = await ReplicaFixture.start();
    const vault = new MemoryVault();
    const alice = await replica.connect();
    const bygone = await older.connect();
    for (const write of toyWrites(5)) await alice.append(write);
    for (const write of toyWrites(3)) await bygone.append(write);
    const newest = await shipTo(5, replica, vault);
    await shipTo(3, older, new MemoryVault());
    const log = join(older.folder, 'alice');
    await expect(uploadNextEntry(log, writerTo(vault), undefined)).rejects.toMatchObject({ name: 'OtherShipper' });
    const rewound = { ...newest, header: { ...newest.header, replica: { log: 1, position: 0 } } };
    await expect(uploadNextEntry(log, writerTo(vault), rewound)).rejects.toMatchObject({ name: 'ReplicaSetBack' });
  });
});

describe('an old state exported for reading', () => {
  test('an old Lightning database exported for reading has its tables renamed, so lightningd cannot run on it', () => {
    const file = join(folder, 'readable.sqlite3');
    const database = new DatabaseSync(file);
    database.exec('CREATE TABLE vars (a); CREATE TABLE channels (id INTEGER PRIMARY KEY)');
    database.exec('CREATE TABLE htlcs (c REFERENCES channels); INSERT INTO channels VALUES (7)');
    database.exec('INSERT INTO htlcs VALUES (7)');
    database.close();
    expect(renameTablesForInspection(file)).toEqual(['old_channels', 'old_htlcs']);
    const after = new DatabaseSync(file, { readOnly: true });
    const names = after.prepare("SELECT name FROM sqlite_schema WHERE type = 'table'").all();
    after.close();
    expect(names.map(({ name }) => name)).toEqual(['old_vars', 'old_channels', 'old_htlcs']);
    expect(readFileSync(file, 'latin1')).not.toContain('REFERENCES channels');
  });
});
