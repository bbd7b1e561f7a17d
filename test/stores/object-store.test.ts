import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { withOutageWaits } from '#io/async/outages.ts';
import { toByteStream } from '#io/streams/chunks.ts';
import { createObjectStore, importSdk, type ObjectClient } from '#stores/object-store.ts';
import type { RangeRequest } from '#vault/transfer/range-source.ts';

/** A bucket in which every key exists. */
const FULL_BUCKET: ObjectClient = {
  readDateHeader: async () => undefined,
  create: async (_key, body) => void (body instanceof Uint8Array || (await Array.fromAsync(body))),
  readWriteId: async () => 'another write',
  async *list(key) {
    yield { key, size: 1, modifiedAt: new Date() };
  },
  read: () => Promise.reject(new Error('not used')),
  testUpload: () => Promise.reject(new Error('not used')),
  remove: async () => {},
  hasEndlessVersions: async () => false,
};

const openFullBucket = (client: Partial<ObjectClient>) =>
  createObjectStore('gs://backups', {}, 'Check the role.', async () => ({ ...FULL_BUCKET, ...client }));

const refuse = (status: number) => Promise.reject(Object.assign(new Error('refused'), { status }));

test('an object store that ignores conditional writes is refused', async () => {
  await expect(openFullBucket({}).probe(true)).rejects.toMatchObject({ name: 'VaultUnfit' });
});

test('a store that lists folders is refused by a new test, but backups into an existing vault go on', async () => {
  const open = (...folders: string[]) =>
    openFullBucket({
      create: () => refuse(409),
      async *list(prefix) {
        for (const key of [...folders, 'canary/vault/fit.txt', 'canary/vault/upload.txt'])
          if (key.startsWith(prefix)) yield { key, size: 0, modifiedAt: new Date() };
      },
    });
  expect([await open().probe(true), await open('canary', 'canary/vault').probe(false)]).toEqual([true, true]);
  await expect(open('canary', 'canary/vault').probe(true)).rejects.toMatchObject({ name: 'VaultUnfit' });
});

test('the check that a bucket is writable fails with read-only credentials, even if its test files exist', async () => {
  await expect(openFullBucket({ create: () => refuse(403) }).probe(true)).rejects.toMatchObject({
    name: 'VaultUnavailable',
  });
});

test('a retried upload succeeds if its first try already stored the object', async () => {
  let stored: string | undefined;
  const create: ObjectClient['create'] = (_key, _body, writeId) => {
    stored ??= writeId;
    return refuse(412);
  };
  const { vault } = openFullBucket({ create, readWriteId: async () => stored });
  expect(await vault.putOnce('a', new Uint8Array())).toBe(true);
  expect(await vault.putOnce('a', new Uint8Array())).toBe(false);
});

test('a download outlives a token that expires between its ranges', async () => {
  const size = 30 * 2 ** 20;
  const tokens = { issued: 0, uses: 0 };
  const { vault } = createObjectStore('gs://backups', {}, 'Check the role.', async () => {
    const token = (tokens.issued += 1);
    return {
      ...FULL_BUCKET,
      async *list(key) {
        yield { key, size, modifiedAt: new Date() };
      },
      read: async (_key, { from, to }) =>
        token === 1 && (tokens.uses += 1) > 3
          ? refuse(401)
          : { status: 206, body: toByteStream(new Uint8Array(to - from)) },
    };
  });

  expect((await vault.get('a', Infinity))?.length).toBe(size);
  expect(tokens.issued).toBeGreaterThan(1);
});

