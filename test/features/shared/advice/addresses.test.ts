import { expect, test } from '@jest/globals';
import { listAddressWarnings } from '#features/shared/advice/addresses.ts';

const now = new Date('2026-11-01T00:00:00Z');

test.each([
  ['s3://b?asOf=2026-11-01T01:00:00Z', 'is in the future'],
  ['gs://b?as_of=2026-11-01T03:00:00+02:00', 'is in the future'],
  ['s3://b?asOf=2026-10-01T00:00:00Z&asof=2026-10-02T00:00:00Z', 'only the first, 2026-10-01T00:00:00Z, is used'],
  ['s3://b?region=a&region=b', 'region is repeated'],
  ['s3://b?regoin=a', '"regoin" of s3://b is unknown, and is ignored. The parameters are region,'],
  ['azure://a/c?region=a', '"region" of azure://a/c is unknown'],
  ['file:///vault?asOf=2030-01-01T00:00:00Z', 'A folder has no parameters'],
])('%s gets one warning', (address, expected) => {
  expect(listAddressWarnings(address, now)).toEqual([expect.stringContaining(expected)]);
});

test.each([
  's3://b/p?region=a&endpoint=http://localhost&pathStyle=false&serverSideEncryption=aws:kms&kmsKey=k',
  's3://b?asOf=2026-11-01T02:01:00+02:00',
  's3://b?asOf=soon',
  'postgres://localhost/db?sslmode=require',
  './vault?x',
])('%s gets no warning', (address) => {
  expect(listAddressWarnings(address, now)).toEqual([]);
});

test('a warning does not repeat what may be a secret', () => {
  expect(listAddressWarnings('azure://u:hidden@a/c?sig=hidden', now)).toEqual([expect.not.stringContaining('hidden')]);
});
