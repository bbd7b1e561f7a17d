import { expect, test } from '@jest/globals';
import { describeOutgrownDump } from '../../../src/core/sets/outgrown-dumps.ts';

test('a 500 GB database gets a warning that it is too large for dumps', () => {
  expect(describeOutgrownDump('participant', 500e9, 4 * 3600)).toMatch(/outgrown dumps: at 500.* GB.* 135.* GB/);
});

test.each([49e9, Number.NaN])(
  'a database of %d bytes gets no warning that it is too large to back up with dumps',
  (bytes) => {
    expect(describeOutgrownDump('participant', bytes, 4 * 3600)).toBeUndefined();
  },
);
