import { expect, test } from '@jest/globals';
import { describeDecidingStep } from '#core/sets/drill.ts';

const step = { name: 'check the head', milliseconds: 1, outcome: 'failed' } as const;

test.each([
  [{ text: 'HeadDiffers: block 7 is missing', error: 'HeadDiffers' }, 'block 7 is missing'],
  [{ text: 'participant: no such table' }, 'participant: no such table'],
])('a failed step is described without the name of its error: %j', (fields, text) => {
  expect(describeDecidingStep([{ ...step, ...fields }])).toBe(`compare the last block with the backup: ${text}`);
});
