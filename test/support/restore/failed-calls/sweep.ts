import { describe, expect, test } from '@jest/globals';
import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import type { LoopOptions } from '#features/restore/loop/loop.ts';
import { drawSample } from '../../seeded-sample.ts';
import type { World } from '../disturbances.ts';

/**
 * Stands before an outside call, and throws `error` if that call is to fail. A lasting failure hits every later call to
 * the same `target`. Calls with the same `identity` count as one.
 */
export type FailIfDue = (target: string, error: Error, identity?: string) => void;

export interface SweptRecovery<W extends World> {
  readonly name: string;
  readonly create: () => W | Promise<W>;
  /** Puts `failIfDue` before the world's outside calls. */
  readonly intercept: (world: W, failIfDue: FailIfDue) => unknown;
  readonly hasStarted: (world: W) => boolean;
  /** By description: what makes the start unsafe. */
  readonly dangers: Readonly<Record<string, Danger<W>>>;
}

interface Danger<W> {
  /** Matches the id of the step after which it happens. Default: before the recovery. */
  readonly after?: RegExp;
  readonly happen: (world: W) => unknown;
}

interface Failure {
  /** The number of the call, from 0. */
  readonly at: number;
  readonly isLasting: boolean;
}

/** Fails the calls of one play. A person's own work never fails. */
class Calls {
  readonly made: string[] = [];
  isArmed = false;
  readonly #failure: Failure | undefined;
  readonly #identities = new Set<string>();
  #broken: string | undefined;

  constructor(failure?: Failure) {
    this.#failure = failure;
  }

