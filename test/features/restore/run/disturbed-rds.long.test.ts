import { describe, expect, test } from '@jest/globals';
import type { WorkflowReport } from '#core/restore/workflow.ts';
import { RdsParticipant } from '#test/support/restore/disturbed-rds.ts';
import { IS_LONG_RUN, listSeeds } from '#test/support/seeds.ts';

/*
 * A person recovers a node in RDS, and does only what the output says. After each step the node restarts, the probe
 * fails, or the person gives a wrong input. The oracle reads the databases, and never the recovery's record.
 */

const DISTURBANCES = ['restart', 'probe', 'input'] as const;
const RESTARTS = ['writes a user and ends', 'stays', 'processes an event and ends'] as const;
const MAX_COMMANDS = 60;

/** What a command has told the person. */
interface Told {
  readonly isRecovered: boolean;
  readonly text: string;
  /** The step at which it waits. */
  readonly step: string | undefined;
  readonly claimsResumption: boolean;
}

interface Runner {
  /** Starts the recovery, or continues it as the last output has said. `done`: what the person adds by hand. */
  follow(done?: readonly string[]): Promise<Told>;
  /** Gives a wrong input, and keeps whatever that offers as the next one. */
  mistype(n: number): Promise<Told>;
  /** Ends the command at the present step, as a closed terminal or a stopped execution does. */
  interrupt(): void;
  abandon(): Promise<unknown>;
}

function createWorkflowRunner({ stack }: RdsParticipant, at?: string): Runner {
  const asked = { node: 'bank', ...(at && { at }) };
  let next: object = asked;
  const execute = async (input: object): Promise<Told> => {
    const report: Partial<WorkflowReport> = (await stack.execute(input)) ?? {};
    const { status, message = '', instructions = [], next: offered } = report;
    next = offered ?? asked;
    // An open recovery takes only its node.
    if (offered === undefined && message.includes('is unfinished')) next = { node: 'bank' };
    return {
      isRecovered: status === 'RECOVERED',
      text: [message, ...instructions].join('\n'),
      step: /waits at the step ([\w-]+)/.exec(message)?.[1],
      claimsResumption: message.includes('Processing resumed'),
    };
  };
  const mistakes = [
    () => ({ ...asked, newName: true }),
    () => ({ ...asked, node: 'bnak' }),
    () => ({ ...next, fenced: 'yes' }),
    () => ({ ...asked, fenced: true }),
  ];
  return {
    follow: (done) => execute({ ...next, ...(done && { done }) }),
    mistype: (n) => execute(mistakes[n % mistakes.length]?.() ?? {}),
    interrupt: () => {
      throw new Error('the execution was stopped');
    },
    abandon: () => execute({ node: 'bank', abandon: true }),
  };
}

function createCliRunner({ stack }: RdsParticipant, at?: string): Runner {
  const asked = at === undefined ? [] : ['--at', at];
  let offered: string[] = [];
  const run = async (...args: string[]): Promise<Told> => {
    const result = await stack.json('restore', 'run', '--fenced', ...args);
    const { code, step, after, lost, error, recoveryMilliseconds } = result as Record<string, unknown>;
    const { id, state, probeFailure } = (step ?? {}) as { id?: string; state?: string; probeFailure?: object };
    offered = id !== undefined && state === 'unknown' && probeFailure === undefined ? ['--done', id] : [];
    return {
      isRecovered: code === 'RECOVERED',
      text: JSON.stringify([step, after, lost, error]),
      step: id,
      claimsResumption: typeof recoveryMilliseconds === 'number',
    };
  };
  const mistakes = [
    ['--node', 'bnak'],
    ['--at', 'yesterdy'],
    ['--skip', 'stop-bank'],
    ['--set', '99'],
  ];
  return {
    follow: (done) => run(...asked, ...(done ? ['--done', ...done] : offered)),
    mistype: (n) => run(...(mistakes[n % mistakes.length] ?? [])),
    interrupt: () => {
      throw new Error('the terminal was closed');
    },
    abandon: () => stack.json('restore', 'run', '--abandon'),
  };
}

const RUNNERS = { 'the workflow': createWorkflowRunner, 'the CLI': createCliRunner };

const countChanges = ({ stack }: RdsParticipant): number =>
  stack.rds.log.filter(({ action }) => /^(Restore|Modify)/.test(action)).length;

