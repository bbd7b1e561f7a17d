import { announceMaintenance, endMaintenance } from '#features/backup/maintenance.ts';
import { DatabaseUnavailable, WrongPassword } from '#io/postgres/errors.ts';
import { runCommand } from './commands.ts';
import { INTERVAL } from './config.ts';
import { ALARM_TIME, GuaranteeOracle } from './guarantee-oracle.ts';
import { registerMember } from './operator.ts';
import { type Failure, toFailure } from './scenario.ts';
import { CHAIN, DAY, HOUR, MINUTE, VALIDATOR } from './simulation.ts';
import { Year, type YearKind } from './year.ts';
import { CATCHES_UP } from './year-events.ts';
import { installYearPorts } from './year-ports.ts';
import { createScheduler } from './year-scenario.ts';

type Action = (year: Year, oracle: GuaranteeOracle) => unknown;

async function restart(year: Year): Promise<void> {
  // The process is killed, so it records nothing.
  if (year.kind !== 'a validator on AWS') year.boot();
  await year.scheduler.start();
}

async function changeAddress(year: Year): Promise<void> {
  year.editConfig({ host: `db-${year.logLines.length}.invalid` });
  await restart(year);
}

/** Events that resolve nothing, however often they are repeated. */
const REPEATED_EVENTS = {
  'the scheduler restarts': restart,
  'the config names another address': changeAddress,
  'maintenance is announced for 24 hours': async (year, oracle) => {
    await runCommand(year, (ctx) => announceMaintenance(ctx, { nodes: [], reason: 'deployment', for: DAY / 1000 }));
    oracle.maintenanceEndsAt = year.trueTime + DAY;
  },
  'the receiver refuses for 20 minutes': async (year) => {
    year.receiverRefusesUntil = year.trueTime + 20 * MINUTE;
  },
} satisfies Record<string, Action>;
type RepeatedEvent = keyof typeof REPEATED_EVENTS;

interface Problem {
  readonly begin: Action;
  /** Happens on every visit, in addition to the random events. */
  readonly repeats?: RepeatedEvent;
  /** Once raised, these alarms must stay open until the problem ends. */
  readonly lasting?: readonly string[];
  /** The node has lost data, which may page at once, and which only an operator resolves. */
  readonly losesData?: true;
  readonly precedesFirstBackup?: true;
  readonly hasSecondVault?: true;
  readonly hasChain?: true;
  /** The backups go on meanwhile. */
  readonly sparesBackups?: true;
  readonly needsMachine?: true;
}

const stopDatabase = (year: Year) =>
  Object.assign(year, { databaseError: new DatabaseUnavailable('the database does not answer', 'Start it.') });
const emptyAppDatabase = (year: Year) => Object.assign(year, { isAppEmpty: true });

const PROBLEMS: Readonly<Record<string, Problem>> = {
  'the database is down': { begin: stopDatabase, lasting: ['RUN_FAILED'] },
  'the database is down, and the receiver is unreliable': {
    begin: stopDatabase,
    repeats: 'the receiver refuses for 20 minutes',
    needsMachine: true,
  },
  'every dump fails after 7 minutes': {
    begin: (year) => Object.assign(stopDatabase(year), { dumpMs: 7 * MINUTE }),
    lasting: ['RUN_FAILED'],
  },
  'the scheduler is killed during every dump': {
    begin: (year) => Object.assign(year, { dumpMs: 2 * HOUR }),
    repeats: 'the scheduler restarts',
    needsMachine: true,
  },
  'the node receives no events': { begin: (year) => year.idle.add(VALIDATOR) },
  'the app’s database is emptied': { begin: emptyAppDatabase, losesData: true },
  'the config names an empty database': { begin: (year) => changeAddress(emptyAppDatabase(year)), losesData: true },
  'a job renews maintenance': {
    begin: REPEATED_EVENTS['maintenance is announced for 24 hours'],
    repeats: 'maintenance is announced for 24 hours',
  },
  'a new node has a wrong password': {
    begin: (year) => Object.assign(year, { databaseError: new WrongPassword('the password is wrong', 'Correct it.') }),
    precedesFirstBackup: true,
    lasting: ['RUN_FAILED'],
  },
  'a new node names an empty database': { begin: emptyAppDatabase, precedesFirstBackup: true },
  'the second vault refuses writes': {
    begin: (year) => Object.assign(year.second, { isReadOnly: true }),
    lasting: ['SECOND_VAULT_BEHIND'],
    hasSecondVault: true,
    sparesBackups: true,
    needsMachine: true,
  },
  'the archiver hangs': {
    begin: (year) => Object.assign(year, { archiverHungAt: year.trueTime }),
    lasting: ['ARCHIVE_STALLED'],
    sparesBackups: true,
    needsMachine: true,
  },
  'the chain halts': {
    begin: (year) => Object.assign(year, { chainHaltedAt: year.trueTime }).idle.add(CHAIN),
    lasting: ['CHAIN_HALTED'],
    hasChain: true,
    sparesBackups: true,
    needsMachine: true,
  },
  'a member’s disk is away': {
    begin: async (year) => {
      await registerMember(year, 'bank');
      // The scheduler delivers the history so far.
      await restart(year);
      await year.pass(6 * MINUTE);
      for (const member of year.members.values()) member.isAway = true;
    },
    lasting: ['MEMBER_LAGS', 'MEMBER_SUSPENDED', 'BACKFILL_STALLED'],
    hasChain: true,
    sparesBackups: true,
    needsMachine: true,
  },
};

