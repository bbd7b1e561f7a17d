import { createHash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { KeyTaken, NoSuchKey, ObjectTooLarge, type StoredObject, type Vault, type VaultJanitor } from '#core/vault.ts';
import { InvalidKey } from '#vault/layout/keys.ts';
import { generateNoise, splitIntoChunks } from '../support/bytes.ts';

export interface VaultUnderTest {
  readonly vault: Vault;
  readonly janitor: VaultJanitor;
  /** Removes what `make` made. */
  cleanup(): Promise<void>;
}

const MEGABYTE = 1024 * 1024;
const toBytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const sha256 = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');

const streamChunks = (bytes: Uint8Array) => splitIntoChunks(bytes, 60_000);

async function collectItems<T>(source: AsyncIterable<T>): Promise<T[]> {
  const items: T[] = [];
  for await (const item of source) items.push(item);
  return items;
}

const collectBytes = async (source: AsyncIterable<Uint8Array>): Promise<Buffer> =>
  Buffer.concat(await collectItems(source));

const collectKeys = async (objects: AsyncIterable<StoredObject>): Promise<string[]> =>
  (await collectItems(objects)).map(({ key }) => key);

/** Tests the `Vault` contract in `src/core/vault.ts`. All tests share one vault, and each uses its own keys. */
export function behavesLikeAVault(name: string, make: () => Promise<VaultUnderTest>): void {
  describe(`${name} behaves like a vault`, () => {
    let subject: VaultUnderTest;
    beforeAll(async () => {
      subject = await make();
    });
    afterAll(() => subject.cleanup());
    const vault = (): Vault => subject.vault;
    const janitor = (): VaultJanitor => subject.janitor;

    testWriteOnce(vault);
    testFailedWrites(vault, janitor);
    testReads(vault);
    testListing(vault);
    testKeyValidation(vault);
    testRemoval(vault, janitor);
  });
}

function testWriteOnce(vault: () => Vault): void {
  test('a small file written to the vault under an unused name can be read back', async () => {
    expect(await vault().putOnce('put/free', toBytes('one'))).toBe(true);
    expect(await vault().get('put/free')).toEqual(Buffer.from('one'));
  });

  test('a second write to a vault key returns false and changes nothing, even with the same bytes', async () => {
    expect(await vault().putOnce('put/twice', toBytes('one'))).toBe(true);
    expect(await vault().putOnce('put/twice', toBytes('two'))).toBe(false);
    expect(await vault().putOnce('put/twice', toBytes('one'))).toBe(false);
    expect(await collectBytes(vault().read('put/twice'))).toEqual(Buffer.from('one'));
  });

  test('of 20 concurrent writes to one vault key, exactly one succeeds, and its content is stored', async () => {
    const bodies = Array.from({ length: 20 }, (_, index) => toBytes(`writer ${index}`));
    const won = await Promise.all(bodies.map((body) => vault().putOnce('put/race', body)));
    expect(won.filter(Boolean)).toHaveLength(1);
    expect(await vault().get('put/race')).toEqual(Buffer.from(bodies[won.indexOf(true)] ?? []));
  });

  test.each([0, 1, MEGABYTE, MEGABYTE + 1, 12_000_001])(
    'a stream of %i bytes is stored completely in the vault',
    async (size) => {
      const bytes = generateNoise(size);
      const key = `stream/${size}`;
      expect(await vault().writeOnce(key, streamChunks(bytes))).toEqual({ key, size, sha256: sha256(bytes) });
      expect((await collectBytes(vault().read(key))).equals(bytes)).toBe(true);
      expect(await vault().stat(key)).toMatchObject({ key, size });
    },
  );

  test('the vault accepts empty objects, and streams with empty chunks', async () => {
    expect(await vault().putOnce('put/empty', new Uint8Array())).toBe(true);
    expect(await vault().get('put/empty')).toHaveLength(0);
    await vault().writeOnce(
      'stream/gaps',
      streamList([toBytes(''), toBytes('a'), toBytes(''), toBytes('b'), toBytes('')]),
    );
    expect(await vault().get('stream/gaps')).toEqual(Buffer.from('ab'));
  });

  test('the vault stores a stream correctly even if the stream reuses one buffer for all chunks', async () => {
    const buffer = Buffer.alloc(5);
    async function* streamReusedBuffer(): AsyncGenerator<Uint8Array> {
      for (const word of ['first', 'after']) yield buffer.fill(word);
    }
    await vault().writeOnce('stream/frugal', streamReusedBuffer());
    expect(await vault().get('stream/frugal')).toEqual(Buffer.from('firstafter'));
  });

  test.each([10, 12_000_000])(
    'streaming %i bytes to an existing key fails with KeyTaken, and changes nothing',
    async (size) => {
      const key = `stream/taken-${size}`;
      await vault().putOnce(key, toBytes('first'));
      await expect(vault().writeOnce(key, streamChunks(generateNoise(size)))).rejects.toBeInstanceOf(KeyTaken);
      expect(await vault().get(key)).toEqual(Buffer.from('first'));
    },
  );

  test('of several concurrent streamed writes to one vault key, exactly one succeeds and is stored', async () => {
    const bodies = Array.from({ length: 4 }, (_, index) =>
      Buffer.concat([toBytes(`${index}`), generateNoise(6_000_000)]),
    );
    const results = await Promise.allSettled(
      bodies.map((body) => vault().writeOnce('stream/race', streamChunks(body))),
    );
    const winner = results.findIndex((result) => result.status === 'fulfilled');
    const losers = results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []));
    expect(losers).toEqual([expect.any(KeyTaken), expect.any(KeyTaken), expect.any(KeyTaken)]);
    expect((await collectBytes(vault().read('stream/race'))).equals(bodies[winner] ?? Buffer.alloc(0))).toBe(true);
  });
}

