import { expect, test } from '@jest/globals';
import { getReadBackDayIndex } from '../../../src/core/members/read-back.ts';
import { Sha256 } from '../../../src/core/names.ts';

test.each([
  ['00000000', 0],
  ['00000008', 1],
  ['ffffffff', 3],
  ['0000000d', 6],
])('each file is verified on one day of the week, chosen by its hash: %s gives day %i', (start, day) => {
  expect(getReadBackDayIndex(Sha256.parse(start.padEnd(64, 'f')))).toBe(day);
});
