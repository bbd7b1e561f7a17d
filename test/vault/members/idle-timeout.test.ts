import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { type Deliverable, MemberUnavailable } from '#core/members/delivery.ts';
import type { Member } from '#core/members/members.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { runDestinationCheck } from '#vault/members/check.ts';
import { IDLE_TIMEOUT_MINUTES, withIdleTimeout } from '#vault/members/idle-timeout.ts';
import { readMember } from '#vault/members/members.ts';
import { MemberStore } from '../../fakes/member-store.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

const bytes = (text: string) => Buffer.from(text);
const LIMIT = IDLE_TIMEOUT_MINUTES * 60_000;
const never = AbortSignal.any([]);
const turnOver = () => new Promise((resolve) => setImmediate(resolve));

const unhandled: unknown[] = [];
const note = (reason: unknown) => void unhandled.push(reason);
beforeEach(() => void process.on('unhandledRejection', note));
afterEach(async () => {
  await turnOver();
  process.off('unhandledRejection', note);
  expect(unhandled.splice(0)).toEqual([]);
});

describe('a delivery to a store that never answers', () => {
  const healthy = Array.from({ length: 9 }, (_, n) => `bank-${n}`);

  test('an unresponsive consortium member is marked as degraded, and delays none of the others', async () => {
    const { vault, history, join, run, held, shared, storeOf, later } = createDeliveryFixture();
    for (let n = 0; n < 5; n++) await history.seal(bytes(String(n)));
    await join(...healthy, 'gone');
    // These two go together, and one of them is to recover before the other is given up.
    storeOf('bank-0').fault = 'away';
    storeOf('gone').fault = 'away';
    await run();
    storeOf('bank-0').fault = undefined;
    storeOf('gone').fault = 'stuck';
    later(61);
    const time = new VirtualTime();
    const meanwhile = time.after(LIMIT / 2, never).then(() => readMember(vault, 'bank-0'));
    const last = new Map<string, number>();
    for (const id of healthy) storeOf(id).onPut = () => void last.set(id, time.now());
    const ends = await time.drive(run({}, never, time));
    for (const id of healthy) expect([ends[id]?.outcome, held(id)]).toEqual(['whole', shared()]);
    expect((await meanwhile)?.value).toMatchObject({ state: 'active', what: 'recover' });
    expect(Math.max(...last.values())).toBeLessThan(LIMIT / 10);
    expect(ends['gone']).toMatchObject({ outcome: 'failed', fault: { name: 'MemberUnavailable' } });
    expect(ends['gone']?.fault?.message).toContain(`has not answered for ${IDLE_TIMEOUT_MINUTES} minutes`);
    expect(time.now()).toBeLessThan(1.2 * LIMIT);
    expect((await readMember(vault, 'gone'))?.value).toMatchObject({ state: 'degraded', retry: { failures: 2 } });
    later(200);
    storeOf('gone').release();
    await turnOver();
    expect(await run()).toMatchObject({ gone: { outcome: 'whole' } });
    expect(held('gone')).toEqual(shared());
  });

  test('a timed-out upload to a consortium member logs what arrived, and ignores late responses', async () => {
    const { history, join, run, held, shared, storeOf, receipts, later } = createDeliveryFixture();
    for (let n = 0; n < 5; n++) await history.seal(bytes(String(n)));
    await join('bank-a');
    const store = storeOf('bank-a');
    store.onPut = ({ key }) => {
      if (key.endsWith('00000003.json')) store.fault = 'stuck';
    };
    const time = new VirtualTime();
    expect(await time.drive(run({}, never, time))).toMatchObject({ 'bank-a': { outcome: 'failed' } });
    const receiptKeys = async () =>
      (await receipts('bank-a')).flatMap(({ value }) => value.delivered.map(({ key }) => key));
    expect((await receiptKeys()).toSorted()).toEqual(held('bank-a'));
    expect(held('bank-a')).toContain('chain/consortium/manifests/00000002.json');
    const before = await receiptKeys();
    store.onPut = () => {};
    store.release();
    await turnOver();
    expect(await receiptKeys()).toEqual(before);
    later(61);
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole' } });
    expect(held('bank-a')).toEqual(shared());
  });

  test('a timed-out upload to a member is not retried until the request that hung has ended', async () => {
    const { history, join, run, held, shared, storeOf, later } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await join('bank-a');
    const store = storeOf('bank-a');
    store.fault = 'stuck';
    const time = new VirtualTime();
    await time.drive(run({}, never, time));
    const calls = store.held.length;
    expect(calls).toBeGreaterThan(0);
    store.fault = undefined;
    later(61);
    const since = time.now();
    expect(await time.drive(run({}, never, time))).toMatchObject({ 'bank-a': { outcome: 'failed' } });
    expect([time.now(), held('bank-a'), store.held.length]).toEqual([since, [], calls]);
    store.release();
    await turnOver();
    later(200);
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole' } });
    expect(held('bank-a')).toEqual(shared());
  });

  test('the check of a consortium member’s bucket times out if the bucket does not respond', async () => {
    const { vault, register, registry, storeOf, boundedBy } = createDeliveryFixture();
    await register('bank-a');
    storeOf('bank-a').fault = 'stuck';
    const time = new VirtualTime();
    const member = (await readMember(vault, 'bank-a'))?.value as Member;
    const check = runDestinationCheck({ ...registry, openDestination: boundedBy(time) }, member);
    await expect(time.drive(check)).rejects.toBeInstanceOf(MemberUnavailable);
    expect(time.now()).toBe(LIMIT);
  });
});

