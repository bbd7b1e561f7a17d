import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { IS_LONG_RUN, listSeeds, onlyInLongRun } from '../support/seeds.ts';
import type { BugName } from '../support/simulation/bugs.ts';
import { formatFailure, type Simulator, startSimulator } from '../support/simulation/run.ts';
import type { YearKind } from '../support/simulation/year.ts';

/** The search for an injected bug ends at the first of these that shows it. */
const BUG_SEEDS = Array.from({ length: 2000 }, (_, n) => n + 1);

/** Long enough for a busy machine, and for the nightly run. */
const TIMEOUT_MS = 3_600_000;

const isSingleSeed = process.env['SEED'] !== undefined;
const seeds = listSeeds(IS_LONG_RUN ? 400 : 200);

let simulator: Simulator;
beforeAll(async () => {
  // With more threads, their timing would decide which scenario shows a bug first.
  simulator = await startSimulator(1);
});
afterAll(() => simulator.close());

test(
  'in simulations with random failures, the reported state of each backup matches what really happened',
  async () => {
    const { scenarios, failures, counts } = await simulator.run(seeds, { isVerbose: isSingleSeed });
    expect(failures.slice(0, 3).map(formatFailure).join('\n\n')).toBe('');
    expect(scenarios).toBe(seeds.length);
    // An event that almost never happens in the scenarios is not tested by them.
    const rare = Object.entries(counts).filter(([, count]) => count < (IS_LONG_RUN ? 10 : 5));
    expect(isSingleSeed ? [] : rare).toEqual([]);
  },
  TIMEOUT_MS,
);

test.each<YearKind>([
  'a validator under serve',
  ...onlyInLongRun('a participant and its sequencer'),
  'a validator on AWS',
])(
  'in an ordinary year of %s, only real trouble calls a person, and each remedy ends its finding',
  async (year) => {
    const { scenarios, failures } = await simulator.run(listSeeds(1), { year, isVerbose: isSingleSeed });
    expect(failures.slice(0, 3).map(formatFailure).join('\n\n')).toBe('');
    expect(scenarios).toBeGreaterThan(0);
  },
  TIMEOUT_MS,
);

test.each<YearKind>(['a validator under serve', 'a validator under cron', 'a validator on AWS'])(
  'a lasting problem of %s reaches the receiver within the bound, and is not resolved before it ends',
  async (lasting) => {
    const { scenarios, failures } = await simulator.run(listSeeds(1), { lasting, isVerbose: isSingleSeed });
    expect(failures.slice(0, 3).map(formatFailure).join('\n\n')).toBe('');
    expect(scenarios).toBeGreaterThan(0);
  },
  TIMEOUT_MS,
);

/** The gate plays the days around each change of the clocks, and the long run the whole year. */
const DAILY = [
  { timeZone: 'Europe/Zurich', at: '02:30', changes: ['2028-03-24', '2028-10-27'] },
  { timeZone: 'America/Santiago', at: '00:30', changes: ['2028-09-01'] },
  { timeZone: 'America/Santiago', at: '23:30', changes: ['2028-03-31'] },
].flatMap(({ changes, ...schedule }) =>
  (['a validator under serve', 'a validator on AWS'] as const).flatMap((kind) =>
    (IS_LONG_RUN ? ['2028-01-01'] : changes).map((from) => ({ ...schedule, kind, from, days: IS_LONG_RUN ? 366 : 3 })),
  ),
);

test.each(DAILY)(
  '$kind has one backup a day at $at in $timeZone from $from on, and no alarm',
  async (daily) => {
    const { scenarios, failures } = await simulator.run([1], { daily, isVerbose: isSingleSeed });
    expect(failures.map(formatFailure).join('\n\n')).toBe('');
    expect(scenarios).toBe(1);
  },
  TIMEOUT_MS,
);

/** The oracles that may be the first to catch each bug, and a seed to try first. An outdated seed only costs time. */
const CAUGHT_BY: Record<BugName, [oracle: RegExp, seed: number, year?: YearKind]> = {
  'a date in the future counts as fresh': [/loses at most|is not green/, 23],
  'the loss is stated too low': [/loses at most/, 1],
  'a deleted snapshot is ignored': [/restore succeeds/, 7],
  'a deleted file is ignored': [/restore succeeds/, 21],
  'found damage is forgotten': [/key restores it/, 41],
  'changed recipients are not noticed': [/key restores it/, 11],
  'a failed restore test is forgotten': [/key restores it|becomes green/, 10],
  'a source that stands still is taken for fresh': [/loses at most/, 12],
  'retention ignores the hold of a rollback': [/good copy/, 14],
  'a node that went back is not noticed': [/good copy|is not green/, 13],
  'accept-rollback does not end the alarm': [/becomes green/, 13],
  'a copy writes into a second vault that is ahead': [/good copy|is not green/, 1],
  'a member that is ahead is not noticed': [/good copy|is not green/, 48],
  'backups stop after the clock steps back': [/go on by themselves/, 28],
  'a check waits for a frozen node for ever': [/no wait without a limit/, 8],
  'the scheduler takes no extra backup': [/taken by itself/, 1, 'a validator on AWS'],
  'an extra backup is not compared with the newest': [/reported in time/, 1, 'a validator on AWS'],
  'no alarm waits': [/called for nothing/, 1, 'a validator on AWS'],
  'the dead man’s switch is pinged after every run': [/restore succeeds/, 5],
};

/** These test the oracles and not the product, so the gate tries only a few. */
const BUGS_IN_GATE: readonly string[] = [
  'the loss is stated too low',
  'retention ignores the hold of a rollback',
] satisfies BugName[];

test.each(Object.entries(CAUGHT_BY).filter(([bug]) => IS_LONG_RUN || BUGS_IN_GATE.includes(bug)))(
  'the randomized backup simulation catches an injected bug: %s',
  async (bug, [oracle, seed, year]) => {
    const { failures } = await simulator.run([seed, ...BUG_SEEDS], { bug: bug as BugName, ...(year && { year }) });
    expect(failures[0]?.oracle).toMatch(oracle);
  },
);
