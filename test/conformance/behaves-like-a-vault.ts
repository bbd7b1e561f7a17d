import { createCipheriv, createHash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import {
  KeyTaken,
  NoSuchKey,
  ObjectTooLarge,
  type StoredObject,
  type Vault,
  type VaultJanitor,
} from '../../src/core/vault.ts';
import { InvalidKey } from '../../src/vault/keys.ts';

export interface VaultUnderTest {
  readonly vault: Vault;
  readonly janitor: VaultJanitor;
  /** Removes what `make` made. */
  cleanup(): Promise<void>;
}

const MEGABYTE = 1024 * 1024;
const toBytes = (words: string): Uint8Array => new TextEncoder().encode(words);
const sha256 = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');

/** Deterministic bytes in which no two blocks are equal. */
const generateNoise = (size: number): Buffer =>
  createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16)).update(Buffer.alloc(size));

async function* streamChunks(bytes: Uint8Array, length = 60_000): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += length) yield bytes.subarray(at, at + length);
}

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
    let made: VaultUnderTest;
    beforeAll(async () => {
      made = await make();
    });
    afterAll(() => made.cleanup());
    const the = (): Vault => made.vault;
    const janitor = (): VaultJanitor => made.janitor;

    testWriteOnce(the);
    testFailedWrites(the, janitor);
    testReads(the);
    testListing(the);
    testKeyValidation(the);
    testRemoval(the, janitor);
  });
}

function testWriteOnce(the: () => Vault): void {
  test('the vault stores a small object completely under an unused key', async () => {
    expect(await the().putOnce('put/free', toBytes('one'))).toBe(true);
    expect(await the().get('put/free')).toEqual(Buffer.from('one'));
  });

  test('a second write to a vault key returns false and changes nothing, even with the same bytes', async () => {
    expect(await the().putOnce('put/twice', toBytes('one'))).toBe(true);
    expect(await the().putOnce('put/twice', toBytes('two'))).toBe(false);
    expect(await the().putOnce('put/twice', toBytes('one'))).toBe(false);
    expect(await collectBytes(the().read('put/twice'))).toEqual(Buffer.from('one'));
  });

  test('exactly one of 20 concurrent puts to a key wins, and its body is stored', async () => {
    const bodies = Array.from({ length: 20 }, (_, index) => toBytes(`writer ${index}`));
    const won = await Promise.all(bodies.map((body) => the().putOnce('put/race', body)));
    expect(won.filter(Boolean)).toHaveLength(1);
    expect(await the().get('put/race')).toEqual(Buffer.from(bodies[won.indexOf(true)] ?? []));
  });

  test.each([0, 1, MEGABYTE, MEGABYTE + 1, 12_000_001])('a stream of %i bytes is stored whole', async (size) => {
    const bytes = generateNoise(size);
    const key = `stream/${size}`;
    expect(await the().writeOnce(key, streamChunks(bytes))).toEqual({ key, size, sha256: sha256(bytes) });
    expect((await collectBytes(the().read(key))).equals(bytes)).toBe(true);
    expect(await the().stat(key)).toMatchObject({ key, size });
  });

  test('the vault accepts empty objects, and streams with empty chunks', async () => {
    expect(await the().putOnce('put/empty', new Uint8Array())).toBe(true);
    expect(await the().get('put/empty')).toHaveLength(0);
    await the().writeOnce(
      'stream/gaps',
      streamList([toBytes(''), toBytes('a'), toBytes(''), toBytes('b'), toBytes('')]),
    );
    expect(await the().get('stream/gaps')).toEqual(Buffer.from('ab'));
  });

  test('a stream written to the vault may reuse its buffer for the next chunk', async () => {
    const buffer = Buffer.alloc(5);
    async function* streamReusedBuffer(): AsyncGenerator<Uint8Array> {
      for (const word of ['first', 'after']) yield buffer.fill(word);
    }
    await the().writeOnce('stream/frugal', streamReusedBuffer());
    expect(await the().get('stream/frugal')).toEqual(Buffer.from('firstafter'));
  });

  test.each([10, 12_000_000])(
    'streaming %i bytes to an existing key fails with KeyTaken, and changes nothing',
    async (size) => {
      const key = `stream/taken-${size}`;
      await the().putOnce(key, toBytes('first'));
      await expect(the().writeOnce(key, streamChunks(generateNoise(size)))).rejects.toBeInstanceOf(KeyTaken);
      expect(await the().get(key)).toEqual(Buffer.from('first'));
    },
  );

  test('exactly one of several concurrent streams to a key wins, and its bytes are stored', async () => {
    const bodies = Array.from({ length: 4 }, (_, index) =>
      Buffer.concat([toBytes(`${index}`), generateNoise(6_000_000)]),
    );
    const ends = await Promise.allSettled(bodies.map((body) => the().writeOnce('stream/race', streamChunks(body))));
    const winner = ends.findIndex((end) => end.status === 'fulfilled');
    const losers = ends.flatMap((end) => (end.status === 'rejected' ? [end.reason] : []));
    expect(losers).toEqual([expect.any(KeyTaken), expect.any(KeyTaken), expect.any(KeyTaken)]);
    expect((await collectBytes(the().read('stream/race'))).equals(bodies[winner] ?? Buffer.alloc(0))).toBe(true);
  });
}