  readonly failIfDue: FailIfDue = (target, error, identity) => {
    if (!this.isArmed) return;
    if (target === this.#broken) throw error;
    if (identity !== undefined && this.#identities.has(identity)) return;

    if (identity !== undefined) this.#identities.add(identity);
    if (this.made.push(identity ?? target) - 1 !== this.#failure?.at) return;
    if (this.#failure.isLasting) this.#broken = target;
    throw error;
  };

  repair(): void {
    this.#broken = undefined;
  }
}

interface Play {
  readonly calls: readonly string[];
  /** The steps at which the run has stopped. */
  readonly asked: readonly string[];
  readonly fault: string | undefined;
}

/** Runs one command. Resolves to undefined for exit 0, and otherwise to the step at which it waits, or to its error. */
async function runCommand(world: World, calls: Calls, options: Partial<LoopOptions>) {
  calls.isArmed = true;
  try {
    return await world.commands.run({ timeoutSeconds: 0, staySeconds: 0, ...options });
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return error;
  } finally {
    calls.isArmed = false;
  }
}

/** Enough for a recovery in which each step is a person's, and each condition needs a confirmation. */
const MAX_COMMANDS = 40;

/**
 * An operator who repeats the command, and confirms what no check can tell. They repair a lasting failure only if the
 * run ends with an error or says twice that a step is not done, because a restore needs its vault and its server.
 */
async function playHealthy<W extends World>(recovery: SweptRecovery<W>, failure?: Failure): Promise<Play> {
  await using world = toDisposable(await recovery.create());
  const calls = new Calls(failure);
  await recovery.intercept(world, calls.failIfDue);
  const asked: string[] = [];
  const told: string[] = [];
  const end = (fault?: string): Play => ({ calls: calls.made, asked, fault });

  for (let done: string[] = []; told.length < MAX_COMMANDS;) {
    const result = await runCommand(world, calls, { done });
    const [harm] = await world.listHarms();
    if (harm !== undefined) return end(harm);
    if (result === undefined) return end((await world.explainNotRecovered())?.replace(/^/, 'exit 0, but '));

    if (result instanceof Error) {
      told.push(getErrorMessage(result));
      calls.repair();
      continue;
    }

    const { step, state, detail } = result;
    if (state === 'not-done' && asked.at(-1) === step.id) calls.repair();
    asked.push(step.id);
    told.push(`${step.id} (${detail ?? state})`);
    await world.doByHand(step.id);
    done = state === 'unknown' ? [step.id] : [];
  }
  return end(`it never ends: ${told.slice(-3).join(' → ')}`);
}

/** A refusal must also stand when the command is repeated. The last repeat makes the same calls as the one before. */
const REFUSALS = 3;

/** An operator who does and confirms the `usual` steps of this recovery, knows of no danger, and repeats the command. */
async function playRefused<W extends World>(
  recovery: SweptRecovery<W>,
  danger: Danger<W>,
  usual: readonly string[],
  failure?: Failure,
): Promise<Play> {
  await using world = toDisposable(await recovery.create());
  const calls = new Calls(failure);
  await recovery.intercept(world, calls.failIfDue);
  let hasHappened = false;
  const happen = async () => {
    hasHappened = true;
    calls.isArmed = false;
    await danger.happen(world);
    calls.isArmed = true;
  };
  const onStep: LoopOptions['onStep'] = ({ type, step }) =>
    type === 'ended' && !hasHappened && danger.after?.test(step.id) === true ? happen() : undefined;
  if (danger.after === undefined) await happen();

  const done: string[] = [];
  const asked: string[] = [];
  let distinctCalls: readonly string[] = [];
  for (let refusals = 0; refusals < REFUSALS;) {
    distinctCalls = [...calls.made];
    const result = await runCommand(world, calls, { done: [...done], onStep });
    if (result === undefined || recovery.hasStarted(world))
      return { calls: calls.made, asked, fault: 'the node was started' };

    const id = result instanceof Error ? '' : result.step.id;
    if (result instanceof Error || result.unread !== undefined || !usual.includes(id) || asked.includes(id)) {
      refusals += 1;
      continue;
    }
    asked.push(id);
    await world.doByHand(id);
    done.push(id);
  }
  const fault = failure === undefined && !hasHappened ? 'the run did not get to the danger' : undefined;
  return { calls: distinctCalls, asked, fault };
}

const toDisposable = <W extends World>(world: W): W & AsyncDisposable =>
  Object.assign(world, { [Symbol.asyncDispose]: world[Symbol.asyncDispose] ?? (async () => {}) });

type Choose = (all: Failure[]) => Failure[] | Promise<Failure[]>;

/** Plays once without a failure, and then with each call failing once and for good. Resolves to what went wrong. */
async function sweep(play: (failure?: Failure) => Promise<Play>, choose: Choose): Promise<string[]> {
  const { calls, fault } = await play();
  if (fault !== undefined) return [`without a failure: ${fault}`];
  if (calls.length === 0) return ['it makes no outside call'];

  const all = calls.flatMap((_, at) => [false, true].map((isLasting) => ({ at, isLasting })));

  const faults: string[] = [];
  for (const failure of await choose(all)) {
    const found = (await play(failure)).fault;
    const call = `call ${failure.at} (${calls[failure.at]}) fails ${failure.isLasting ? 'for good' : 'once'}`;
    if (found !== undefined) faults.push(`${call}: ${found}`);
  }
  return faults;
}

/** A whole sweep can cost a minute of processor time, which a busy machine stretches to the time limit of a test. */
const PARTS = 4;

function listParts(sampleSize: number | undefined): [name: string, choose: Choose][] {
  if (sampleSize !== undefined) return [['a sample', (all) => drawSample(all, sampleSize)]];

  return Array.from({ length: PARTS }, (_, part) => [
    `part ${part + 1} of ${PARTS}`,
    (all) => all.filter(({ at }) => at % PARTS === part),
  ]);
}

/** Defines the tests of some recoveries. `sampleSize`: how many failures each test plays. Default: all. */
export function testFailedCalls<W extends World>(recoveries: readonly SweptRecovery<W>[], sampleSize?: number): void {
  const testParts = test.each(listParts(sampleSize));

  describe.each(recoveries)('if an outside call fails, the recovery of $name', (recovery) => {
    testParts('ends recovered after a repeat or a confirmation (%s)', async (_, choose) => {
      expect(await sweep((failure) => playHealthy(recovery, failure), choose)).toEqual([]);
    });

    for (const [description, danger] of Object.entries(recovery.dangers)) {
      testParts(`never starts the node if ${description} (%s)`, async (_, choose) => {
        const { asked } = await playHealthy(recovery);
        expect(await sweep((failure) => playRefused(recovery, danger, asked, failure), choose)).toEqual([]);
      });
    }
  });
}

/** Calls `before` ahead of each call of a method. */
export function interceptMethod<T extends object, Name extends keyof T>(
  owner: T,
  name: Name,
  before: (...args: T[Name] extends (...args: infer Args) => unknown ? Args : never) => void,
): void {
  const original = owner[name] as (...args: unknown[]) => unknown;
  const intercepted = (...args: Parameters<typeof before>) => {
    before(...args);
    return original.apply(owner, args);
  };
  Object.assign(owner, { [name]: intercepted });
}

/** The methods of each vault before it was intercepted, because the plays of some ledgers share one. */
const ownMethods = new WeakMap<Vault, Pick<Vault, 'get' | 'stat' | 'putOnce' | 'list'>>();

/** A run reads and appends its own log at every step, so the numbers in a key do not make another call. */
export function interceptVault(vault: Vault, failIfDue: FailIfDue): void {
  const error = new VaultUnavailable('the vault answers with 503', 'Run this again.');
  const fail = (method: string, key: string) => failIfDue('vault', error, `${method} ${key.replace(/\d+/g, 'N')}`);
  const { get, stat, putOnce, list } = ownMethods.get(vault) ?? vault;
  ownMethods.set(vault, { get, stat, putOnce, list });
  const failing: Partial<Vault> = {
    get: async (key, ...rest) => {
      fail('get', key);
      return get.call(vault, key, ...rest);
    },
    stat: async (key, ...rest) => {
      fail('stat', key);
      return stat.call(vault, key, ...rest);
    },
    putOnce: async (key, ...rest) => {
      fail('put', key);
      return putOnce.call(vault, key, ...rest);
    },
    async *list(prefix, ...rest) {
      fail('list', prefix);
      yield* list.call(vault, prefix, ...rest);
    },
  };
  Object.assign(vault, failing);
}
