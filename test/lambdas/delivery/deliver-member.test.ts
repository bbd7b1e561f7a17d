import { describe, expect, test } from '@jest/globals';
import { MemberUnavailable } from '#core/members/delivery.ts';
import { readMember } from '#vault/members/members.ts';
import { createDeployedDelivery } from '../../support/members/deployed-delivery.ts';

const bytes = (text: string) => Buffer.from(text);
const AWAY = { name: 'MemberUnavailable', message: 'away', remedy: 'Wait.' };
const doesNotAnswer = async () => {
  throw new MemberUnavailable('away', 'Wait.');
};

describe('a delivery to an unresponsive member', () => {
  test('if a member’s new bucket does not answer, an error is recorded until a later check passes', async () => {
    const { act, turn, look, vault, storeOf } = createDeployedDelivery();
    const member = async () => (await readMember(vault, 'bank-a'))?.value;
    await act('bank-a', { what: 'register', destination: { kind: 'folder', path: '/bank-a' } });
    storeOf('bank-a').check = doesNotAnswer;
    expect(await turn('bank-a')).toMatchObject({ outcome: 'failed', more: false });
    expect(await member()).toMatchObject({ state: 'invited', check: null, fault: AWAY, retry: null });
    expect((await look()).pages).toEqual([['bank-a']]);
    storeOf('bank-a').check = async () => [];
    await turn('bank-a');
    expect(await member()).toMatchObject({ state: 'checked', check: { faults: [] }, fault: null });
  });

  test('a member whose weekly bucket check fails is marked degraded, retried with backoff, and recovers', async () => {
    const { history, join, turn, look, storeOf, later, vault } = createDeployedDelivery();
    const member = async () => (await readMember(vault, 'bank-a'))?.value;
    await history.seal(bytes('a'));
    await join('bank-a');
    await turn('bank-a');
    later(7 * 86_400);
    storeOf('bank-a').check = doesNotAnswer;
    for (const failures of [1, 2]) {
      expect(await turn('bank-a')).toMatchObject({ outcome: 'failed', more: false });
      expect(await member()).toMatchObject({ state: 'degraded', fault: AWAY, retry: { failures } });
      later(3600);
    }
    storeOf('bank-a').check = async () => [];
    expect((await look()).pages).toEqual([['bank-a']]);
    expect(await turn('bank-a')).toMatchObject({ outcome: 'whole' });
    expect(await member()).toMatchObject({ state: 'active', fault: null, retry: null });
  });

  test('uploads are retried hourly while a consortium member’s bucket stays unreachable', async () => {
    const { history, join, turn, look, storeOf, later } = createDeployedDelivery();
    await history.seal(bytes('a'));
    await join('bank-a');
    storeOf('bank-a').fault = 'away';
    for (let hour = 0; hour < 12; hour += 1) {
      expect([hour, (await look()).pages]).toEqual([hour, [['bank-a']]]);
      // A turn ends some time behind the tick that began it, and its next try is counted from then.
      later(540);
      expect(await turn('bank-a')).toMatchObject({ outcome: 'failed' });
      later(3600 - 540);
    }
  });

  test('a failed upload to a consortium member’s bucket is retried at once on request', async () => {
    const { history, join, turn, act, look, storeOf } = createDeployedDelivery();
    await history.seal(bytes('a'));
    await join('bank-a');
    storeOf('bank-a').fault = 'away';
    await turn('bank-a');
    storeOf('bank-a').fault = undefined;
    expect(await turn('bank-a')).toMatchObject({ outcome: 'later' });
    await act('bank-a', { what: 'ask' });
    expect((await look()).pages).toEqual([['bank-a']]);
    expect(await turn('bank-a')).toMatchObject({ outcome: 'whole' });
  });

  test('a failed bucket check does not overwrite the recorded reason why a consortium member was suspended', async () => {
    const { register, act, turn, storeOf, vault } = createDeployedDelivery();
    await register('bank-a');
    await act('bank-a', { what: 'suspend', fault: { name: 'X', message: 'm', remedy: 'r' } });
    storeOf('bank-a').check = doesNotAnswer;
    expect(await turn('bank-a')).toMatchObject({ outcome: 'failed', more: false });
    expect((await readMember(vault, 'bank-a'))?.value).toMatchObject({
      state: 'suspended',
      fault: { name: 'X' },
      checkAsked: expect.any(String),
    });
  });

  test('a member’s upload error is cleared by the next retry, even if there is nothing left to upload', async () => {
    const { history, join, turn, look, act, later, vault } = createDeployedDelivery();
    await history.seal(bytes('a'));
    await join('bank-a');
    await turn('bank-a');
    await act('bank-a', { what: 'degrade', fault: { name: 'MemberUnavailable', message: 'm', remedy: 'r' } });
    expect((await look()).pages).toEqual([]);
    later(3600);
    expect((await look()).pages).toEqual([['bank-a']]);
    await turn('bank-a');
    expect((await readMember(vault, 'bank-a'))?.value.state).toBe('active');
  });
});

