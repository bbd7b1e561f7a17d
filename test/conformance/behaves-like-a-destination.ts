import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { HistoryDamaged } from '#core/chain/chain.ts';
import { type Deliverable, type Destination, MemberRefused, type Stored } from '#core/members/delivery.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { generateNoise, splitIntoChunks } from '../support/bytes.ts';

export interface DestinationUnderTest {
  readonly destination: Destination;
  /** Reads an object as the member sees it. */
  held(key: string): Promise<Buffer | undefined>;
  /** Writes an object as the member, bypassing the destination. */
  plant(key: string, bytes: Uint8Array): Promise<void>;
  /** Puts an object into the vault, for destinations that take it from there. */
  provide(key: string, bytes: Uint8Array): Promise<void>;
  /** Removes what `make` made. */
  cleanup(): Promise<void>;
}

/** The destination's capabilities, which decide the tests that apply. */
export interface DestinationKind {
  /** The destination copies from the vault and never requests a body. */
  readonly copies?: boolean;
  readonly readsBack?: boolean;
  /** Skips the overwrite tests: no available S3 test server supports conditional copies. */
  readonly overwritesUnseen?: boolean;
}

const never = AbortSignal.any([]);
const toBytes = (text: string): Buffer => Buffer.from(text);

const buildItem = (key: string, bytes: Uint8Array): Deliverable => ({
  key,
  size: bytes.length,
  sha256: sha256(bytes),
  kind: 'file',
});

const streamChunks = (bytes: Uint8Array) => splitIntoChunks(bytes, 60_000);

/** Tests the `Destination` contract in `src/core/members/delivery.ts`. Each test uses its own keys. */
export function behavesLikeADestination(
  name: string,
  make: () => Promise<DestinationUnderTest>,
  { copies = false, readsBack = false, overwritesUnseen = false }: DestinationKind = {},
): void {
  describe(`${name} behaves like a destination`, () => {
    let created: DestinationUnderTest;
    beforeAll(async () => {
      created = await make();
      expect((await created.destination.mayRead?.(never)) ?? false).toBe(readsBack);
      expect(await created.destination.check()).toEqual([]);
    });
    afterAll(() => created.cleanup());
    const subject = (): DestinationUnderTest => created;

    testPuts(subject);
    if (!overwritesUnseen) testNoOverwrite(subject);
    testAbortBeforePut(subject);
    if (!copies) testFailedPuts(subject);
    if (readsBack) testReadBack(subject);
    else testReadDenied(subject);
    test('checking a working upload destination finds no problem, even when repeated', async () => {
      expect(await subject().destination.check()).toEqual([]);
      expect(await subject().destination.check()).toEqual([]);
    });
  });
}

async function put(subject: DestinationUnderTest, key: string, bytes: Uint8Array, signal = never): Promise<Stored> {
  await subject.provide(key, bytes);
  return subject.destination.put(buildItem(key, bytes), () => streamChunks(bytes), signal);
}

function testPuts(subject: () => DestinationUnderTest): void {
  test.each([0, 1, 60_000, 60_001, 6_000_001])('an upload of %i bytes is stored completely', async (size) => {
    const bytes = generateNoise(size);
    expect((await put(subject(), `put/${size}`, bytes)).outcome).toBe('written');
    expect((await subject().held(`put/${size}`))?.equals(bytes)).toBe(true);
  });

  test('a small document is uploaded from memory to a consortium member’s storage, byte for byte', async () => {
    const bytes = toBytes('a document');
    const item: Deliverable = { ...buildItem('put/document', bytes), kind: 'document', bytes };
    // A folder destination still requests the body, so the caller must supply it.
    const body = () => streamChunks(bytes);
    expect((await subject().destination.put(item, body, never)).outcome).toBe('written');
    expect(await subject().held('put/document')).toEqual(bytes);
  });

  test('objects that are written concurrently do not get mixed up', async () => {
    const bodies = Array.from({ length: 12 }, (_, n) => Buffer.concat([toBytes(`${n}`), generateNoise(70_000)]));
    await Promise.all(bodies.map((body, n) => put(subject(), `side/${n}`, body)));
    for (const [n, body] of bodies.entries()) expect((await subject().held(`side/${n}`))?.equals(body)).toBe(true);
  });
}

