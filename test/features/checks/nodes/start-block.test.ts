import { expect, test } from '@jest/globals';
import { toInstant } from '#core/names.ts';
import { hasLiftedBlocks } from '#features/checks/nodes/start-block.ts';

test.each([
  ['finished', 'ran', true],
  ['finished', 'confirmed', false],
  ['finished', 'skipped', false],
  ['abandoned', 'ran', false],
] as const)('a %s recovery whose start is recorded as %s has lifted its blocks: %s', (state, how, expected) => {
  const steps = [{ id: 'start-bank', how, at: toInstant(new Date(0)) }];
  expect(hasLiftedBlocks({ state, steps }, 'bank')).toBe(expected);
});