describe('a delivery picks up changes made while it runs', () => {
  test('a backup that finishes while a member’s bucket is being re-verified is uploaded once', async () => {
    const { history, joinReadable, turn, storeOf, held, shared } = createDeployedDelivery();
    await history.seal(bytes('a'), bytes('b'));
    await joinReadable('bank-a');
    const store = storeOf('bank-a');
    const read = store.read.bind(store);
    let seals = 0;
    store.read = async (key) => {
      if (store.objects.has(key) && seals++ === 0) await history.seal(bytes('c'));
      return read(key);
    };
    expect(await turn('bank-a')).toMatchObject({ outcome: 'whole', more: true });
    expect(seals).toBeGreaterThan(0);
    expect(await turn('bank-a')).toMatchObject({ outcome: 'whole', more: false, objects: expect.any(Number) });
    expect(held('bank-a')).toEqual(shared());
  });

  test.each([
    ['and re-enabled while the upload is being logged', true],
    ['and stays disabled', false],
  ])('an upload to a member resumes only if uploads are enabled: disabled midway %s', async (_, again) => {
    const { vault, history, join, turn, act, storeOf, later, held, shared } = createDeployedDelivery();
    for (let n = 0; n < 5; n++) await history.seal(bytes(String(n)));
    await join('bank-a');
    const target = (environmentBackupTarget: boolean) => act('bank-a', { what: 'set', environmentBackupTarget });
    const store = storeOf('bank-a');
    const putOnce = vault.putOnce.bind(vault);
    const put = store.put.bind(store);
    store.put = async (...asked) => {
      await target(false);
      later(6);
      return put(...asked);
    };
    vault.putOnce = async (key, body) => {
      if (again && key.startsWith('deliveries/')) await target(true);
      return putOnce(key, body);
    };
    expect(await turn('bank-a')).toMatchObject({ outcome: 'off', more: again });
    Object.assign(store, { put });
    Object.assign(vault, { putOnce });
    expect(await turn('bank-a')).toMatchObject({ outcome: again ? 'whole' : 'off', more: false });
    expect(held('bank-a').length === shared().length).toBe(again);
  });

  test('an upload in progress picks up a chain that the consortium member has just added', async () => {
    const { history, second, join, turn, act, storeOf, held, shared, vault } = createDeployedDelivery();
    await history.seal(bytes('a'));
    await second.seal(bytes('b'));
    await join('bank-a');
    await act('bank-a', { what: 'set', chains: ['consortium'] });
    let puts = 0;
    const store = storeOf('bank-a');
    const put = store.put.bind(store);
    store.put = async (...asked) => {
      if (puts++ === 0) await act('bank-a', { what: 'set', chains: null }, { what: 'ask' });
      return put(...asked);
    };
    expect(await turn('bank-a')).toMatchObject({ outcome: 'more', more: true });
    expect(await turn('bank-a')).toMatchObject({ outcome: 'whole', more: false });
    expect(held('bank-a')).toEqual(shared());
    expect((await readMember(vault, 'bank-a'))?.value.checkAsked).toBeUndefined();
  });

  test('if a member switches buckets while the old one is being checked, the next run checks the new one', async () => {
    const { act, turn, storeOf, vault } = createDeployedDelivery();
    const to = (path: string) => ({ what: 'register', destination: { kind: 'folder', path } }) as const;
    await act('bank-a', to('/first'));
    let looks = 0;
    storeOf('bank-a').check = async () => {
      looks += 1;
      if (looks === 1) await act('bank-a', to('/second'));
      return [];
    };
    expect(await turn('bank-a')).toMatchObject({ outcome: 'off', more: true });
    expect(await turn('bank-a')).toMatchObject({ outcome: 'off', more: false });
    expect((await readMember(vault, 'bank-a'))?.value).toMatchObject({ state: 'checked', since: 2 });
  });
});

describe('a delivery with a damaged chain', () => {
  async function damagedFixture() {
    const fixture = createDeployedDelivery();
    await fixture.history.seal(bytes('a'));
    for (let n = 0; n < 5; n++) await fixture.second.seal(bytes(String(n)));
    await fixture.joinReadable('bank-a');
    fixture.vault.objects.delete('chain/consortium/runs/slot-1/1/agreement.json');
    return fixture;
  }

  test('with one chain’s backup damaged, a member still gets the other chains before the upload fails', async () => {
    const { turn, held, shared, storeOf, later } = await damagedFixture();
    storeOf('bank-a').onPut = () => later(20);
    let turns = 0;
    for (; turns < 9 && (await turn('bank-a', 60_000).catch(() => undefined))?.more === true; turns += 1);
    expect(turns).toBeGreaterThan(1);
    expect(turns).toBeLessThan(9);
    expect(held('bank-a')).toEqual(expect.arrayContaining(shared().filter((key) => key.startsWith('chain/second/'))));
    await expect(turn('bank-a')).rejects.toMatchObject({ kind: 'violation' });
  });

  test('a damaged chain backup does not prevent re-verifying a consortium member’s bucket', async () => {
    const { turn, storeOf } = await damagedFixture();
    await expect(turn('bank-a')).rejects.toMatchObject({ kind: 'violation' });
    expect(storeOf('bank-a').keysRead).not.toEqual([]);
  });

  test('an upload to a member fails instead of looping on a damaged chain backup', async () => {
    const { turn } = await damagedFixture();
    await turn('bank-a').catch(() => {});
    await expect(turn('bank-a', 0)).rejects.toMatchObject({ kind: 'violation' });
  });
});
