import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { createS3Destination } from '#aws/members/s3-destination.ts';
import { MemberRefused, MemberUnavailable } from '#core/members/delivery.ts';
import {
  createAddAndReadPolicy,
  isAllowedAddOnly,
  type MemberBucketFixture,
  PREFIX,
  startMemberBucketFixture,
} from '../../support/members/buckets.ts';

const never = AbortSignal.any([]);
const bytes = Buffer.from('a chain file of many blocks');
let fixture: MemberBucketFixture;
beforeEach(async () => {
  fixture = await startMemberBucketFixture();
  fixture.fake.memory.allows = createAddAndReadPolicy(fixture.fake.memory);
  fixture.lay(`${PREFIX}chain/x`, bytes);
});
afterEach(() => fixture.stop());
const read = async (key = 'chain/x') => {
  const chunks = await fixture.streaming.read?.(key, never);
  return chunks && Buffer.concat(await Array.fromAsync(chunks));
};
const mayRead = () => fixture.streaming.mayRead?.(never);
const errorOf = (work: Promise<unknown> | undefined) => Promise.resolve(work).catch((error: unknown) => error);

test('a read check on a consortium member’s bucket distinguishes access denied from a missing object', async () => {
  expect([await read(), await read('chain/absent'), await mayRead()]).toEqual([bytes, undefined, true]);
  fixture.fake.memory.allows = isAllowedAddOnly;
  expect([await read(), await read('chain/absent'), await mayRead()]).toEqual([undefined, undefined, false]);
});

test('checking read access to a consortium member’s bucket touches only a test object', async () => {
  expect([await mayRead(), await mayRead()]).toEqual([true, true]);
  expect(new Set(fixture.fake.log.map(({ key }) => key.startsWith(`${PREFIX}canary/`)))).toEqual(new Set([true]));
  expect(new Set(fixture.fake.log.map(({ headers }) => headers['x-amz-expected-bucket-owner'])).size).toBe(1);
});

test('a consortium member’s bucket does not count as readable if the test object comes back changed', async () => {
  await mayRead();
  const [key = ''] = fixture.fake.log.map((request) => request.key);
  fixture.lay(key, Buffer.from('other words'));
  expect(await mayRead()).toBe(false);
});

test('a dropped connection during an S3 read is not mistaken for a missing object', async () => {
  fixture.fake.plan('GetObject', { status: 503, code: 'SlowDown' }, 2);
  expect(await read()).toEqual(bytes);
  fixture.fake.plan('GetObject', 'cut');
  expect(await errorOf(read())).toBeInstanceOf(MemberUnavailable);
  fixture.fake.plan('GetObject', 'drop', 9);
  expect(await errorOf(read())).toBeInstanceOf(MemberUnavailable);
});

test('a read-access check throws if a member’s bucket belongs to the wrong AWS account', async () => {
  const other = createS3Destination({ ...fixture.options, account: '222222222222' }, fixture.clock);
  const error = await errorOf(other.mayRead?.(never));
  expect(error).toBeInstanceOf(MemberRefused);
  expect((error as MemberRefused).fault.name).toBe('ACCESS_DENIED');
  fixture.fake.plan('GetObject', { status: 404, code: 'NoSuchBucket' });
  expect(((await errorOf(read())) as MemberRefused).fault.name).toBe('NO_SUCH_BUCKET');
});

test('aborting a read from a member’s bucket rejects with the abort reason', async () => {
  fixture.fake.plan('GetObject', 'stall');
  const reason = new Error('interrupted');
  const controller = new AbortController();
  setTimeout(() => controller.abort(reason), 20);
  await expect(fixture.streaming.read?.('chain/x', controller.signal)).rejects.toBe(reason);
});

test('the size of an object is read without its bytes, and a busy bucket is not mistaken for a missing object', async () => {
  const readSize = (key: string) => fixture.streaming.readSize?.(key, never);
  expect([await readSize('chain/x'), await readSize('chain/absent')]).toEqual([bytes.length, undefined]);
  expect(fixture.fake.log.map(({ operation }) => operation)).toEqual(['HeadObject', 'HeadObject']);

  fixture.fake.plan('HeadObject', { status: 503, code: 'SlowDown' }, 9);
  expect(await errorOf(readSize('chain/x'))).toBeInstanceOf(MemberUnavailable);
});

test('a token that expires while sizes are read is no refusal by the member', async () => {
  fixture.fake.plan('HeadObject', { status: 400, code: 'ExpiredToken' });
  expect(await errorOf(fixture.streaming.readSize?.('chain/x', never))).toBeInstanceOf(MemberUnavailable);
});