/** Resolves to all that the person was told, the result last. `disturb` gets each step once, with its number. */
async function recover(world: RdsParticipant, runner: Runner, seed: number): Promise<Told[]> {
  const disturbed: string[] = [];
  let mistake: number | undefined = seed;
  world.onWait = () => (world.isProbeFailing = false);
  world.onStepEnd = (step) => {
    if (disturbed.includes(step)) return;
    const n = disturbed.push(step) + seed;
    const disturbance = DISTURBANCES[n % 3];
    if (disturbance === 'probe') world.isProbeFailing = true;
    if (disturbance === 'input') mistake = n;
    if (disturbance === 'input') runner.interrupt();
    if (disturbance !== 'restart') return;
    const restart = RESTARTS[Math.floor(n / 3 + seed) % 3];
    world.stop();
    world.start(restart !== 'writes a user and ends');
    if (restart !== 'stays') world.stop();
  };
  const told: Told[] = [];
  while (told.length < MAX_COMMANDS) {
    if (mistake !== undefined) {
      const changes = countChanges(world);
      told.push(await runner.mistype(mistake));
      expect([told.at(-1)?.isRecovered, countChanges(world)]).toEqual([false, changes]);
      mistake = undefined;
    }
    const last = await runner.follow();
    told.push(last);
    if (last.isRecovered) return told;
    world.stack.pass(400);
    if (/probe|could be read earlier/.test(last.text)) world.isProbeFailing = false;
    if (/^(stop|down)-/.test(last.step ?? '') || /Turn off what starts|Stop that program/.test(last.text)) world.stop();
    if (/^(start|moving|up)-/.test(last.step ?? '')) world.start();
    if (last.text.includes('To keep those commits')) {
      world.stop();
      await runner.abandon();
    }
  }
  throw new Error(
    `the advice leads nowhere:\n${told
      .slice(-4)
      .map(({ text }) => text)
      .join('\n--\n')}`,
  );
}

/** What the result claims or hides, against the databases. `until`: the time that the person has asked for. */
function listFaults(world: RdsParticipant, result: Told | undefined, until?: number): string[] {
  const { old, live = [] } = world;
  const { text = '', claimsResumption = false } = result ?? {};
  const missing = old.filter((commit) => commit.at <= (until ?? Infinity) && !live.includes(commit));
  const advisesDeletion = /\bDelete\b/.test(text);
  const faults = {
    'the node is on its old database': live === old,
    'commits are lost, and the result does not say so': missing.length > 0 && !text.includes('has commits after'),
    'it advises deleting the only copy of commits': missing.length > 0 && advisesDeletion,
    'it has commits after the time that was asked for': live.some(
      (commit) => old.includes(commit) && commit.at > (until ?? Infinity),
    ),
    'nothing has seen that processing resumed': claimsResumption && !world.wasSeenProcessing,
    'it advises a deletion, and nothing has seen the node': advisesDeletion && !world.wasSeenProcessing,
  };
  return Object.entries(faults).flatMap(([fault, isFound]) => (isFound ? fault : []));
}

describe.each(Object.entries(RUNNERS))('a disturbed recovery in RDS through %s', (_, createRunner) => {
  // Three seeds in a row give each step each disturbance. The CLI has the same loop, and one seed by default.
  const seeds = listSeeds(IS_LONG_RUN || createRunner === createWorkflowRunner ? 3 : 1);

  test.each(seeds)('loses no commit silently, and claims only what it saw (seed %d)', async (seed) => {
    await using world = await RdsParticipant.create();
    const told = await recover(world, createRunner(world), seed);
    expect(listFaults(world, told.at(-1))).toEqual([]);
    expect(told.at(-1)?.claimsResumption).toBe(true);
  });

  test.each(listSeeds(1))('keeps the time that was asked for (seed %d)', async (seed) => {
    await using world = await RdsParticipant.create();
    const at = new Date(world.stack.now().getTime() + 1000).toISOString().replace(/\.\d+/, '');
    world.start();
    world.stack.pass(1200);
    const told = await recover(world, createRunner(world, at), 4 * seed);
    expect(listFaults(world, told.at(-1), Date.parse(at))).toEqual([]);
    expect(world.stack.listCalls('RestoreDBInstanceToPointInTime')).toHaveLength(1);
  });

  test('gets past a failing probe only by a person’s own confirmations, and then says so', async () => {
    await using world = await RdsParticipant.create();
    const runner = createRunner(world);
    world.stop();
    world.isProbeFailing = true;
    let last = await runner.follow();
    for (let left = 3; left > 0; left -= 1) last = await runner.follow();
    expect([last.step, countChanges(world)]).toEqual(['probe-bank', 0]);

    const confirmed: string[] = [];
    while (!last.isRecovered && confirmed.length < MAX_COMMANDS) {
      if (last.step !== undefined) confirmed.push(last.step);
      world.stack.pass(400);
      last = await runner.follow(confirmed);
    }
    expect(listFaults(world, last)).toEqual([]);
    expect(last).toMatchObject({ isRecovered: true, text: expect.stringContaining('Keep the old databases') });
    const { readActiveHolds } = await import('#vault/sets/holds.ts');
    const { stack } = world;
    const listHeld = async () => [...(await readActiveHolds(stack.vault, 'bank', stack.now())).keys()];
    expect(await listHeld()).toEqual([1]);
    await stack.backUp('bank', { notes: { 'probe.failure': 'it timed out' } });
    expect(await listHeld()).toEqual([1]);
    await stack.backUp('bank', { notes: { identity: 'PAR::bank' } });
    expect(await listHeld()).toEqual([]);
  });
});
