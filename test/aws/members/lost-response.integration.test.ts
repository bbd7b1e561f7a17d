import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createS3Destination } from '#aws/members/s3-destination.ts';
import { type Deliverable, type Destination, MemberUnavailable } from '#core/members/delivery.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { type MemberBucketFixture, PREFIX, SOURCE, startMemberBucketFixture } from '../../support/members/buckets.ts';

const body = Buffer.from('a chain file of many blocks');
const KEY = 'chain/consortium/slot-1-block-0-9.rlp';
const item: Deliverable = { key: KEY, size: body.length, sha256: sha256(body), kind: 'file' };

let fixture: MemberBucketFixture;
beforeEach(async () => {
  fixture = await startMemberBucketFixture();
  fixture.lay(SOURCE + KEY, body);
});
afterEach(() => fixture.stop());

async function* bytes(): AsyncGenerator<Uint8Array> {
  for (const byte of body) yield Buffer.of(byte);
}
const put = (to: Destination) => to.put(item, bytes, AbortSignal.any([]));
const inParts = () => createS3Destination({ ...fixture.options, partsFrom: 5 }, fixture.clock);

describe('a response that is lost after the object was created', () => {
  test('an S3 upload retried after a lost response reports that the object already exists', async () => {
    fixture.fake.plan('PutObject', 'drop after');
    expect(await put(fixture.streaming)).toEqual({ outcome: 'there' });
    expect(fixture.held(KEY)).toEqual(body);
  });

  test.each([
    ['an upload', () => put(inParts())],
    ['a copy', () => put(fixture.copying)],
  ])('%s to S3 succeeds even if the CompleteMultipartUpload response is lost', async (_, send) => {
    // S3 may look at the key first, and say that it is taken.
    fixture.fake.plan('CompleteMultipartUpload', 'drop after');
    fixture.fake.plan('CompleteMultipartUpload', { status: 412, code: 'PreconditionFailed' });
    expect(await send()).toEqual({ outcome: 'written', encryption: 'AES256' });
  });

  test('a small multipart upload succeeds even if its final response is lost', async () => {
    fixture.fake.plan('CompleteMultipartUpload', 'drop after');
    fixture.fake.plan('CompleteMultipartUpload', { status: 412, code: 'PreconditionFailed' });
    const claim: Deliverable = { ...item, asClaim: true };
    expect(await fixture.streaming.put(claim, bytes, AbortSignal.any([]))).toMatchObject({ outcome: 'written' });
  });

  test('a retried multipart upload detects that another writer created the object first', async () => {
    fixture.fake.plan('CompleteMultipartUpload', 'drop');
    fixture.fake.onRequest = ({ operation }) => {
      if (operation === 'CompleteMultipartUpload') fixture.lay(PREFIX + KEY, Buffer.from('theirs'));
    };
    expect(await put(inParts())).toEqual({ outcome: 'there' });
    expect(fixture.held(KEY)).toEqual(Buffer.from('theirs'));
    expect(fixture.fake.memory.uploads.size).toBe(0);
  });

  test('a multipart upload to an existing S3 key reports "already there", even if aborting the upload fails', async () => {
    fixture.fake.plan('CompleteMultipartUpload', { status: 412, code: 'PreconditionFailed' });
    fixture.fake.plan('AbortMultipartUpload', { status: 404, code: 'NoSuchUpload' });
    expect(await put(inParts())).toEqual({ outcome: 'there' });
  });

  test('an S3 multipart upload whose responses get lost ends with “already stored”, not with an error', async () => {
    fixture.fake.plan('CompleteMultipartUpload', 'drop after');
    fixture.fake.plan('CompleteMultipartUpload', { status: 412, code: 'PreconditionFailed' });
    fixture.fake.plan('AbortMultipartUpload', 'drop after');
    expect(await put(inParts())).toEqual({ outcome: 'there' });
  });

  test('repeating an S3 multipart upload whose last response was lost finds the object already stored', async () => {
    fixture.fake.plan('CompleteMultipartUpload', 'drop after');
    await expect(put(inParts())).rejects.toBeInstanceOf(MemberUnavailable);
    expect(await put(inParts())).toEqual({ outcome: 'there' });
  });
});
