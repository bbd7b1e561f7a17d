import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { Sha256 } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import { ColdObject, type StoredObject } from '#core/vault.ts';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import type { EntryLink } from '#ledgers/lightning/replication/vault/entry.ts';
import { readNewestEntry } from '#ledgers/lightning/replication/vault/log.ts';
import { maintainVault, type VaultMaintenanceOptions } from '#ledgers/lightning/replication/vault/maintain.ts';
import { rebuildFromVault } from '#ledgers/lightning/replication/vault/rebuild.ts';
import { readLastVaultCheckResult } from '#ledgers/lightning/replication/vault/report.ts';
import { findShippingResumePoint } from '#ledgers/lightning/replication/vault/resume.ts';
import { createKeyFileSigner, generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { getLightningKey } from '#vault/layout/layout.ts';
import { add, LogFixture } from '../log/fixture.ts';
import { toyWrites } from '../log/toy-writes.ts';

const HOUR = 3_600_000;

let folder = '';
let age: { readonly identity: string; readonly recipient: string };
let signer: Signer;
let signedBy: Sha256;
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ledgerhold-keep-'));
  age = await generateAgeIdentity();
  await generateSigningKeyFile(join(folder, 'key.pem'));
  signer = await createKeyFileSigner(join(folder, 'key.pem'));
  signedBy = await signer.fingerprint();
});
afterAll(() => rmSync(folder, { recursive: true }));

const toThaw = (name: string) => ({ command: 'thaw', name, isUnderWay: false });

/** Says which entries were read. */
class WatchedVault extends MemoryVault {
  reads: string[] = [];
  cold: string[] = [];

  override async *list(prefix: string, startAfter?: string): AsyncGenerator<StoredObject> {
    for await (const each of super.list(prefix, startAfter))
      yield this.cold.includes(each.key) ? { ...each, isArchived: true, thaw: toThaw(each.key) } : each;
  }

  override get(key: string, limit?: number): Promise<Uint8Array | undefined> {
    this.reads.push(key);
    if (this.cold.includes(key)) return Promise.reject(new ColdObject(this.url, key, toThaw(key)));
    return super.get(key, limit);
  }
}

/** A log whose every write is an entry of its own, and a clock that a test moves. */
class Shipped implements Disposable {
  readonly vault = new WatchedVault();
  readonly here = new LogFixture();
  readonly warnings: string[] = [];
  now = new Date('2026-01-01T00:00:00Z');
  newest: EntryLink | undefined;

  async write(from: number, to: number): Promise<void> {
    await this.here.with(async (log) => {
      for (const write of toyWrites(to).slice(from - 1)) {
        await add(log, write);
        await log.flush();
        await this.keep();
      }
    });
  }

