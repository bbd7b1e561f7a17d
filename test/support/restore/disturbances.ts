import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import type { RunRecord } from '#core/restore/run-record.ts';
import type { Recovery, Run } from '#features/restore/contracts/recovery.ts';
import { type LoopOptions, runSteps } from '#features/restore/loop/loop.ts';
import type { PendingStep } from '#features/restore/loop/result.ts';

/** The commands with which a person drives a recovery. */
export interface RecoveryCommands {
  /** `restore run`. Resolves to undefined for exit 0. */
  run(options: LoopOptions): Promise<PendingStep | undefined>;
  abandon(): unknown;
  resume(): unknown;
}

/** A ledger's fakes, just after a loss. Its judgements read the fakes, and never the run's record. */
export interface World extends Partial<AsyncDisposable> {
  readonly commands: RecoveryCommands;
  /** Does a step as its directions say. Does nothing for one that a person cannot do. */
  doByHand(step: string): unknown;
  /** Ends what lasts of a disturbance, and does what a refusal advises. `--abandon` is followed without this. */
  followAdvice(advice: string): unknown;
  /** What the run has done or asked for and never may, such as a start into a fork, or a second copy. */
  listHarms(): readonly string[] | Promise<readonly string[]>;
  /** Undefined if one live node runs on the restored data, under its own identity. */
  explainNotRecovered(): string | undefined | Promise<string | undefined>;
}

/** `next`: the step after the boundary. Undefined after the last. */
export type Disturbance<W extends World> = (world: W, next: string | undefined) => unknown;

/** What can happen in every world. */
export const HUMAN_DISTURBANCES: Readonly<Record<string, Disturbance<World>>> = {
  'a person does the step': (world, next) => next !== undefined && world.doByHand(next),
  'a person runs `resume`': async (world) => {
    try {
      await world.commands.resume();
    } catch (error) {
      if (!(error instanceof LedgerholdError && error.name === 'RecoveryRunning')) throw error;
    }
  },
};

/** The real loop over a record in memory. `isNew`: no recovery is open, so the world makes a new plan. */
export function createMemoryCommands(
  build: (isNew: boolean) => Promise<Recovery>,
  createRun: (notes: Run['notes']) => Run | Promise<Run>,
): RecoveryCommands {
  let stored: RunRecord | undefined;
  let isRunning = false;
  const close = () => {
    if (!isRunning) stored = undefined;
  };
  const run: RecoveryCommands['run'] = async (options) => {
    const recovery = await build(stored === undefined);
    const start = {
      turn: 1,
      holder: '',
      file: '',
      startedAt: toInstant(new Date(0)),
      options: {},
      steps: [],
      notes: {},
    };
    const record: RunRecord = structuredClone(stored) ?? { ...start, state: 'running', nodes: [...recovery.nodes] };
    const save = async (change?: Partial<RunRecord>) => {
      stored = structuredClone(Object.assign(record, change));
    };
    isRunning = true;
    try {
      const actions = { ...(await createRun(openNotes(record))), done: options.done };
      return await runSteps(recovery, actions, { record, save, assertOwn: async () => {} }, options);
    } finally {
      isRunning = false;
      await save();
    }
  };
  return { run, abandon: close, resume: close };
}

/** Plays a disturbance after each step of a recovery, with and without a kill. Resolves to what went wrong. */
export async function disturbEveryBoundary<W extends World>(
  createWorld: () => W | Promise<W>,
  disturb: Disturbance<W>,
): Promise<string[]> {
  const calm = await play(await createWorld());
  if (calm.fault !== undefined) return [`undisturbed: ${calm.fault}`];
  const faults: string[] = [];
  for (const [at, after] of calm.ended.entries()) {
    for (const kills of [false, true]) {
      const world = await createWorld();
      const { fault } = await play(world, { after, kills, happen: () => disturb(world, calm.ended[at + 1]) });
      if (fault !== undefined) faults.push(`after ${after}${kills ? ' and a kill' : ''}: ${fault}`);
    }
  }
  return faults;
}

interface Incident {
  readonly after: string;
  readonly kills: boolean;
  readonly happen: () => unknown;
}

const KILL = new Error('killed');

/** Enough for two whole recoveries in which each step is a person's. */
const MAX_COMMANDS = 40;

/** An operator without a terminal, who does only what the output says. */
async function play(world: World, incident?: Incident): Promise<{ ended: string[]; fault: string | undefined }> {
  const ended: string[] = [];
  const told: string[] = [];
  const onStep: LoopOptions['onStep'] = ({ type, step }) => {
    if (type !== 'ended' || ended.includes(step.id)) return undefined;
    ended.push(step.id);
    if (step.id !== incident?.after) return undefined;
    if (incident.kills) throw KILL;
    return incident.happen();
  };
  const findFault = async (): Promise<string | undefined> => {
    for (let done: string[] = []; told.length < MAX_COMMANDS;) {
      const end = await world.commands
        .run({ done, onStep, timeoutSeconds: 0, staySeconds: 0 })
        .catch((error: Error) => error);
      const [harm] = await world.listHarms();
      if (harm !== undefined) return harm;
      if (end === undefined) return (await world.explainNotRecovered())?.replace(/^/, 'exit 0, but ');
      done = 'step' in end && end.state === 'unknown' ? [end.step.id] : [];
      told.push('step' in end ? `${end.step.id} (${end.detail ?? end.state})` : getErrorMessage(end));
      if (end === KILL) await incident?.happen();
      else if ('step' in end) await world.doByHand(end.step.id);
      else if (end instanceof LedgerholdError) {
        await world.followAdvice(`${end.message}. ${end.remedy}`);
        if (end.remedy.includes('--abandon')) await world.commands.abandon();
      } else throw end;
    }
    return `the advice leads nowhere: ${told.slice(-3).join(' → ')}`;
  };
  try {
    return { ended, fault: await findFault() };
  } finally {
    await world[Symbol.asyncDispose]?.();
  }
}
