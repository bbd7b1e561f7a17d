import { afterEach, expect, jest, test } from '@jest/globals';
import { createTamperedFault, MemberRefused } from '#core/members/delivery.ts';
import { type CheckPorts, runDestinationCheck } from '#vault/members/check.ts';
import { readMember } from '#vault/members/members.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';

const id = 'bank-a';

afterEach(() => void jest.useRealTimers());

/** A member that lets us read but not list, like a bucket, and has received some backups. */
async function deliverCopy(backups = 2) {
  const fixture = createDeliveryFixture();
  for (let n = 0; n < backups; n++) await fixture.history.seal(Buffer.from(`blocks ${n}`));
  await fixture.joinReadable(id);
  await fixture.run();

  const store = fixture.storeOf(id);
  const read = async () => (await readMember(fixture.vault, id))?.value ?? Promise.reject(new Error('no member'));
  const check = async (ports: Partial<CheckPorts> = {}) => {
    const all = { ...fixture.registry, openDestination: fixture.openDestination, ...ports };
    return (await runDestinationCheck(all, await read())).check?.faults.map(({ name }) => name);
  };
  const key = fixture.held(id).find((each) => each.includes('/records/')) ?? '';
  return { ...fixture, store, read, check, key, bytes: store.objects.get(key) ?? Buffer.alloc(0) };
}

test.each([
  ['MISSING_AT_MEMBER', undefined],
  ['WRONG_SIZE', Buffer.alloc(0)],
])('%s outlasts a check that may not look, and ends when the file is seen again', async (name, replacement) => {
  const { store, check, key, bytes } = await deliverCopy();
  if (replacement === undefined) store.objects.delete(key);
  else store.objects.set(key, replacement);
  expect(await check()).toEqual([name]);

  store.objects.set(key, bytes);
  store.grantsReads = false;
  expect(await check()).toEqual([name]);
  store.grantsReads = true;
  expect(await check()).toEqual([]);
  expect(store.keysRead).not.toContain(key);
});

test('a changed file of the right size stays a fault until its bytes are right, also through a suspension', async () => {
  const { store, check, key, bytes, readBack, later, act } = await deliverCopy();
  store.objects.set(key, bytes.toReversed());
  for (let day = 0; day < 7; day++, later(86_400)) await readBack(id);
  await act(id, { what: 'suspend', fault: { name: 'SUSPENDED', message: 'audit', remedy: 'r' } });
  expect(await check()).toEqual(['TAMPERED']);

  store.objects.set(key, bytes);
  expect(await check()).toEqual([]);
});

test('a changed file that only the suspension names, as in an earlier release, is compared again', async () => {
  const { store, key, bytes, read, registry, openDestination } = await deliverCopy();
  store.objects.set(key, bytes.toReversed());
  const member = { ...(await read()), fault: createTamperedFault(store.url, key) };

  const { check } = await runDestinationCheck({ ...registry, openDestination }, member);
  expect(check?.faults).toEqual([member.fault]);
});

test('a check that the store refuses halfway reports that, and ends no fault of a file', async () => {
  const { store, check, key } = await deliverCopy();
  store.objects.delete(key);
  await check();

  store.readSize = () => Promise.reject(new MemberRefused({ name: 'ACCESS_DENIED', message: 'm', remedy: 'r' }));
  expect(await check()).toEqual(['ACCESS_DENIED', 'MISSING_AT_MEMBER']);
});

test('a member that withdraws the permission to read during a check has lost no file', async () => {
  const { store, check, read } = await deliverCopy();
  store.readSize = async () => void (store.grantsReads = false);
  expect(await check()).toEqual([]);
  expect(await read()).toMatchObject({ state: 'active', check: { reads: false } });
});

test('a destination that can be listed is listed once, and asked for no single file', async () => {
  const { store, check, key } = await deliverCopy();
  store.objects.delete(key);
  const readSize = jest.spyOn(store, 'readSize');
  const list = jest.fn(async function* () {
    for (const [name, { length }] of store.objects) yield { key: name, size: length };
  });
  Object.assign(store, { list });

  expect(await check()).toEqual(['MISSING_AT_MEMBER']);
  expect([list.mock.calls.length, readSize.mock.calls.length]).toEqual([1, 0]);
});

test('a slow check makes few requests at once, reports its progress, and records nothing if it is cancelled', async () => {
  const { store, check, read } = await deliverCopy(10);
  const before = await read();
  const readSize = store.readSize.bind(store);
  let answers = 5;
  store.readSize = (key) => {
    if (answers-- === 0) store.fault = 'stuck';
    return readSize(key);
  };

  jest.useFakeTimers();
  const canceller = new AbortController();
  const onProgress = jest.fn();
  const checking = check({ signal: canceller.signal, onProgress });
  while (onProgress.mock.calls.length === 0 || store.held.length === 0) await jest.advanceTimersByTimeAsync(3000);
  expect(onProgress).toHaveBeenLastCalledWith(`Checking bank-a: 5 of ${store.objects.size} files checked`);
  expect(store.held).toHaveLength(32);

  canceller.abort(new Error('cancelled'));
  store.release();
  await expect(checking).rejects.toThrow('cancelled');
  expect(await read()).toEqual(before);
});

test('a damaged receipt fails the check once, which then is not due again and has seen nothing', async () => {
  const { vault, check, read, act } = await deliverCopy();
  vault.objects.delete([...vault.objects.keys()].find((key) => /^deliveries\/.*\.sig$/.test(key)) ?? '');
  await act(id, { what: 'ask' });

  await expect(check()).rejects.toMatchObject({ name: 'NotADocument' });
  const { state, checkAsked, check: report } = await read();
  expect([state, checkAsked, report?.reads]).toEqual(['active', undefined, undefined]);
});