/** The hours after the last good slot at which the scheduler runs. They surround the loss limit and the longest delay. */
const FIRST_VISITS = [3, 6, 8, 9.1, 12, 24, 32.5];

/** Longer than the 30 days after which a Splice backup is too old to be restored. */
const LONG_PROBLEM_DAYS = 35;

/** `serve` and cron share most of their code, so they take turns: two consecutive seeds give each of them every problem. */
function selectProblems(kind: YearKind, seed: number): [string, Problem][] {
  const all = Object.entries(PROBLEMS);
  if (kind === 'a validator on AWS') return all.filter(([, { needsMachine }]) => !needsMachine);
  return all.filter((_, index) => (index + seed) % 2 === (kind === 'a validator under serve' ? 0 : 1));
}

/** Plays each problem in a new installation: one for five weeks, the others for two days. */
export async function runLastingProblems(
  kind: YearKind,
  ...[seed, counts, isVerbose]: [seed: number, counts: Record<string, number>, isVerbose: boolean]
): Promise<Failure[]> {
  const problems = selectProblems(kind, seed);
  const failures: Failure[] = [];
  for (const [index, [name, problem]] of problems.entries()) {
    const year = new Year([seed * 100 + index, counts, isVerbose], kind, createScheduler, problem);
    const removePorts = installYearPorts(year);
    year.log(`${kind}: ${name}`);
    try {
      // The toy chain has too few blocks for five weeks.
      const isLong = index === (seed + 2) % problems.length && !problem.hasChain;
      await playProblem(year, problem, isLong ? LONG_PROBLEM_DAYS : 2);
    } catch (error) {
      failures.push(toFailure(seed, year, error));
    } finally {
      removePorts();
    }
  }
  return failures;
}

async function playProblem(year: Year, problem: Problem, days: number): Promise<void> {
  const oracle = new GuaranteeOracle(year);
  if (problem.precedesFirstBackup) await problem.begin(year, oracle);
  await year.scheduler.start();
  await year.pass(5 * MINUTE);
  const slot = Math.ceil(year.trueTime / INTERVAL) * INTERVAL;
  skipTo(year, slot);
  await year.pass(6 * MINUTE);
  if (!problem.precedesFirstBackup) await problem.begin(year, oracle);

  const names = Object.keys(REPEATED_EVENTS) as RepeatedEvent[];
  // Maintenance would stop the backups that are to go on.
  const randomEvents = problem.sparesBackups ? names.slice(0, 2) : names.filter(() => year.random.chance(0.35));
  // Less than a day apart, so that renewed maintenance has no gap.
  const dailyVisits = Array.from({ length: days - 1 }, (_, day) => 48 + 23 * day);
  for (const hour of [...FIRST_VISITS, ...dailyVisits]) {
    skipTo(year, slot + hour * HOUR);
    for (const name of names) {
      if (name !== problem.repeats && !(randomEvents.includes(name) && year.random.chance(0.8))) continue;
      year.log(name);
      await REPEATED_EVENTS[name](year, oracle);
    }
    await year.pass(Math.max(6 * MINUTE, year.receiverRefusesUntil - year.trueTime));
    if (year.kind === 'a validator on AWS') await finishRunningDumps(year);
    await oracle.expectDueAlarms();
    oracle.assertNothingResolved(problem.lasting ?? []);
    // Beside such a problem, it is the skipped time that makes a backup overdue.
    if (!problem.losesData && !problem.sparesBackups) oracle.assertNoEarlyPage();
  }
  if (!problem.losesData) await expectAlarmsToEnd(year);
}

/** Skipped time would freeze an execution until its lease has expired and then resume it, which Step Functions does not do. */
async function finishRunningDumps(year: Year): Promise<void> {
  while (year.dumpMs > 0 && year.trueTime <= (year.dumpTimes.at(-1) ?? 0) + year.dumpMs + MINUTE)
    await year.pass(MINUTE);
}

const skipTo = (year: Year, time: number): void => year.machine.skip(Math.max(0, time - year.trueTime));

async function expectAlarmsToEnd(year: Year): Promise<void> {
  year.log('the problem ends');
  Object.assign(year, { databaseError: undefined, isAppEmpty: false, dumpMs: 0 });
  year.second.isReadOnly = false;
  Object.assign(year, { chainHaltedAt: undefined, archiverHungAt: undefined, blockCount: year.blockCount + 1 });
  for (const member of year.members.values()) member.isAway = false;
  year.idle.clear();
  await runCommand(year, (ctx) => endMaintenance(ctx, []));
  skipTo(year, Math.ceil(year.trueTime / INTERVAL) * INTERVAL);
  await restart(year);
  for (let waited = 0; year.alarms.size > 0; waited += 5 * MINUTE) {
    if (waited >= ALARM_TIME) year.fail(CATCHES_UP, `still open: ${[...year.alarms.keys()].join(', ')}`);
    await year.pass(5 * MINUTE);
  }
}
