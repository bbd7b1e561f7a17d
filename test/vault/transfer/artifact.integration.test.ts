import { randomBytes } from 'node:crypto';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import type { Artifact } from '#core/sets/receipts.ts';
import type { ReadOptions, Vault } from '#core/vault.ts';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import {
  ArtifactDamaged,
  IdentityNeeded,
  openDecodedArtifactStream,
  type StoreOptions,
  storeArtifact,
} from '#vault/transfer/artifact.ts';
import { collect, createSampleBytes, splitIntoChunks } from '../../support/bytes.ts';

const plain: StoreOptions = { content: 'bytes', compress: 'none', encryption: noEncryption, context: {} };

describe('a backed-up file', () => {
  let folder: string;
  let vault: Vault;
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
    vault = createFolderVault(folder);
  });
  afterAll(() => rm(folder, { recursive: true }));

  let keys = 0;
  const stored = (bytes: Uint8Array, options: Partial<StoreOptions>, size = 70_000): Promise<Artifact> =>
    storeArtifact(vault, `artifact-${(keys += 1)}`, splitIntoChunks(bytes, size), { ...plain, ...options });

  const ways = (['zstd', 'gzip', 'none'] as const).flatMap((compress) =>
    [true, false].map((secret) => [compress, secret] as const),
  );
  test.each(ways)(
    'a stored file is read back exactly as it was written (%s, encrypted: %s)',
    async (compress, secret) => {
      const { identity, recipient } = await generateAgeIdentity();
      const encryption = secret ? createAgeEncryption([recipient]) : noEncryption;
      for (const size of [0, 1, 65_536, 3_000_001]) {
        const bytes = createSampleBytes(size);
        const artifact = await stored(bytes, { compress, encryption });
        const encodings = [...(compress === 'none' ? [] : [compress]), ...(secret ? ['age'] : [])];
        expect(artifact).toMatchObject({ content: 'bytes', encodings, plain: { size } });
        expect(await vault.stat(artifact.key)).toMatchObject({ size: artifact.size });
        for (const reuseBuffer of [false, true]) {
          const opened = openDecodedArtifactStream(vault, artifact, createAgeDecryption(identity), { reuseBuffer });
          expect((await collect(opened)).equals(bytes)).toBe(true);
        }
      }
    },
  );

  test('reading a backup file never overwrites data that it has returned, unless `reuseBuffer` is on', async () => {
    const { identity, recipient } = await generateAgeIdentity();
    const bytes = randomBytes(3_000_001);
    const artifact = await stored(bytes, { compress: 'zstd', encryption: createAgeEncryption([recipient]) });
    const retainChunks = (options?: ReadOptions) =>
      Array.fromAsync(openDecodedArtifactStream(vault, artifact, createAgeDecryption(identity), options));
    expect(Buffer.concat(await retainChunks()).equals(bytes)).toBe(true);
    expect((await retainChunks({ reuseBuffer: true })).filter((chunk) => chunk.length > 0)).toEqual([]);
  });

  test.each(ways)('reading a backup file detects any flipped bit (%s, encrypted: %s)', async (compress, secret) => {
    const { identity, recipient } = await generateAgeIdentity();
    const encryption = secret ? createAgeEncryption([recipient]) : noEncryption;
    const artifact = await stored(createSampleBytes(500), { compress, encryption });
    const whole = await readFile(join(folder, artifact.key));
    for (let at = 0; at < whole.length; at += 11) {
      const changed = Buffer.from(whole);
      changed[at] = (changed[at] ?? 0) ^ (1 << (at % 8));
      await writeFile(join(folder, artifact.key), changed);
      await expect(
        collect(openDecodedArtifactStream(vault, artifact, createAgeDecryption(identity))),
      ).rejects.toMatchObject({
        kind: expect.stringMatching(/violation|usage|unknown/),
      });
    }
  });

  test.each(['zstd', 'gzip', 'none'] as const)(
    'a truncated, extended or swapped file is reported as damaged (%s)',
    async (compress) => {
      const artifact = await stored(createSampleBytes(100_000), { compress });
      const other = await stored(createSampleBytes(100_001), { compress });
      const whole = await readFile(join(folder, artifact.key));
      const swapped = await readFile(join(folder, other.key));
      for (const bytes of [
        whole.subarray(0, -1),
        Buffer.concat([whole, Buffer.from('x')]),
        Buffer.concat([whole, whole]),
        swapped,
      ]) {
        await writeFile(join(folder, artifact.key), bytes);
        await expect(collect(openDecodedArtifactStream(vault, artifact))).rejects.toThrow(ArtifactDamaged);
      }
    },
  );

  test('an encrypted file is not opened without a key', async () => {
    const { recipient } = await generateAgeIdentity();
    const artifact = await stored(createSampleBytes(10), { encryption: createAgeEncryption([recipient]) });
    expect(() => openDecodedArtifactStream(vault, artifact)).toThrow(IdentityNeeded);
  });

  test.each(['zstd', 'gzip', 'none'] as const)(
    'a backup file is not stored if its input stream fails (%s)',
    async (compress) => {
      const broken = new Error('the source broke');
      let closed = false;
      const source = async function* () {
        try {
          for (let piece = 0; piece < 50; piece += 1) yield createSampleBytes(100_000);
          throw broken;
        } finally {
          closed = true;
        }
      };
      await expect(storeArtifact(vault, `broken-${compress}`, source(), { ...plain, compress })).rejects.toBe(broken);
      expect(closed).toBe(true);
      expect(await vault.stat(`broken-${compress}`)).toBeUndefined();
    },
  );

  test.each(['zstd', 'gzip', 'none'] as const)(
    'aborting the write of a backup file stores nothing (%s)',
    async (compress) => {
      const abort = new AbortController();
      const closed = Promise.withResolvers<void>();
      const source = async function* () {
        try {
          for (;;) yield createSampleBytes(100_000);
        } finally {
          closed.resolve();
        }
      };
      const onBytes = (bytes: number) => bytes > 3_000_000 && abort.abort(new Error('given up'));
      const storing = storeArtifact(vault, `given-up-${compress}`, source(), {
        ...plain,
        compress,
        signal: abort.signal,
        onBytes,
      });
      await expect(storing).rejects.toThrow('given up');
      await closed.promise;
      expect(await vault.stat(`given-up-${compress}`)).toBeUndefined();
    },
  );

  test('no partial backup file is left if the checksum worker thread dies', async () => {
    const post = jest.spyOn(Worker.prototype, 'postMessage').mockImplementationOnce(function (this: Worker) {
      void this.terminate();
    });
    const own = join(folder, 'own');
    const source = splitIntoChunks(randomBytes(9_000_000), 1_000_000);
    await expect(storeArtifact(createFolderVault(own), 'dump', source, { ...plain, compress: 'zstd' })).rejects.toThrow(
      'SHA-256 has ended',
    );
    post.mockRestore();
    expect((await readdir(own, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile())).toEqual(
      [],
    );
  });

  test.each(['zstd', 'gzip'] as const)(
    'a backup file written in chunks of mixed sizes reads back intact (%s)',
    async (compress) => {
      const sizes = [512, 1_048_576, 3, 524_287, 524_287, 524_288, 0, 2_097_152, 1];
      const parts = sizes.map((size) => randomBytes(size));
      const shared = Buffer.alloc(Math.max(...sizes));
      const source = async function* () {
        for (const part of parts) {
          yield shared.subarray(0, part.copy(shared));
          shared.fill(0);
        }
      };
      const artifact = await storeArtifact(vault, `mixed-${compress}`, source(), { ...plain, compress });
      expect((await collect(openDecodedArtifactStream(vault, artifact))).equals(Buffer.concat(parts))).toBe(true);
    },
  );

  test('a file is stored correctly even if its source reuses one buffer', async () => {
    const shared = Buffer.alloc(50_000);
    const source = async function* () {
      for (let piece = 0; piece < 40; piece += 1) {
        shared.fill(piece);
        yield shared;
        shared.fill(0xff);
      }
    };
    const expected = Buffer.concat(Array.from({ length: 40 }, (_, piece) => Buffer.alloc(50_000, piece)));
    const { identity, recipient } = await generateAgeIdentity();
    for (const [compress, secret] of ways) {
      const encryption = secret ? createAgeEncryption([recipient]) : noEncryption;
      const artifact = await storeArtifact(vault, `shared-${compress}-${secret}`, source(), {
        ...plain,
        compress,
        encryption,
      });
      expect(
        (await collect(openDecodedArtifactStream(vault, artifact, createAgeDecryption(identity)))).equals(expected),
      ).toBe(true);
    }
  });
});