async function* streamList(list: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* list;
}

function testFailedWrites(the: () => Vault, janitor: () => VaultJanitor): void {
  test.each([0, 100, 12_000_000])(
    'a stream that throws after %i bytes stores nothing, and its error is passed on',
    async (size) => {
      const reason = new Error('the dump was cut');
      async function* streamThenFail(): AsyncGenerator<Uint8Array> {
        yield* streamChunks(generateNoise(size));
        throw reason;
      }
      const key = `failed/${size}`;
      await expect(the().writeOnce(key, streamThenFail())).rejects.toBe(reason);
      expect(await the().stat(key)).toBeUndefined();
      expect(await the().putOnce(key, toBytes('later'))).toBe(true);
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
    await expect(the().writeOnce(key, streamThenStall(), controller.signal)).rejects.toBe(reason);
    expect(await the().stat(key)).toBeUndefined();
    expect(await collectKeys(the().list(key))).toEqual([]);
  });

  test('an already aborted write to the vault reads nothing from its stream', async () => {
    const signal = AbortSignal.abort(new Error('too late'));
    let asked = false;
    async function* source(): AsyncGenerator<Uint8Array> {
      asked = true;
      yield toBytes('x');
    }
    await expect(the().writeOnce('aborted/before', source(), signal)).rejects.toBe(signal.reason);
    expect(asked).toBe(false);
  });

  test('an object is invisible in the vault until its write completes', async () => {
    const before = new Date(Date.now() - 3_600_000);
    async function* streamWithChecks(): AsyncGenerator<Uint8Array> {
      yield generateNoise(12_000_000);
      expect(await the().stat('unfinished/x')).toBeUndefined();
      expect(await the().get('unfinished/x')).toBeUndefined();
      expect(await collectKeys(the().list('unfinished/'))).toEqual([]);
      expect((await collectKeys(the().list(''))).filter((key) => key.startsWith('.'))).toEqual([]);
      expect(await janitor().sweepUnfinished(before)).toBe(0);
      yield toBytes('end');
    }
    await the().writeOnce('unfinished/x', streamWithChecks());
    expect(await the().stat('unfinished/x')).toMatchObject({ size: 12_000_003 });
  });
}

