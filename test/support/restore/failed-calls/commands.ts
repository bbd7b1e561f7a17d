/** The sweeps of `restore run` on a real PostgreSQL. Import this file first, and the product only afterwards. */

import { expect } from '@jest/globals';
import { type Failure, isVaultCall, type OutsideCall, watchOutsideCalls } from '../../checks/outside-calls.ts';
import type { CliResult } from '../../cli/cli.ts';
import { replaceExports } from '../replace-exports.ts';

// A read that fails is repeated after a pause.
await replaceExports('local/timers', { pause: () => new Promise((resolve) => setTimeout(resolve, 20)) });
await import('../../no-pauses.ts');

/** Runs `restore run` with these further arguments. */
type RunRecovery = (...args: string[]) => Promise<CliResult>;

const BUG_EXIT_CODE = 70;

/**
 * Repeats a refused recovery with each of its logins and requests failing once, and each kind of call for good. It stays open, so that the
 * databases are restored only once. The sweep of Canton's recoveries fails the calls to the vault.
 */
export async function expectNeverStarted(run: RunRecovery, hasStarted: () => Promise<boolean>): Promise<void> {
  const runBriefly = () => run('--timeout', '1 second');
  const { result, calls } = await watchOutsideCalls(runBriefly);
  expect([result.exit === 0, await hasStarted()]).toEqual([false, false]);

  // A query that fails once costs its session, like a login.
  const isSession = ({ name }: OutsideCall) => /^(login|GET|POST) /.test(name);
  const failures: Failure[] = [
    ...calls.filter(isSession).map((call) => ({ ...call, isLasting: false })),
    ...calls.filter(({ name, nth }) => nth === 1 && !isVaultCall(name)).map((call) => ({ ...call, isLasting: true })),
  ];
  expect(failures).not.toEqual([]);
  for (const failure of failures) {
    const { exit, stdout } = (await watchOutsideCalls(runBriefly, failure)).result;
    const bug = exit === BUG_EXIT_CODE ? stdout : undefined;
    expect({ failure, hasStarted: await hasStarted(), bug }).toEqual({ failure, hasStarted: false, bug: undefined });
  }
}

/**
 * Plays one recovery in which each kind of network call fails when it is first made. The operator only repeats the
 * command, and confirms what the run cannot tell.
 */
export async function expectRecoveredDespiteFailures(run: RunRecovery): Promise<void> {
  const failed = new Set<string>();
  const failsOnce = (name: string) => !isVaultCall(name) && !failed.has(name) && failed.add(name).has(name);

  const confirmed: string[] = [];
  for (let commandsWithoutFailure = 0; ; ) {
    const args = confirmed.flatMap((id) => ['--done', id]);
    const { result, failed: count } = await watchOutsideCalls(() => run(...args), failsOnce);
    if (result.exit === 0) break;

    const { step } = result.json() as { step?: { id: string; state: string } };
    if (step?.state === 'unknown') confirmed.push(step.id);
    if (count === 0) commandsWithoutFailure += 1;
    const isStuck = result.exit === BUG_EXIT_CODE || commandsWithoutFailure > 5;
    expect(isStuck ? `${[...failed].at(-1)}: ${result.stdout}` : '').toBe('');
  }
  expect(failed.size).toBeGreaterThan(10);
}
