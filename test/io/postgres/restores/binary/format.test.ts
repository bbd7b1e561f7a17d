import { expect, test } from '@jest/globals';
import { chooseCopyFormat } from '#io/postgres/restores/binary/format.ts';

test.each([
  [undefined, 2, [], 'auto'],
  [undefined, 1, [], 'text'],
  ['text', 8, [], 'text'],
  ['off', 8, [], 'text'],
  ['binary', 1, [], 'binary'],
  ['binary', 8, ['ssh'], 'text'],
])('LEDGERHOLD_COPY_FORMAT=%s with %i cores and via %j means %s', (value, cores, via, format) => {
  expect(chooseCopyFormat({ via }, { LEDGERHOLD_COPY_FORMAT: value }, cores)).toBe(format);
});