function testReads(the: () => Vault): void {
  test('a missing key gives undefined from get and stat, and NoSuchKey from read', async () => {
    await the().putOnce('absent/folder/x', toBytes('x'));
    for (const key of ['absent/nothing', 'absent/folder', 'absent/folder/x/y', 'absent/folde', 'absent/nowhere/x']) {
      expect(await the().get(key)).toBeUndefined();
      expect(await the().stat(key)).toBeUndefined();
      await expect(collectBytes(the().read(key))).rejects.toBeInstanceOf(NoSuchKey);
    }
  });

  test('a failing vault read rejects when iteration starts, not when the iterator is created', async () => {
    const iterator = the().read('absent/later')[Symbol.asyncIterator]();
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
  ])('reading bytes %i to %i of ten returns those that exist, both ends included', async (start, end) => {
    await the().putOnce('range/ten', toBytes('0123456789'));
    expect((await collectBytes(the().read('range/ten', { start, end }))).toString()).toBe(
      '0123456789'.slice(start, end + 1),
    );
  });

  test.each([
    [5, 3],
    [-1, 3],
    [0.5, 3],
    [0, Number.NaN],
  ])('bytes %f to %f are refused as an invalid range', async (start, end) => {
    await the().putOnce('range/none', toBytes('0123456789'));
    await expect(collectBytes(the().read('range/none', { start, end }))).rejects.toBeInstanceOf(RangeError);
  });

  test('a range read gives NoSuchKey for a missing object, and no bytes for an empty one', async () => {
    await the().putOnce('range/empty', new Uint8Array());
    expect(await collectBytes(the().read('range/empty', { start: 0, end: 5 }))).toHaveLength(0);
    await expect(collectBytes(the().read('range/absent', { start: 0, end: 5 }))).rejects.toBeInstanceOf(NoSuchKey);
  });

  test('reading a byte range across the parts of a large object returns exactly those bytes', async () => {
    const bytes = generateNoise(12_000_000);
    await the().writeOnce('range/large', streamChunks(bytes));
    const middle = await collectBytes(the().read('range/large', { start: 4_999_999, end: 11_000_000 }));
    expect(middle.equals(bytes.subarray(4_999_999, 11_000_001))).toBe(true);
  });

  test('chunks from a read stay valid, unless the reader allows buffer reuse', async () => {
    const bytes = generateNoise(2_500_000);
    await the().writeOnce('read/reused', streamChunks(bytes));
    expect(Buffer.concat(await Array.fromAsync(the().read('read/reused'))).equals(bytes)).toBe(true);
    const copies: Buffer[] = [];
    for await (const chunk of the().read('read/reused', undefined, { reuseBuffer: true }))
      copies.push(Buffer.from(chunk));
    expect(Buffer.concat(copies).equals(bytes)).toBe(true);
  });

  test('a streaming read from the vault can be closed early', async () => {
    await the().writeOnce('read/early', streamChunks(generateNoise(6_000_000)));
    for await (const chunk of the().read('read/early')) {
      expect(chunk.length).toBeGreaterThan(0);
      break;
    }
  });

  test('the vault’s `get` returns no more than its size limit, by default 4 MiB', async () => {
    await the().writeOnce('limit/4', streamChunks(generateNoise(4 * MEGABYTE)));
    await the().writeOnce('limit/more', streamChunks(generateNoise(4 * MEGABYTE + 1)));
    expect(await the().get('limit/4')).toHaveLength(4 * MEGABYTE);
    await expect(the().get('limit/more')).rejects.toBeInstanceOf(ObjectTooLarge);
    expect(await the().get('limit/more', 5 * MEGABYTE)).toHaveLength(4 * MEGABYTE + 1);
    await expect(the().get('limit/4', 10)).rejects.toBeInstanceOf(ObjectTooLarge);
  });

  test('the vault’s `stat` returns an object’s key, size in bytes and write time', async () => {
    await the().putOnce('stat/x', toBytes('12345'));
    const found = await the().stat('stat/x');
    expect(found).toMatchObject({ key: 'stat/x', size: 5 });
    expect(Math.abs((found?.modifiedAt.getTime() ?? 0) - Date.now())).toBeLessThan(600_000);
  });
}

