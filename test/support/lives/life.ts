import { LedgerholdError } from '../../../src/core/errors.ts';
import type { Assessment } from '../../../src/core/findings.ts';
import { serveOnce } from '../../../src/features/serve/serve.ts';
import { readStatus } from './commands.ts';
import { INTERVAL } from './config.ts';
import { addMember, chooseKillPoint, EVENTS } from './events.ts';
import { HEALS, judgeAnswer, judgeCopiesComplete, judgeSchedule, RESTORES } from './oracles.ts';
import { followRemedies, runWatched } from './person.ts';
import { CHAIN, DAY, OracleBroken, World } from './world.ts';

export interface Failure {
  readonly seed: number;
  readonly oracle: string;
  readonly story: readonly string[];
}

/** Runs one scenario: backups with faults between them, then recovery. Resolves to the first violated invariant. */
export async function live(
  seed: number,
  counts: Record<string, number>,
  isVerbose: boolean,
): Promise<Failure | undefined> {
  const world = new World(seed, counts, isVerbose);
  const { random } = world;
  world.story.push(JSON.stringify(world.setup));
  try {
    if (world.setup.nodes.includes(CHAIN) && random.chance(0.7)) await addMember(world);
    await serve(world);
    // One scenario in twenty is long, to reach bugs that need several faults.
    for (let rounds = 1 + random.below(random.chance(0.05) ? 12 : 3); rounds > 0; rounds--) {
      world.pass(INTERVAL);
      const problems = await serve(world, random.chance(0.2) ? chooseKillPoint(world) : undefined);
      if (random.chance(0.3)) await followRemedies(world, problems ?? []);
      for (let events = 1 + random.below(2); events > 0; events--) await causeEvent(world);
      await judgeStatus(world);
    }
    await heal(world);
    world.count('days', Math.round((world.trueTime - world.bornAt) / DAY));
    return undefined;
  } catch (error) {
    const isBroken = error instanceof OracleBroken;
    const end = isBroken ? error.message : String((error as Error).stack ?? error);
    return { seed, oracle: isBroken ? error.oracle : 'no crash', story: [...world.story, end] };
  }
}

async function causeEvent(world: World): Promise<void> {
  for (;;) {
    const [name, cause] = world.random.one(Object.entries(EVENTS));
    if ((await cause(world)) !== false) return world.count(`event: ${name}`);
  }
}

async function judgeStatus(world: World): Promise<void> {
  const assessment = await readStatus(world);
  world.tell(`status: ${describeAnswer(assessment)}`);
  await judgeAnswer(world, assessment);
}

const describeAnswer = ({ needsAttention, findings, recovery }: Assessment): string =>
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
async function serve(world: World, killAfterChanges?: number): Promise<Problem[] | undefined> {
  world.hasPinged = false;
  const { clockTime, trueTime } = world;
  const result = await runWatched(world, 'serve', serveOnce, killAfterChanges);
  world.schedulerSeenAt = world.latestClockTime;
  const deleted = world.deleted.filter(({ store }) => store === world.vault);
  world.images.push({ entries: world.vault.takeImage(), deleted });
  if (result === undefined) return undefined;
  world.servedAt = clockTime;
  for (const capture of world.captures.values()) if (capture.trueTime >= trueTime) world.testable.add(capture);
  const { assessment, errors } = result;
  for (const error of errors) if (!(error instanceof LedgerholdError)) throw error;
  const failures = errors as readonly LedgerholdError[];
  world.story.push(`    ${[describeAnswer(assessment), ...new Set(failures.map(({ name }) => name))].join(', ')}`);
  if (world.hasPinged && assessment.needsAttention) world.fail(RESTORES, 'the switch is pinged without green');
  judgeSchedule(world);
  await judgeAnswer(world, assessment);
  return [...assessment.findings.filter(({ alarm }) => alarm !== undefined), ...failures];
}

/** In each round `serve` runs once, and the operator follows its remedies. */
const MAX_HEALING_ROUNDS = 5;

/** Ends the faults, and expects the status to become green. The clock may stay wrong. */
async function heal(world: World): Promise<void> {
  world.frozen.clear();
  world.still.clear();
  for (const member of world.members.values()) member.isAway = false;
  world.tell('the faults end');
  let problems: Problem[] | undefined;
  for (let round = 0; round < MAX_HEALING_ROUNDS; round++) {
    world.pass(INTERVAL);
    problems = await serve(world);
    if (world.hasPinged && problems?.length === 0) return judgeCopiesComplete(world);
    if (!problems?.some(({ remedy }) => remedy)) world.fail(HEALS, 'it is not green, and names nothing to do');
    await followRemedies(world, problems ?? []);
  }
  world.fail(
    HEALS,
    `the remedies do not help: ${problems?.map(({ message, remedy }) => `${message}. ${remedy}`).join(' | ')}`,
  );
}