async function* streamList(list: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* list;
}

function testFailedWrites(vault: () => Vault, janitor: () => VaultJanitor): void {
  test.each([0, 100, 12_000_000])(
    'a vault write whose input fails after %i bytes stores nothing, and throws that error',
    async (size) => {
      const reason = new Error('the dump was cut');
      async function* streamThenFail(): AsyncGenerator<Uint8Array> {
        yield* streamChunks(generateNoise(size));
        throw reason;
      }
      const key = `failed/${size}`;
      await expect(vault().writeOnce(key, streamThenFail())).rejects.toBe(reason);
      expect(await vault().stat(key)).toBeUndefined();
      expect(await vault().putOnce(key, toBytes('later'))).toBe(true);
    },
  );

  test.each([0, 100, 12_000_000])('a vault write that stalls after %i bytes can be aborted', async (size) => {
    const controller = new AbortController();
    const reason = new Error('interrupted');
    async function* streamThenStall(): AsyncGenerator<Uint8Array> {
      yield* streamChunks(generateNoise(size));
      setTimeout(() => controller.abort(reason), 10);
      await new Promise(() => {});
    }
    const key = `aborted/${size}`;
    await expect(vault().writeOnce(key, streamThenStall(), controller.signal)).rejects.toBe(reason);
    expect(await vault().stat(key)).toBeUndefined();
    expect(await collectKeys(vault().list(key))).toEqual([]);
  });

  test('an already aborted write to the vault reads nothing from its stream', async () => {
    const signal = AbortSignal.abort(new Error('too late'));
    let wasRead = false;
    async function* source(): AsyncGenerator<Uint8Array> {
      wasRead = true;
      yield toBytes('x');
    }
    await expect(vault().writeOnce('aborted/before', source(), signal)).rejects.toBe(signal.reason);
    expect(wasRead).toBe(false);
  });

  test('an object is invisible in the vault until its write completes', async () => {
    const before = new Date(Date.now() - 3_600_000);
    async function* streamWithChecks(): AsyncGenerator<Uint8Array> {
      yield generateNoise(12_000_000);
      expect(await vault().stat('unfinished/x')).toBeUndefined();
      expect(await vault().get('unfinished/x')).toBeUndefined();
      expect(await collectKeys(vault().list('unfinished/'))).toEqual([]);
      expect((await collectKeys(vault().list(''))).filter((key) => key.startsWith('.'))).toEqual([]);
      expect(await janitor().sweepUnfinished(before)).toBe(0);
      yield toBytes('end');
    }
    await vault().writeOnce('unfinished/x', streamWithChecks());
    expect(await vault().stat('unfinished/x')).toMatchObject({ size: 12_000_003 });
  });
}