function testListing(the: () => Vault): void {
  // In byte order: `-` before `.` before `/` before digits before capitals before small letters.
  const ordered = ['a-b', 'a-b.c/x', 'a.b', 'a/-', 'a/b', 'a/b-', 'a/b.c/d', 'a/c/d', 'a0', 'aB', 'a~', 'b c', 'z'];

  test('keys are listed in byte order, whatever the order of writing', async () => {
    for (const name of ordered.toReversed()) await the().putOnce(`list/${name}`, toBytes(name));
    expect(await collectKeys(the().list('list/'))).toEqual(ordered.map((name) => `list/${name}`));
    const everything = await collectKeys(the().list(''));
    expect(everything).toEqual(everything.toSorted());
    expect(everything).toEqual(expect.arrayContaining(['list/a-b', 'list/z']));
  });

  test('a listing resumes strictly after the given key, whether it exists or not', async () => {
    for (const name of ordered) await the().putOnce(`after/${name}`, toBytes(name));
    for (const after of [...ordered, 'a', 'a/', 'a/b/c', 'a/b.c/', 'b', 'zz']) {
      const rest = ordered.filter((name) => name > after).map((name) => `after/${name}`);
      expect(await collectKeys(the().list('after/', `after/${after}`))).toEqual(rest);
    }
    expect(await collectKeys(the().list('after/', 'aaa'))).toHaveLength(ordered.length);
    expect(await collectKeys(the().list('after/', ''))).toHaveLength(ordered.length);
  });

  test('a listing prefix matches the start of keys, not only whole folders', async () => {
    for (const name of ['no/1', 'node/1', 'node/2', 'node-1', 'nod'])
      await the().putOnce(`prefix/${name}`, toBytes(name));
    expect(await collectKeys(the().list('prefix/node'))).toEqual(['prefix/node-1', 'prefix/node/1', 'prefix/node/2']);
    expect(await collectKeys(the().list('prefix/node/2'))).toEqual(['prefix/node/2']);
    expect(await collectKeys(the().list('prefix/node/2/'))).toEqual([]);
    expect(await collectKeys(the().list('prefix/nothing/here/'))).toEqual([]);
  });

  test('a vault listing gives each object’s size, and `stat` agrees', async () => {
    await the().putOnce('sizes/x', toBytes('123'));
    const [listed] = await collectItems(the().list('sizes/'));
    expect(listed).toEqual(await the().stat('sizes/x'));
    expect(listed?.size).toBe(3);
  });

  test('listing a vault during concurrent writes returns each existing object once, in order', async () => {
    const old = Array.from({ length: 30 }, (_, index) => `busy/${index + 10}/x`);
    for (const key of old) await the().putOnce(key, toBytes(key));
    const writing = old.map((key) => the().putOnce(`${key}y`, toBytes(key)));
    const seen = await collectKeys(the().list('busy/'));
    await Promise.all(writing);
    expect(seen.filter((key) => old.includes(key))).toEqual(old);
    expect(seen).toEqual([...new Set(seen)].toSorted());
  });
}

function testKeyValidation(the: () => Vault): void {
  const long = 'x'.repeat(256);
  const bad = ['', '/a', 'a/', 'a//b', '.', '..', '../a', 'a/../b', 'a/./b', 'a\\b', 'a\nb', 'a\0b', 'é', 'a\x7fb'];

  test.each([...bad, `a/${long}`, 'a/b'.repeat(400), '.ledgerhold-tmp/x'])(
    'the vault rejects the invalid object key %j',
    async (key) => {
      await expect(the().putOnce(key, toBytes('x'))).rejects.toBeInstanceOf(InvalidKey);
      await expect(the().writeOnce(key, streamChunks(toBytes('x')))).rejects.toBeInstanceOf(InvalidKey);
      await expect(the().get(key)).rejects.toBeInstanceOf(InvalidKey);
      await expect(the().stat(key)).rejects.toBeInstanceOf(InvalidKey);
      await expect(collectBytes(the().read(key))).rejects.toBeInstanceOf(InvalidKey);
    },
  );

  test.each(['/', '../', 'a//', 'a\\', 'a/../'])('listing a vault rejects the invalid prefix %j', async (prefix) => {
    await expect(collectKeys(the().list(prefix))).rejects.toBeInstanceOf(InvalidKey);
  });

  test('vault object keys may contain spaces and special characters', async () => {
    const keys = ['2026-11-21T08:00:00Z', 'a+b', 'a b', '100%25', '...', '.hidden', 'q?a=b&c#d\'"<>'];
    for (const name of keys) {
      await the().putOnce(`names/${name}`, toBytes(name));
      expect(await the().get(`names/${name}`)).toEqual(Buffer.from(name));
      expect(await the().stat(`names/${name}`)).toMatchObject({ key: `names/${name}` });
    }
    expect(await collectKeys(the().list('names/'))).toEqual(keys.map((name) => `names/${name}`).toSorted());
  });
}

function testRemoval(the: () => Vault, janitor: () => VaultJanitor): void {
  test('deleting an object reports success only the first time', async () => {
    await the().putOnce('remove/x', toBytes('x'));
    await the().putOnce('remove/xy', toBytes('y'));
    expect(await janitor().remove('remove/x')).toBe(true);
    expect(await janitor().remove('remove/x')).toBe(false);
    expect(await janitor().remove('remove')).toBe(false);
    expect(await the().get('remove/x')).toBeUndefined();
    expect(await collectKeys(the().list('remove/'))).toEqual(['remove/xy']);
  });

  test('deleting from the vault rejects a key with path traversal', async () => {
    await expect(janitor().remove('../x')).rejects.toBeInstanceOf(InvalidKey);
  });
}