describe('a destination with an idle timeout', () => {
  const item: Deliverable = { key: 'a', size: 2, sha256: sha256(bytes('ab')), kind: 'file' };
  const made = () => {
    const time = new VirtualTime();
    const store = new MemberStore('bank-a');
    const stuck = new Set<Promise<unknown>>();
    store.grantsReads = true;
    return { time, store, stuck, destination: withIdleTimeout(store, { timer: time, stuck }) };
  };

  test('an upload to a consortium member does not time out while it waits for data from our vault', async () => {
    const { time, destination, store } = made();
    async function* slow() {
      for (const part of ['a', 'b']) {
        await time.after(3 * LIMIT, never);
        yield bytes(part);
      }
    }
    expect(await time.drive(destination.put(item, slow, never))).toEqual({ outcome: 'written' });
    expect(store.objects.get('a')).toEqual(bytes('ab'));
  });

  test('an upload does not time out while the bucket still accepts bytes or stores other objects', async () => {
    const { time, destination, store } = made();
    const put = store.put.bind(store);
    store.put = async (asked, body, signal) => {
      if (asked.key === 'slow') await time.after(3 * LIMIT, never);
      else for await (const _ of body()) await time.after(0.9 * LIMIT, never);
      return put(asked, body, signal);
    };
    async function* parts() {
      for (const part of ['a', 'b', '', '', '']) yield bytes(part);
    }
    const both = [destination.put({ ...item, key: 'slow' }, parts, never), destination.put(item, parts, never)];
    expect(await time.drive(Promise.all(both))).toEqual([{ outcome: 'written' }, { outcome: 'written' }]);
  });

  test('a timed-out upload sends no more bytes, so that no partial object looks complete', async () => {
    const { time, destination, store, stuck } = made();
    const go = Promise.withResolvers<void>();
    let end: unknown;
    store.put = async (_, body) => {
      try {
        for await (const _chunk of body()) await go.promise;
      } catch (error) {
        end = error;
      }
      return { outcome: 'written' };
    };
    async function* parts() {
      yield bytes('a');
      yield bytes('b');
    }
    await expect(time.drive(destination.put(item, parts, never))).rejects.toBeInstanceOf(MemberUnavailable);
    expect(stuck.size).toBe(1);
    go.resolve();
    await turnOver();
    expect(end).toBeInstanceOf(MemberUnavailable);
    expect(stuck.size).toBe(0);
  });

  test.each([
    ['check', (of: ReturnType<typeof withIdleTimeout>) => of.check()],
    ['mayRead', (of) => of.mayRead?.(never)],
    ['read', (of) => of.read?.('a', never)],
    ['put', (of) => of.put(item, async function* () {}, never)],
  ] as [string, (of: ReturnType<typeof withIdleTimeout>) => Promise<unknown>][])(
    'a hung `%s` call to a consortium member’s storage times out, and is not repeated while it hangs',
    async (_, ask) => {
      const { time, destination, store, stuck } = made();
      store.fault = 'stuck';
      await expect(time.drive(ask(destination))).rejects.toMatchObject({
        name: 'MemberUnavailable',
        remedy: expect.stringContaining('mount'),
      });
      expect(time.now()).toBe(LIMIT);
      await expect(ask(destination)).rejects.toBeInstanceOf(MemberUnavailable);
      expect(store.held).toHaveLength(1);
      store.release(new Error('the mount is gone for good'));
      await turnOver();
      expect(stuck.size).toBe(0);
    },
  );

  test('a download from a consortium member’s bucket that stalls halfway fails with MemberUnavailable', async () => {
    const { time, destination, store } = made();
    store.read = async () =>
      (async function* () {
        yield bytes('a');
        await new Promise(() => {});
      })();
    const read = await time.drive(Promise.resolve(destination.read?.('a', never)));
    await expect(time.drive(Array.fromAsync(read ?? []))).rejects.toBeInstanceOf(MemberUnavailable);
  });
});