describe('time limits', () => {
  const never = () => new Promise<never>(() => {});
  const wait = (minutes: number) => new Promise((resolve) => setTimeout(resolve, minutes * 60_000));
  /** Resolves to the result of `work`, or to its error. */
  async function passTime(work: () => Promise<unknown>): Promise<unknown> {
    jest.useFakeTimers();
    const result = work().catch((error: unknown) => error);
    await jest.advanceTimersByTimeAsync(86_400_000);
    return result;
  }
  async function* sendSlowly(minutes: number) {
    for (let index = 0; index < 10; index += 1) yield await wait(minutes).then(() => Uint8Array.of(index));
  }
  async function* sendOneByte() {
    yield Uint8Array.of(1);
  }
  afterEach(() => void jest.useRealTimers());

  test.each<[string, Partial<ObjectClient>]>([
    ['a listing', { list: () => ({ [Symbol.asyncIterator]: () => ({ next: never }) }) }],
    ['the start of a download', { read: never }],
    ['the rest of a download', { read: async () => ({ body: sendSlowly(3) }) }],
    ['an upload', { create: (_key, _body, _writeId, { send }) => send(never) }],
    ['a deletion', { remove: never }],
  ])('a request to an object store times out if %s stalls', async (_, stalled) => {
    const { vault, janitor } = openFullBucket({ read: async () => ({ body: sendOneByte() }), ...stalled });
    const useStore = async () => {
      await vault.get('a');
      await vault.writeOnce('a', sendSlowly(0));
      await janitor.remove('a');
    };
    expect(await passTime(useStore)).toMatchObject({
      name: 'VaultUnavailable',
      message: expect.stringMatching(/^gs:\/\/backups\/.*no answer within/),
    });
  });

  test('a stalled range is closed, and read again from where it stopped', async () => {
    const MIB = 2 ** 20;
    const requests: RangeRequest[] = [];
    async function* sendRange({ from, to }: RangeRequest) {
      const stalls = from === 6 * MIB;
      yield new Uint8Array(stalls ? MIB : to - from);
      if (stalls) await never();
    }
    const { vault } = openFullBucket({
      async *list(key) {
        yield { key, size: 10 * MIB, modifiedAt: new Date() };
      },
      read: async (_key, request) => {
        requests.push(request);
        return { status: 206, body: sendRange(request) };
      },
    });

    expect(await passTime(async () => (await vault.get('a', Infinity))?.length)).toBe(10 * MIB);
    expect(requests.map(({ from }) => from / MIB)).toEqual([0, 6, 9, 7]);
    expect(requests.map(({ signal }) => signal.aborted)).toEqual([false, true, false, false]);
  });

  test('blocks that time out together on a slow link are sent one by one', async () => {
    let sharing = 0;
    const sendBlock = async (signal: AbortSignal) => {
      sharing += 1;
      for (let sent = 0; sent < 4 && !signal.aborted; sent += 1 / sharing) await wait(1);
      sharing -= 1;
    };
    const create: ObjectClient['create'] = async (_key, _body, _writeId, { send }) => {
      await Promise.all(Array.from({ length: 6 }, () => send(sendBlock)));
    };
    const { vault } = openFullBucket({ create });
    const upload = () => vault.stat('a').then(() => vault.putOnce('a', new Uint8Array()));

    expect(await passTime(() => withOutageWaits({ signal: AbortSignal.any([]), warn: () => {} }, upload))).toBe(true);
  });

  test('slow but steady uploads and downloads do not time out', async () => {
    const create: ObjectClient['create'] = async (_key, body, _writeId, { send }) => {
      for await (const _ of body) await send(() => wait(5));
    };
    const { vault } = openFullBucket({ create, read: async () => ({ body: sendOneByte() }) });
    const useStore = async () => {
      for await (const _ of vault.read('a')) await wait(60);
      return vault.writeOnce('a', sendSlowly(60));
    };
    expect(await passTime(useStore)).toMatchObject({ size: 10 });
  });
});

test('a missing cloud SDK is reported with the command that installs it', async () => {
  await expect(importSdk('@acme/absent')).rejects.toMatchObject({
    name: 'SdkMissing',
    remedy: expect.stringContaining('npm install @acme/absent'),
  });
});
