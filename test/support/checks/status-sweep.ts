import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { DemoNetwork } from '../sets/demo-network.ts';
import { type Failure, watchOutsideCalls } from './outside-calls.ts';

const { FAULTS } = await import('./faults.ts');
const { openFakeSite } = await import('./site.ts');
const { describeWithPostgres } = await import('../postgres.ts');
const { startPostgresDemoNetwork } = await import('../sets/demo-network.ts');
await import('../no-pauses.ts');

/** The checks whose fault fails `status --check`. */
export const ALARMING_CHECKS = Object.keys(FAULTS).filter((id) => FAULTS[id]?.alarm !== undefined);

/** Breaks a node for each check, and fails the chosen calls of `status --check` in turn. It must never exit with 0. */
export function describeStatusSweep(checks: readonly string[], choose: (all: Failure[]) => Failure[]): void {
  describeWithPostgres('`status --check` on a broken node, while one of its outside calls fails', () => {
    let validator: DemoNetwork;
    beforeAll(async () => {
      validator = await startPostgresDemoNetwork({ megabytes: 0, updatesPerSecond: 2 });
    });
    afterAll(() => validator.stop());

    test.each(checks)('never passes the fault of the check %s', async (id) => {
      await using site = await openFakeSite();
      await FAULTS[id]?.cause(site, validator);
      const check = () => site.cli('status', '--check', '--json');

      const { result: first, calls } = await watchOutsideCalls(check);
      expect([first.exit, first.json()['error']]).toEqual([1, undefined]);

      // A lasting failure of a call that is made only once is the same as a single one.
      const repeated = calls.filter(({ nth }) => nth === 2);
      const failures = [
        ...calls.map((call) => ({ ...call, isLasting: false })),
        ...repeated.map(({ name }) => ({ name, nth: 1, isLasting: true })),
      ];

      const passed: Failure[] = [];
      let failedCalls = 0;
      for (const failure of choose(failures)) {
        const { result, failed } = await watchOutsideCalls(check, failure);
        if (result.exit === 0) passed.push(failure);
        expect(result.exit === 70 ? result.stdout : '').toBe('');
        failedCalls += failed;
      }
      expect(passed).toEqual([]);
      expect(failedCalls).toBeGreaterThan(0);
    });
  });
}
