import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { DemoNetwork } from '../sets/demo-network.ts';
import { type Failure, type OutsideCall, watchOutsideCalls } from './outside-calls.ts';
import type { Site } from './site.ts';

const { FAULTS } = await import('./faults.ts');
const { openFakeSite } = await import('./site.ts');
const { describeWithPostgres } = await import('../postgres.ts');
const { startPostgresDemoNetwork } = await import('../sets/demo-network.ts');
await import('../no-pauses.ts');

/** The checks whose fault fails `status --check`. */
export const ALARMING_CHECKS = Object.keys(FAULTS).filter((id) => FAULTS[id]?.alarm !== undefined);

export type ChooseFailures = (all: Failure[]) => Failure[] | Promise<Failure[]>;

/** A lasting failure of a call that is made only once is the same as a single one. */
function listFailures(calls: readonly OutsideCall[]): Failure[] {
  const repeated = calls.filter(({ nth }) => nth === 2);
  return [
    ...calls.map((call) => ({ ...call, isLasting: false })),
    ...repeated.map(({ name }) => ({ name, nth: 1, isLasting: true })),
  ];
}

/**
 * Breaks a node for each check, and fails the calls of `status --check` in turn. It must never exit with 0. Each of the
 * `parts` is one test.
 */
export function describeStatusSweep(checks: readonly string[], parts: readonly ChooseFailures[]): void {
  describeWithPostgres('`status --check` on a broken node, while one of its outside calls fails', () => {
    let validator: DemoNetwork;
    beforeAll(async () => {
      validator = await startPostgresDemoNetwork({ megabytes: 0, updatesPerSecond: 2 });
    });
    afterAll(() => validator.stop());

    describe.each(checks)('never passes the fault of the check %s', (id) => {
      let site: Site;
      let failures: Failure[];
      const check = () => site.cli('status', '--check', '--json');

      beforeAll(async () => {
        site = await openFakeSite();
        const caused = await FAULTS[id]?.cause(site, validator);

        const { result, calls } = await watchOutsideCalls(check);
        expect([result.exit, result.json()['error']]).toEqual([1, undefined]);
        const isAbsence = ({ port }: OutsideCall) => FAULTS[id]?.endsWithRefusal === true && port === caused;
        failures = listFailures(calls.filter((call) => !isAbsence(call)));
      });
      afterAll(() => site[Symbol.asyncDispose]());

      test.each(parts.map((choose, at) => [at + 1, choose] as const))('part %i', async (_, choose) => {
        const passed: Failure[] = [];
        let failedCalls = 0;
        for (const failure of await choose(failures)) {
          const { result, failed } = await watchOutsideCalls(check, failure);
          if (result.exit === 0) passed.push(failure);
          expect(result.exit === 70 ? result.stdout : '').toBe('');
          failedCalls += failed;
        }
        expect(passed).toEqual([]);
        expect(failedCalls).toBeGreaterThan(0);
      });
    });
  });
}