function testReads(vault: () => Vault): void {
  test('for a missing vault object, `get` and `stat` return undefined, and `read` throws NoSuchKey', async () => {
    await vault().putOnce('absent/folder/x', toBytes('x'));
    for (const key of ['absent/nothing', 'absent/folder', 'absent/folder/x/y', 'absent/folde', 'absent/nowhere/x']) {
      expect(await vault().get(key)).toBeUndefined();
      expect(await vault().stat(key)).toBeUndefined();
      await expect(collectBytes(vault().read(key))).rejects.toBeInstanceOf(NoSuchKey);
    }
  });

  test('reading a missing vault file fails when its first bytes are requested, not when it is opened', async () => {
    const iterator = vault().read('absent/later')[Symbol.asyncIterator]();
    await expect(iterator.next()).rejects.toBeInstanceOf(NoSuchKey);
  });

  test.each([
    [0, 0],
    [0, 9],
    [9, 9],
    [3, 5],
    [5, 100],
    [10, 10],
    [100, 200],
  ])('reading bytes %i to %i of a ten-byte object returns those that exist, both ends included', async (start, end) => {
    await vault().putOnce('range/ten', toBytes('0123456789'));
    expect((await collectBytes(vault().read('range/ten', { start, end }))).toString()).toBe(
      '0123456789'.slice(start, end + 1),
    );
  });

  test.each([
    [5, 3],
    [-1, 3],
    [0.5, 3],
    [0, Number.NaN],
  ])('a vault read of bytes %f to %f is refused as an invalid range', async (start, end) => {
    await vault().putOnce('range/none', toBytes('0123456789'));
    await expect(collectBytes(vault().read('range/none', { start, end }))).rejects.toBeInstanceOf(RangeError);
  });

  test('a range read gives NoSuchKey for a missing object, and no bytes for an empty one', async () => {
    await vault().putOnce('range/empty', new Uint8Array());
    expect(await collectBytes(vault().read('range/empty', { start: 0, end: 5 }))).toHaveLength(0);
    await expect(collectBytes(vault().read('range/absent', { start: 0, end: 5 }))).rejects.toBeInstanceOf(NoSuchKey);
  });

  test('reading a byte range across the parts of a large object returns exactly those bytes', async () => {
    const bytes = generateNoise(12_000_000);
    await vault().writeOnce('range/large', streamChunks(bytes));
    const middle = await collectBytes(vault().read('range/large', { start: 4_999_999, end: 11_000_000 }));
    expect(middle.equals(bytes.subarray(4_999_999, 11_000_001))).toBe(true);
  });

  test('reading a large object from the vault returns the right bytes, with and without buffer reuse', async () => {
    const bytes = generateNoise(2_500_000);
    await vault().writeOnce('read/reused', streamChunks(bytes));
    expect(Buffer.concat(await Array.fromAsync(vault().read('read/reused'))).equals(bytes)).toBe(true);
    const copies: Buffer[] = [];
    for await (const chunk of vault().read('read/reused', undefined, { reuseBuffer: true }))
      copies.push(Buffer.from(chunk));
    expect(Buffer.concat(copies).equals(bytes)).toBe(true);
  });

  test('a streaming read from the vault can be closed early', async () => {
    await vault().writeOnce('read/early', streamChunks(generateNoise(6_000_000)));
    for await (const chunk of vault().read('read/early')) {
      expect(chunk.length).toBeGreaterThan(0);
      break;
    }
  });

  test('the vault’s `get` returns no more than its size limit, by default 4 MiB', async () => {
    await vault().writeOnce('limit/4', streamChunks(generateNoise(4 * MEGABYTE)));
    await vault().writeOnce('limit/more', streamChunks(generateNoise(4 * MEGABYTE + 1)));
    expect(await vault().get('limit/4')).toHaveLength(4 * MEGABYTE);
    await expect(vault().get('limit/more')).rejects.toBeInstanceOf(ObjectTooLarge);
    expect(await vault().get('limit/more', 5 * MEGABYTE)).toHaveLength(4 * MEGABYTE + 1);
    await expect(vault().get('limit/4', 10)).rejects.toBeInstanceOf(ObjectTooLarge);
  });

  test('the vault’s `stat` returns an object’s key, size in bytes and write time', async () => {
    await vault().putOnce('stat/x', toBytes('12345'));
    const found = await vault().stat('stat/x');
    expect(found).toMatchObject({ key: 'stat/x', size: 5 });
    expect(Math.abs((found?.modifiedAt.getTime() ?? 0) - Date.now())).toBeLessThan(600_000);
  });
}

