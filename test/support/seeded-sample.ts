import { jest } from '@jest/globals';
import * as fc from 'fast-check';

/** Up to `count` of the items, in their order. Jest's seed chooses them. */
export async function drawSample<T>(all: readonly T[], count: number): Promise<T[]> {
  const size = Math.min(count, all.length);
  const subset = fc.subarray([...all], { minLength: size, maxLength: size });
  return (await fc.sample<T[]>(subset, { seed: jest.getSeed(), numRuns: 1, plugins: [fc.unbiased()] })).flat();
}
