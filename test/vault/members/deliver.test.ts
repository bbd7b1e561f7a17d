import { describe, expect, test } from '@jest/globals';
import { HistoryDamaged } from '#core/chain/chain.ts';
import { Instant } from '#core/names.ts';
import { readMember, readMembers, updateMember } from '#vault/members/members.ts';
import { deliverOrThrow } from '../../support/members/deliver-or-throw.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';
import { sharedToySigner } from '../../support/members/toy-deliveries.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

const bytes = (text: string) => Buffer.from(text);

describe('delivery to members', () => {
  test('every consortium member gets the same files, and a second run uploads nothing', async () => {
    const { vault, history, join, run, held, shared, storeOf } = createDeliveryFixture();
    await history.seal(bytes('a'), bytes('b'));
    await history.seal(bytes('c'));
    await join('bank-a', 'bank-b');
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole' }, 'bank-b': { outcome: 'whole' } });
    expect(held('bank-a')).toEqual(shared());
    for (const [key, body] of storeOf('bank-b').objects) expect(body).toEqual(vault.objects.get(key));
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole', objects: 0 } });
  });

  test('consortium members get manifests in order, each after the files that it lists', async () => {
    const { history, join, run, storeOf, vault } = createDeliveryFixture();
    for (let n = 0; n < 5; n++) await history.seal(bytes(`${n}a`), bytes(`${n}b`));
    await join('bank-a');
    const order: string[] = [];
    storeOf('bank-a').onPut = ({ key }) => void order.push(key);
    await run();
    const manifests = order.filter((key) => /manifests\/\d+\.json$/.test(key));
    expect(manifests).toEqual([...manifests].sort());
    for (const key of manifests) {
      const cited = JSON.parse(Buffer.from(vault.objects.get(key) ?? []).toString()).records as { key: string }[];
      for (const record of cited) {
        expect(order.indexOf(record.key)).toBeLessThan(order.indexOf(key));
        const file = record.key.replace('records/', '').replace(/\.json$/, '');
        expect(order.indexOf(file)).toBeGreaterThanOrEqual(0);
        expect(order.indexOf(file)).toBeLessThan(order.indexOf(key));
      }
    }
  });

  test('files of several backups upload to a consortium member in parallel, with manifests in order', async () => {
    const { history, join, run, storeOf, shared, held } = createDeliveryFixture();
    for (let n = 0; n < 12; n++) await history.seal(bytes(String(n)));
    await join('bank-a');
    let now = 0;
    let most = 0;
    const seals: string[] = [];
    const store = storeOf('bank-a');
    const put = store.put.bind(store);
    store.put = async (item, ...rest) => {
      now += 1;
      most = Math.max(most, now);
      if (item.key.endsWith('.rlp')) await new Promise((done) => setTimeout(done, 5));
      if (item.kind === 'seal') seals.push(item.key);
      return put(item, ...rest).finally(() => {
        now -= 1;
      });
    };
    await run({ concurrency: 8 });
    expect(most).toBeGreaterThan(4);
    expect(seals).toEqual(seals.toSorted((a, b) => Number(/\d{8}/.exec(a)) - Number(/\d{8}/.exec(b))));
    expect(held('bank-a')).toEqual(shared());
  });

  test('a consortium member gets each manifest as soon as that backup’s files have arrived', async () => {
    const { history, join, run, storeOf, shared, held } = createDeliveryFixture();
    for (let n = 0; n < 6; n++) await history.seal(bytes(String(n)));
    await join('bank-a');
    const store = storeOf('bank-a');
    const put = store.put.bind(store);
    const sealed = Promise.withResolvers<void>();
    store.put = async (item, ...rest) => {
      if (item.key.endsWith('.rlp') && !item.key.includes('slot-1-')) await sealed.promise;
      return put(item, ...rest).finally(() => item.key.endsWith('manifests/00000001.json') && sealed.resolve());
    };
    await run({ concurrency: 3 });
    expect(held('bank-a')).toEqual(shared());
  });

  test('10,000 one-file backups reach a consortium member within an hour at realistic latencies', async () => {
    const { history, join, storeOf, vault, registry } = createDeliveryFixture();
    for (let n = 0; n < 100; n++) await history.seal(bytes(String(n)));
    await join('bank-a');
    const time = new VirtualTime();
    const signal = AbortSignal.any([]);
    const slow = Object.assign(Object.create(vault) as typeof vault, {
      get: async (key: string) => (await time.after(50, signal), vault.get(key)),
      stat: async (key: string) => (await time.after(50, signal), vault.stat(key)),
      putOnce: async (key: string, body: Uint8Array) => (await time.after(50, signal), vault.putOnce(key, body)),
      list: async function* (...asked: Parameters<typeof vault.list>) {
        await time.after(50, signal);
        yield* vault.list(...asked);
      },
    });
    const store = storeOf('bank-a');
    const put = store.put.bind(store);
    store.put = async (item, ...rest) => (
      await time.after(item.kind === 'file' ? 550 : 50, signal), put(item, ...rest)
    );
    const members = (await readMembers(vault)).members.map(({ value }) => value);
    const ports = {
      ...registry,
      clock: time.clock,
      vault: slow,
      signer: sharedToySigner,
      openDestination: () => store,
    };
    await time.drive(deliverOrThrow({ ...ports, signal }, members, { concurrency: 32 }));
    // What a member cannot have at once are the two halves of each seal, and those of the seals before it.
    expect(time.now() * 100).toBeLessThan(3_600_000 / 2);
  });

  test('a paused consortium member gets no uploads, keeps its files, and catches up afterwards', async () => {
    const { history, register, act, run, held, shared } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await register('bank-a');
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'off', objects: 0 } });
    expect(held('bank-a')).toEqual([]);
    await act('bank-a', { what: 'set', environmentBackupTarget: true });
    await run();
    const whole = held('bank-a');
    expect(whole).toEqual(shared());
    await act('bank-a', { what: 'set', environmentBackupTarget: false });
    await history.seal(bytes('b'));
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'off' } });
    expect(held('bank-a')).toEqual(whole);
    await act('bank-a', { what: 'set', environmentBackupTarget: true });
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole', objects: shared().length - whole.length } });
    expect(held('bank-a')).toEqual(shared());
  });

  test.each(['away', 'hangs'] as const)('a member’s dead bucket (%s) delays no uploads to others', async (fault) => {
    const { history, join, run, held, shared, storeOf, later } = createDeliveryFixture();
    for (let n = 0; n < 10; n++) await history.seal(bytes(String(n)));
    await join('bank-a', 'bank-b', 'bank-c');
    storeOf('bank-b').fault = fault;
    const stop = new AbortController();
    const ends = run({}, stop.signal).catch((error: unknown) => error);
    if (fault === 'away')
      expect(await ends).toMatchObject({ 'bank-b': { outcome: 'failed', fault: { name: 'MemberUnavailable' } } });
    const isComplete = (id: string) => held(id).length === shared().length;
    await pollUntilDefined(async () => ['bank-a', 'bank-c'].every(isComplete) || undefined, 'the other uploads');
    stop.abort();
    await ends;
    expect(held('bank-a')).toEqual(shared());
    expect(held('bank-c')).toEqual(shared());
    storeOf('bank-b').fault = undefined;
    later(61);
    expect(await run()).toMatchObject({ 'bank-b': { outcome: 'whole' } });
    expect(held('bank-b')).toEqual(shared());
  });

  test('failed uploads to a consortium member are retried with growing delays until they succeed', async () => {
    const { history, join, run, storeOf, later, vault } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await join('bank-a');
    storeOf('bank-a').fault = 'away';
    await run();
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'later', fault: { name: 'MemberUnavailable' } } });
    later(61);
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'failed' } });
    later(61);
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'later' } });
    expect((await readMember(vault, 'bank-a'))?.value.retry?.failures).toBe(2);
    storeOf('bank-a').fault = undefined;
    later(60);
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole' } });
    expect((await readMember(vault, 'bank-a'))?.value).toMatchObject({ state: 'active', fault: null, retry: null });
  });

  test('a failed upload to a consortium member is retried on request, unless the member is suspended', async () => {
    const { history, join, run, act, storeOf } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await join('bank-a', 'bank-b');
    storeOf('bank-a').fault = 'away';
    await run();
    await act('bank-b', { what: 'suspend', fault: { name: 'X', message: 'm', remedy: 'r' } });
    storeOf('bank-a').fault = undefined;
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'later' } });
    expect(await run({ now: true })).toMatchObject({
      'bank-a': { outcome: 'whole' },
      'bank-b': { outcome: 'suspended', objects: 0 },
    });
  });

  test('a consortium member whose bucket denies access is suspended until an operator checks it', async () => {
    const { history, join, run, storeOf, later, vault, registry } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await join('bank-a');
    storeOf('bank-a').fault = 'refuses';
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'suspended', fault: { name: 'ACCESS_DENIED' } } });
    storeOf('bank-a').fault = undefined;
    later(100_000);
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'suspended', objects: 0 } });
    const at = Instant.parse('2026-11-02T00:00:00.000Z');
    await expect(updateMember(registry, 'bank-a', { what: 'resume' })).rejects.toMatchObject({
      name: 'MemberActRefused',
    });
    await updateMember(registry, 'bank-a', { what: 'check', report: { at, faults: [] } });
    await updateMember(registry, 'bank-a', { what: 'resume' });
    expect((await readMember(vault, 'bank-a'))?.value.state).toBe('active');
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole' } });
  });

  test('a differing file in a consortium member’s bucket suspends uploads, and is not overwritten', async () => {
    const { history, join, run, storeOf } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await join('bank-a');
    const key = 'chain/consortium/slot-1-block-0-0.rlp';
    storeOf('bank-a').objects.set(key, bytes('b'));
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'suspended', fault: { name: 'TAMPERED' } } });
    expect(storeOf('bank-a').objects.get(key)).toEqual(bytes('b'));
    expect([...storeOf('bank-a').objects.keys()].filter((each) => each.includes('manifests/'))).toEqual([]);
  });

  test('a file that is damaged in our vault is not uploaded, and no consortium member is blamed', async () => {
    const { history, join, run, held, vault } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await history.seal(bytes('b'));
    await join('bank-a', 'bank-b');
    const key = 'chain/consortium/slot-2-block-1-1.rlp';
    vault.objects.set(key, bytes('c'));
    await expect(run()).rejects.toBeInstanceOf(HistoryDamaged);
    expect(held('bank-a')).not.toContain(key);
    expect(held('bank-b')).toContain('chain/consortium/manifests/00000001.json');
    expect(held('bank-b')).not.toContain('chain/consortium/manifests/00000002.json');
    expect((await readMember(vault, 'bank-a'))?.value.state).toBe('active');
  });

  test('an upload to a consortium member is repeated after a lost response, and logged correctly', async () => {
    const { history, join, run, held, shared, storeOf, later, receipts } = createDeliveryFixture();
    await history.seal(bytes('a'), bytes('b'), bytes('c'));
    await join('bank-a');
    storeOf('bank-a').fault = 'loses answers';
    await run();
    storeOf('bank-a').fault = undefined;
    later(61);
    await run();
    expect(held('bank-a')).toEqual(shared());
    const receiptKeys = (await receipts('bank-a')).flatMap(({ value }) => value.delivered.map(({ key }) => key));
    expect(receiptKeys.sort()).toEqual(shared());
  });

  test('uploads to a consortium member are logged in hash-chained batches of limited size', async () => {
    const { history, join, run, held, shared, receipts } = createDeliveryFixture();
    await history.seal(...Array.from({ length: 20 }, (_, n) => bytes(String(n))));
    await join('bank-a');
    const first = await run({ objects: 7 });
    expect(first).toMatchObject({ 'bank-a': { outcome: 'more' } });
    expect(held('bank-a')).not.toContain('chain/consortium/manifests/00000001.json');
    for (let turn = 0; turn < 10; turn++) await run({ objects: 7 });
    expect(held('bank-a')).toEqual(shared());
    const chain = (await receipts('bank-a')).toReversed();
    expect(chain.length).toBeGreaterThan(3);
    for (const [at, { value }] of chain.entries()) expect(value.previous).toBe(chain[at - 1]?.sha256 ?? null);
    expect(chain.at(-1)?.value.totals).toMatchObject({ objects: shared().length, files: 20, unproven: 0 });
  });

  test('a consortium member that registers a new bucket gets the whole chain history again', async () => {
    const { history, join, run, held, shared, storeOf } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await join('bank-a');
    await run();
    storeOf('bank-a').objects.clear();
    expect(await run()).toMatchObject({ 'bank-a': { objects: 0 } });
    await join('bank-a');
    await run();
    expect(held('bank-a')).toEqual(shared());
  });

  test.each([
    { what: 'set', environmentBackupTarget: false },
    { what: 'leave', byItself: true },
  ] as const)(
    'a consortium member that turns uploads off or leaves mid-upload gets no further files: %j',
    async (off) => {
      const { history, join, run, held, storeOf, act, later, shared } = createDeliveryFixture();
      for (let n = 0; n < 8; n++) await history.seal(bytes(String(n)));
      await join('bank-a');
      storeOf('bank-a').onPut = ({ key }) => {
        later(3);
        if (key.endsWith('00000003.json')) void act('bank-a', off);
      };
      expect(await run()).toMatchObject({ 'bank-a': { outcome: 'off' } });
      expect(held('bank-a')).toContain('chain/consortium/manifests/00000003.json');
      expect(held('bank-a').length).toBeLessThan(shared().length);
    },
  );

  test('a consortium member that unsubscribes from chains mid-upload gets no more of their files', async () => {
    const { history, second, join, run, held, storeOf, act, later, shared } = createDeliveryFixture();
    for (let n = 0; n < 8; n++) await history.seal(bytes(String(n)));
    for (let n = 0; n < 3; n++) await second.seal(bytes(String(n)));
    await join('bank-a');
    storeOf('bank-a').onPut = ({ key }) => {
      later(3);
      if (key === 'chain/consortium/manifests/00000003.json') void act('bank-a', { what: 'set', chains: ['second'] });
    };
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole' } });
    const of = (chain: string) => held('bank-a').filter((key) => key.startsWith(`chain/${chain}/`));
    const all = (chain: string) => shared().filter((key) => key.startsWith(`chain/${chain}/`));
    expect(of('second')).toEqual(all('second'));
    expect(of('consortium')).toContain('chain/consortium/manifests/00000003.json');
    expect(of('consortium').length).toBeLessThan(all('consortium').length);
    expect(of('consortium')).not.toContain('chain/consortium/manifests/00000008.json');
    await act('bank-a', { what: 'set', chains: null });
    await run();
    expect(held('bank-a')).toEqual(shared());
  });

  test('a consortium member that unsubscribes just before a chain’s upload gets none of its files', async () => {
    const { history, second, join, run, held, storeOf, act, later } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await second.seal(bytes('z'));
    await join('bank-a');
    storeOf('bank-a').onPut = ({ key }) => {
      if (!key.startsWith('keys/')) return;
      later(6);
      void act('bank-a', { what: 'set', chains: ['second'] });
    };
    expect(await run({ concurrency: 1 })).toMatchObject({ 'bank-a': { outcome: 'whole' } });
    expect(held('bank-a').filter((key) => key.startsWith('chain/consortium/'))).toEqual([]);
    expect(held('bank-a')).toContain('chain/second/manifests/00000001.json');
  });

  test('a consortium member that resubscribes to a chain mid-upload catches up on the next run', async () => {
    const { history, second, join, run, held, storeOf, act, later, shared } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await second.seal(bytes('z'));
    await join('bank-a');
    storeOf('bank-a').onPut = ({ key }) => {
      if (key.startsWith('keys/')) {
        later(6);
        void act('bank-a', { what: 'set', chains: ['second'] });
      }
      if (key === 'chain/second/manifests/00000001.json') void act('bank-a', { what: 'set', chains: null });
    };
    expect(await run({ concurrency: 1 })).toMatchObject({ 'bank-a': { outcome: 'more' } });
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole' } });
    expect(held('bank-a')).toEqual(shared());
  });

  test('a chain that a consortium member subscribes to mid-upload is sent in the next run', async () => {
    const { history, second, join, run, held, storeOf, act, later, shared } = createDeliveryFixture();
    for (let n = 0; n < 4; n++) await history.seal(bytes(String(n)));
    await second.seal(bytes('z'));
    await join('bank-a');
    await act('bank-a', { what: 'set', chains: ['consortium'] });
    storeOf('bank-a').onPut = ({ key }) => {
      later(3);
      if (key === 'chain/consortium/manifests/00000001.json') void act('bank-a', { what: 'set', chains: null });
    };
    await run();
    expect(held('bank-a')).toEqual(shared().filter((key) => !key.startsWith('chain/second/')));
    await run();
    expect(held('bank-a')).toEqual(shared());
  });

  test('consortium members get only block files, their metadata and public keys', async () => {
    const { history, join, run, held, vault } = createDeliveryFixture();
    await history.seal(bytes('a'));
    for (const key of [
      'sets/validator/manifests/00000001.json',
      'keys/secret.key',
      'leases/consortium/x/00000001.json',
    ])
      vault.objects.set(key, bytes('private'));
    await join('bank-a');
    await run();
    expect(held('bank-a').every((key) => /^(chain\/consortium\/|keys\/[0-9a-f]{64}\.|format\.json$)/.test(key))).toBe(
      true,
    );
  });
});
