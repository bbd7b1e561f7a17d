import type { Assessment } from '#core/checks/findings.ts';
import { LedgerholdError } from '#core/errors.ts';
import { serveOnce } from '#features/serve/serve.ts';
import { readStatus } from './commands.ts';
import { INTERVAL } from './config.ts';
import { addMember, chooseKillPoint, EVENTS } from './events.ts';
import { followRemedies, runCheckedCommand } from './operator.ts';
import { assertBackupsAreOnTime, assertCopiesAreComplete, assertStatusIsTrue, HEALS, RESTORES } from './oracles.ts';
import { CHAIN, DAY, OracleViolation, Simulation } from './simulation.ts';

export interface Failure {
  readonly seed: number;
  readonly oracle: string;
  readonly logLines: readonly string[];
}

/** Runs one scenario: backups with faults between them, then recovery. Resolves to the first violated invariant. */
export async function runScenario(
  seed: number,
  counts: Record<string, number>,
  isVerbose: boolean,
): Promise<Failure | undefined> {
  const sim = new Simulation(seed, counts, isVerbose);
  const { random } = sim;
  sim.logLines.push(JSON.stringify(sim.setup));
  try {
    if (sim.setup.nodes.includes(CHAIN) && random.chance(0.7)) await addMember(sim);
    await serve(sim);
    // One scenario in twenty is long, to reach bugs that need several faults.
    for (let rounds = 1 + random.below(random.chance(0.05) ? 12 : 3); rounds > 0; rounds--) {
      sim.advanceTime(INTERVAL);
      const problems = await serve(sim, random.chance(0.2) ? chooseKillPoint(sim) : undefined);
      if (random.chance(0.3)) await followRemedies(sim, problems ?? []);
      for (let events = 1 + random.below(2); events > 0; events--) await causeEvent(sim);
      await checkStatus(sim);
    }
    await heal(sim);
    sim.count('days', Math.round((sim.trueTime - sim.startedAt) / DAY));
    return undefined;
  } catch (error) {
    return toFailure(seed, sim, error);
  }
}

export function toFailure(seed: number, { logLines }: Simulation, error: unknown): Failure {
  const isBroken = error instanceof OracleViolation;
  const end = isBroken ? error.message : String((error as Error).stack ?? error);
  return { seed, oracle: isBroken ? error.oracle : 'no crash', logLines: [...logLines, end] };
}

/** A catch-up is possible only while a copy is ahead, which is seldom. So it is drawn more often than the others. */
const DRAWN_EVENTS = Object.entries(EVENTS).flatMap((event) =>
  Array.from({ length: event[0] === 'a catch-up is killed' ? 12 : 1 }, () => event),
);

async function causeEvent(sim: Simulation): Promise<void> {
  for (;;) {
    const [name, cause] = sim.random.one(DRAWN_EVENTS);
    if ((await cause(sim)) !== false) return sim.count(`event: ${name}`);
  }
}

async function checkStatus(sim: Simulation): Promise<void> {
  const assessment = await readStatus(sim);
  sim.log(`status: ${describeStatus(assessment)}`);
  await assertStatusIsTrue(sim, assessment);
}

const describeStatus = ({ needsAttention, findings, recovery }: Assessment): string =>
  [
    needsAttention ? 'attention' : 'green',
    ...new Set(findings.flatMap(({ alarm }) => alarm ?? [])),
    ...recovery.map(({ node, backup = `no ${node}`, lossSeconds = '?' }) => `${backup} loses ${lossSeconds} s`),
  ].join(', ');

interface Problem {
  readonly message: string;
  readonly remedy?: string | undefined;
}

/** Runs `serve --once`. Resolves to the problems that it reports, or to undefined if it failed or was killed. */
async function serve(sim: Simulation, killAfterChanges?: number): Promise<Problem[] | undefined> {
  sim.hasPinged = false;
  const { clockTime, trueTime } = sim;
  const result = await runCheckedCommand(sim, 'serve', serveOnce, killAfterChanges);
  sim.schedulerSeenAt = sim.latestClockTime;
  const deleted = sim.deleted.filter(({ store }) => store === sim.vault);
  sim.images.push({ entries: sim.vault.takeImage(), deleted, trueTime: sim.trueTime });
  if (result === undefined) return undefined;
  sim.servedAt = clockTime;
  for (const capture of sim.captures.values()) if (capture.trueTime >= trueTime) sim.testable.add(capture);
  const { assessment, errors } = result;
  for (const error of errors) if (!(error instanceof LedgerholdError)) throw error;
  const failures = errors as readonly LedgerholdError[];
  sim.logLines.push(`    ${[describeStatus(assessment), ...new Set(failures.map(({ name }) => name))].join(', ')}`);
  if (sim.hasPinged && assessment.findings.some(({ level }) => level === 'page'))
    sim.fail(RESTORES, 'the switch is pinged while an alarm pages');
  assertBackupsAreOnTime(sim);
  await assertStatusIsTrue(sim, assessment);
  return [...assessment.findings.filter(({ alarm }) => alarm !== undefined), ...failures];
}

/** In each round `serve` runs once, and the operator follows its remedies. */
const MAX_HEALING_ROUNDS = 5;

/** Ends the faults, and expects the status to become green. The clock may stay wrong. */
async function heal(sim: Simulation): Promise<void> {
  sim.frozen.clear();
  sim.idle.clear();
  for (const member of sim.members.values()) member.isAway = false;
  sim.log('the faults end');
  let problems: Problem[] | undefined;
  for (let round = 0; round < MAX_HEALING_ROUNDS; round++) {
    sim.advanceTime(INTERVAL);
    problems = await serve(sim);
    if (sim.hasPinged && problems?.length === 0) return assertCopiesAreComplete(sim);
    if (!problems?.some(({ remedy }) => remedy)) sim.fail(HEALS, 'it is not green, and names nothing to do');
    await followRemedies(sim, problems ?? []);
  }
  sim.fail(
    HEALS,
    `the remedies do not help: ${problems?.map(({ message, remedy }) => `${message}. ${remedy}`).join(' | ')}`,
  );
}
