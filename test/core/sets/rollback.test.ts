import { expect, test } from '@jest/globals';
import { formatPositionDrop } from '#core/sets/rollback.ts';

test.each([
  [
    { counter: 'sequenced-ts', from: '1799075266339664', to: '1799071666000001' },
    'sequencing time of participant fell from 2027-01-04T15:07:46.339664Z to 2027-01-04T14:07:46.000001Z',
  ],
  [{ counter: 'ledger-end', from: '17', to: '16' }, 'ledger-end of participant fell from 17 to 16'],
  [{ counter: 'position', from: 'no number', to: '' }, 'position of participant fell from no number to '],
])('a drop shows a time as a date, and any other value as it is stored: %j', (drop, text) => {
  expect(formatPositionDrop({ component: 'participant', ...drop })).toBe(text);
});