function testListing(vault: () => Vault): void {
  // In byte order: `-` before `.` before `/` before digits before capitals before small letters.
  const ordered = ['a-b', 'a-b.c/x', 'a.b', 'a/-', 'a/b', 'a/b-', 'a/b.c/d', 'a/c/d', 'a0', 'aB', 'a~', 'b c', 'z'];

  test('a vault lists keys in byte order, whatever the order of writing', async () => {
    for (const name of ordered.toReversed()) await vault().putOnce(`list/${name}`, toBytes(name));
    expect(await collectKeys(vault().list('list/'))).toEqual(ordered.map((name) => `list/${name}`));
    const everything = await collectKeys(vault().list(''));
    expect(everything).toEqual(everything.toSorted());
    expect(everything).toEqual(expect.arrayContaining(['list/a-b', 'list/z']));
  });

  test('a vault listing can start after a given key, whether or not that key exists', async () => {
    for (const name of ordered) await vault().putOnce(`after/${name}`, toBytes(name));
    for (const after of [...ordered, 'a', 'a/', 'a/b/c', 'a/b.c/', 'b', 'zz']) {
      const rest = ordered.filter((name) => name > after).map((name) => `after/${name}`);
      expect(await collectKeys(vault().list('after/', `after/${after}`))).toEqual(rest);
    }
    // Also beyond the keys that the caller has expected.
    expect(await collectKeys(vault().list('after/', '', 2))).toHaveLength(ordered.length);
    expect(await collectKeys(vault().list('after/', `after/${ordered[0]}`, 1))).toHaveLength(ordered.length - 1);
    expect(await collectKeys(vault().list('after/', 'aaa'))).toHaveLength(ordered.length);
    expect(await collectKeys(vault().list('after/', ''))).toHaveLength(ordered.length);
  });

  test('a listing prefix matches the start of keys, not only whole folders', async () => {
    for (const name of ['no/1', 'node/1', 'node/2', 'node-1', 'nod'])
      await vault().putOnce(`prefix/${name}`, toBytes(name));
    expect(await collectKeys(vault().list('prefix/node'))).toEqual(['prefix/node-1', 'prefix/node/1', 'prefix/node/2']);
    expect(await collectKeys(vault().list('prefix/node/2'))).toEqual(['prefix/node/2']);
    expect(await collectKeys(vault().list('prefix/node/2/'))).toEqual([]);
    expect(await collectKeys(vault().list('prefix/nothing/here/'))).toEqual([]);
  });

  test('a vault listing gives each object’s size, and `stat` agrees', async () => {
    await vault().putOnce('sizes/x', toBytes('123'));
    const [listed] = await collectItems(vault().list('sizes/'));
    expect(listed).toEqual(await vault().stat('sizes/x'));
    expect(listed?.size).toBe(3);
  });

  test('listing a vault during concurrent writes returns each existing object once, in order', async () => {
    const old = Array.from({ length: 30 }, (_, index) => `busy/${index + 10}/x`);
    for (const key of old) await vault().putOnce(key, toBytes(key));
    const writing = old.map((key) => vault().putOnce(`${key}y`, toBytes(key)));
    const seen = await collectKeys(vault().list('busy/'));
    await Promise.all(writing);
    expect(seen.filter((key) => old.includes(key))).toEqual(old);
    expect(seen).toEqual([...new Set(seen)].toSorted());
  });
}

function testKeyValidation(vault: () => Vault): void {
  const long = 'x'.repeat(256);
  const bad = ['', '/a', 'a/', 'a//b', '.', '..', '../a', 'a/../b', 'a/./b', 'a\\b', 'a\nb', 'a\0b', 'é', 'a\x7fb'];

  test.each([...bad, `a/${long}`, 'a/b'.repeat(400), '.ledgerhold-tmp/x'])(
    'the vault rejects the invalid object key %j',
    async (key) => {
      await expect(vault().putOnce(key, toBytes('x'))).rejects.toBeInstanceOf(InvalidKey);
      await expect(vault().writeOnce(key, streamChunks(toBytes('x')))).rejects.toBeInstanceOf(InvalidKey);
      await expect(vault().get(key)).rejects.toBeInstanceOf(InvalidKey);
      await expect(vault().stat(key)).rejects.toBeInstanceOf(InvalidKey);
      await expect(collectBytes(vault().read(key))).rejects.toBeInstanceOf(InvalidKey);
    },
  );

  test.each(['/', '../', 'a//', 'a\\', 'a/../'])('listing a vault rejects the invalid prefix %j', async (prefix) => {
    await expect(collectKeys(vault().list(prefix))).rejects.toBeInstanceOf(InvalidKey);
  });

  test('vault object keys may contain spaces and special characters', async () => {
    const keys = ['2026-11-21T08:00:00Z', 'a+b', 'a b', '100%25', '...', '.hidden', 'q?a=b&c#d\'"<>'];
    for (const name of keys) {
      await vault().putOnce(`names/${name}`, toBytes(name));
      expect(await vault().get(`names/${name}`)).toEqual(Buffer.from(name));
      expect(await vault().stat(`names/${name}`)).toMatchObject({ key: `names/${name}` });
    }
    expect(await collectKeys(vault().list('names/'))).toEqual(keys.map((name) => `names/${name}`).toSorted());
  });
}

function testRemoval(vault: () => Vault, janitor: () => VaultJanitor): void {
  test('deleting an object reports success only the first time', async () => {
    await vault().putOnce('remove/x', toBytes('x'));
    await vault().putOnce('remove/xy', toBytes('y'));
    expect(await janitor().remove('remove/x')).toBe(true);
    expect(await janitor().remove('remove/x')).toBe(false);
    expect(await janitor().remove('remove')).toBe(false);
    expect(await vault().get('remove/x')).toBeUndefined();
    expect(await collectKeys(vault().list('remove/'))).toEqual(['remove/xy']);
  });

  test('deleting from the vault rejects a key with path traversal', async () => {
    await expect(janitor().remove('../x')).rejects.toBeInstanceOf(InvalidKey);
  });
}
