import { expect, test } from '@jest/globals';
import { getChannelId, hideRevocationCount } from '#protocols/lightning/channel-record.ts';
import { CHANNEL_ID, writeChannelRecord } from '../../fakes/lightning/channel-record.ts';

const write = (revocations: number | undefined, secrets?: number, address?: string) =>
  writeChannelRecord({ funding: 1, revocations }, secrets, address);

test.each([
  ['an IPv4 address', 2, undefined],
  ['an IPv6 address', 2, `02${'00'.repeat(16)}`],
  ['an onion address', 2, `04${'0a'.repeat(35)}`],
  ['a host name', 2, `0504${Buffer.from('peer').toString('hex')}`],
  ['many secrets', 20, undefined],
])('a channel’s record with %s loses its count of revocations, and keeps its secrets', (_, secrets, address) => {
  const record = hideRevocationCount(write(2, secrets, address));

  expect(record).toBe(write(0, secrets, address));
  expect(getChannelId(record)).toBe(CHANNEL_ID);
});

test.each([0, 1])('a record with %d revocations loses its optional fields', (revocations) => {
  expect(hideRevocationCount(write(revocations, revocations))).toBe(write(undefined));
});

test('a record that is cut, longer, or without optional fields is left unchanged', () => {
  const whole = write(5, 2);
  const cut = Array.from({ length: whole.length / 2 }, (_, bytes) => whole.slice(0, 2 * bytes));
  const records = [...cut, `${whole}00`, write(undefined), write(5, 2, '09')];

  expect(records.map(hideRevocationCount)).toEqual(records);
});