function testNoOverwrite(subject: () => DestinationUnderTest): void {
  test('a second upload to the same object key reports that the object exists, and changes nothing', async () => {
    await put(subject(), 'twice', toBytes('once'));
    expect((await put(subject(), 'twice', toBytes('once'))).outcome).not.toBe('written');
    expect(await subject().held('twice')).toEqual(toBytes('once'));
  });

  test('an upload to a consortium member never overwrites an object with different content', async () => {
    await subject().plant('planted', toBytes('theirs'));
    const outcome = await put(subject(), 'planted', toBytes('ours')).then(
      (stored) => stored.outcome,
      (error: unknown) => (error instanceof MemberRefused ? error.fault.name : error),
    );
    expect(['there', 'TAMPERED']).toContain(outcome);
    expect(await subject().held('planted')).toEqual(toBytes('theirs'));
  });

  test('of ten concurrent uploads to the same object key, exactly one is written', async () => {
    const bytes = generateNoise(200_000);
    await subject().provide('race', bytes);
    const results = await Promise.all(
      Array.from({ length: 10 }, () =>
        subject().destination.put(buildItem('race', bytes), () => streamChunks(bytes), never),
      ),
    );
    expect(results.filter(({ outcome }) => outcome === 'written')).toHaveLength(1);
    expect((await subject().held('race'))?.equals(bytes)).toBe(true);
  });
}

function testAbortBeforePut(subject: () => DestinationUnderTest): void {
  test('an already aborted upload stops before its body is read', async () => {
    const signal = AbortSignal.abort(new Error('too late'));
    const bytes = toBytes('x');
    await subject().provide('aborted/before', bytes);
    let wasRead = false;
    const body = () => {
      wasRead = true;
      return streamChunks(bytes);
    };
    await expect(subject().destination.put(buildItem('aborted/before', bytes), body, signal)).rejects.toBe(
      signal.reason,
    );
    expect(wasRead).toBe(false);
    expect(await subject().held('aborted/before')).toBeUndefined();
  });
}

function testFailedPuts(subject: () => DestinationUnderTest): void {
  test('an upload whose input stream fails stores nothing, throws that error, and can be retried', async () => {
    for (const size of [0, 100, 3_000_000]) {
      const reason = Object.assign(new Error('the vault is away'), { code: 'ECONNRESET' });
      const bytes = generateNoise(3_000_001);
      async function* streamThenFail(): AsyncGenerator<Uint8Array> {
        yield* streamChunks(bytes.subarray(0, size));
        throw reason;
      }
      const key = `failed/${size}`;
      await expect(subject().destination.put(buildItem(key, bytes), streamThenFail, never)).rejects.toBe(reason);
      expect(await subject().held(key)).toBeUndefined();
      expect((await put(subject(), key, bytes)).outcome).toBe('written');
    }
  });

  test('an upload that fails its checksum at the very end stores nothing', async () => {
    const bytes = generateNoise(300_000);
    const damaged = new HistoryDamaged('not what was sealed', 'Verify.');
    async function* streamThenReportDamage(): AsyncGenerator<Uint8Array> {
      yield* streamChunks(bytes);
      throw damaged;
    }
    await expect(subject().destination.put(buildItem('damaged', bytes), streamThenReportDamage, never)).rejects.toBe(
      damaged,
    );
    expect(await subject().held('damaged')).toBeUndefined();
  });

  test('aborting a stalled upload rejects with the abort reason, and stores nothing', async () => {
    for (const size of [0, 100, 3_000_000]) {
      const controller = new AbortController();
      const reason = Object.assign(new Error('interrupted'), { code: 'ECONNRESET' });
      const bytes = generateNoise(3_000_001);
      async function* streamThenStall(): AsyncGenerator<Uint8Array> {
        yield* streamChunks(bytes.subarray(0, size));
        setTimeout(() => controller.abort(reason), 10);
        await new Promise(() => {});
      }
      const key = `aborted/${size}`;
      await expect(subject().destination.put(buildItem(key, bytes), streamThenStall, controller.signal)).rejects.toBe(
        reason,
      );
      expect(await subject().held(key)).toBeUndefined();
    }
  });
}

function testReadBack(subject: () => DestinationUnderTest): void {
  test('an object uploaded to a consortium member can be read back', async () => {
    const { destination } = subject();
    await put(subject(), 'read/back', toBytes('read me'));
    const read = await destination.read?.('read/back', never);
    expect(Buffer.concat(await Array.fromAsync(read ?? []))).toEqual(toBytes('read me'));
    expect(await destination.read?.('read/absent', never)).toBeUndefined();

    expect(await destination.readSize?.('read/back', never)).toBe(7);
    expect(await destination.readSize?.('read/absent', never)).toBeUndefined();
    if (destination.list === undefined) return;
    expect(await Array.fromAsync(destination.list())).toContainEqual(
      expect.objectContaining({ key: 'read/back', size: 7 }),
    );
  });
}

function testReadDenied(subject: () => DestinationUnderTest): void {
  test('a file in a consortium member’s storage that we may not read is treated as missing', async () => {
    await put(subject(), 'read/closed', toBytes('closed'));
    expect(await subject().destination.read?.('read/closed', never)).toBeUndefined();
    expect(await subject().destination.read?.('read/absent', never)).toBeUndefined();
  });
}