  async keep(): Promise<void> {
    this.newest = await maintainVault(this.#upkeep, this.newest);
  }

  /** As after a restart. */
  async resume(key = signedBy): Promise<void> {
    this.newest = await findShippingResumePoint(this.#upkeep, key);
    await this.keep();
  }

  get #upkeep(): VaultMaintenanceOptions {
    const encryption = createAgeEncryption([age.recipient]);
    const writer = { vault: this.vault, node: 'alice', signer, encryption, clock: { now: () => this.now } };
    return {
      folder: this.here.folder,
      writer,
      signedBy,
      checkEvery: 24 * HOUR,
      warn: (line) => this.warnings.push(line),
      signal: AbortSignal.any([]),
    };
  }

  /** What a check a day later reads. */
  async checkLater(): Promise<string[]> {
    this.now = new Date(this.now.getTime() + 24 * HOUR);
    this.vault.reads = [];
    await this.keep();
    return this.vault.reads;
  }

  [Symbol.dispose](): void {
    this.here[Symbol.dispose]();
  }
}

/** Of the database that the entries lead to from `base` on. */
async function versionIn(vault: MemoryVault, base: number): Promise<number> {
  const place = { vault, node: 'alice', signedBy };
  const newest = await readNewestEntry(place);
  if (newest === undefined) throw new Error('nothing was shipped');
  expect(newest.header.base).toBe(base);
  const to = join(folder, 'rebuilt.sqlite3');
  return rebuildFromVault({ ...place, decrypt: createAgeDecryption(age.identity), newest, to });
}

describe('the entries in a vault', () => {
  test('a restore names all cold entries, and the next check ships a state that needs no thaw', async () => {
    using shipped = new Shipped();
    await shipped.write(1, 4);
    const keys = [1, 2].map((n) => getLightningKey('alice', n));
    shipped.vault.cold = keys;
    await expect(versionIn(shipped.vault, 1)).rejects.toMatchObject({ objects: keys.map((key) => ({ key })) });

    await shipped.checkLater();
    expect(await versionIn(shipped.vault, 5)).toBe(4);
    expect(shipped.warnings).toEqual([expect.stringContaining('cold storage')]);
    expect(readLastVaultCheckResult(shipped.here.folder, shipped.vault.url)?.damage).toBeUndefined();
  });

  test('scheduled checks verify new Lightning backup files at once, and all older ones within 30 runs', async () => {
    using shipped = new Shipped();
    await shipped.write(1, 40);
    const key = (n: number) => getLightningKey('alice', n);
    // The first check was at the first entry.
    expect(await shipped.checkLater()).toEqual(Array.from({ length: 40 }, (_, n) => key(n + 1)));
    await shipped.write(41, 42);
    expect(await shipped.checkLater()).toEqual([key(2), key(3), key(41), key(42)]);
    const later = new Set<string>();
    for (let check = 0; check < 30; check += 1) for (const each of await shipped.checkLater()) later.add(each);
    expect(later.size).toBe(42);
    expect(shipped.warnings).toEqual([]);
  });

  test.each([
    ['damaged', /alice\/00000003.entry cannot be trusted/],
    ['missing', /entry 3 is missing/],
  ])('Lightning backup files that are %s are reported, and the database is reuploaded', async (what, message) => {
    using shipped = new Shipped();
    await shipped.write(1, 5);
    const key = getLightningKey('alice', 3);
    if (what === 'missing') shipped.vault.objects.delete(key);
    else shipped.vault.objects.get(key)?.fill(0, 700, 701);
    await shipped.checkLater();
    expect(shipped.warnings[0]).toMatch(message);
    expect(readLastVaultCheckResult(shipped.here.folder)?.damage).toEqual({
      entries: [expect.stringMatching(message)],
      foundAt: shipped.now.toISOString(),
      mendedAt: shipped.now.toISOString(),
    });
    expect(await versionIn(shipped.vault, 6)).toBe(5);
    await shipped.checkLater();
    expect(shipped.warnings).toHaveLength(2);
  });

  test.each([
    ['its payload has changed', 5, (bytes: Uint8Array) => bytes.subarray(0, -1)],
    ['its signature is wrong', 5, (bytes: Uint8Array) => Buffer.from(bytes).fill('1', 19, 20)],
    ['its format is invalid', 1, () => new Uint8Array()],
  ])('Lightning uploads resume after a restart despite a damaged last file: %s', async (message, last, damage) => {
    using shipped = new Shipped();
    await shipped.write(1, last);
    const key = getLightningKey('alice', last);
    shipped.vault.objects.set(key, damage(shipped.vault.objects.get(key) ?? new Uint8Array()));
    await shipped.resume();
    expect(shipped.warnings[0]).toContain(message);
    expect(readLastVaultCheckResult(shipped.here.folder)?.damage?.mendedAt).toBe(shipped.now.toISOString());
    expect(await versionIn(shipped.vault, last + 1)).toBe(last);
    await shipped.resume();
    await shipped.checkLater();
    expect(shipped.warnings).toHaveLength(2);
  });

  test('a Lightning replica may not upload to a vault that has newer writes, or another replica’s', async () => {
    using shipped = new Shipped();
    using older = new Shipped();
    await shipped.write(1, 5);
    await older.write(1, 3);
    await expect(shipped.resume('0'.repeat(64) as Sha256)).rejects.toMatchObject({ name: 'OtherShipper' });
    for (const [key, bytes] of shipped.vault.objects) older.vault.objects.set(key, bytes);
    const key = getLightningKey('alice', 5);
    older.vault.objects.set(key, (older.vault.objects.get(key) ?? new Uint8Array()).subarray(0, -1));
    await expect(older.resume()).rejects.toMatchObject({ name: 'ReplicaSetBack' });
  });
});
