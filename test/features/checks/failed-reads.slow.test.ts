import { jest } from '@jest/globals';
import * as fc from 'fast-check';
import { ALARMING_CHECKS, describeStatusSweep } from '../../support/checks/status-sweep.ts';

async function sample<T>(all: readonly T[], count: number): Promise<T[]> {
  const size = Math.min(count, all.length);
  const subset = fc.shuffledSubarray([...all], { minLength: size, maxLength: size });
  return (await fc.sample(subset, { seed: jest.getSeed(), numRuns: 1 })).flat();
}

/** Only the running database shows these faults. */
const LIVE_CHECKS = ['changes', 'replication'];

describeStatusSweep([...new Set([...LIVE_CHECKS, ...(await sample(ALARMING_CHECKS, 3))])], [(all) => sample(all, 25)]);
