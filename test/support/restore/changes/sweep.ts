import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import * as z from 'zod';
import { getErrorMessage } from '#core/errors.ts';
import { RecoveryRunJson } from '#features/restore/run/json.ts';
import { type CliOptions, runCli } from '../../cli/cli.ts';
import { waitForResult } from '../../cli/fixture.ts';

/** The `dist/ledgerhold.js` of another release, which then takes the backups and makes the recoveries. */
export const OTHER_PROGRAM = process.env['LEDGERHOLD_SWEPT_PROGRAM'];

/** The fields of a command's JSON that an operator acts on. */
export const Answer = RecoveryRunJson.pick({ steps: true, step: true, checks: true })
  .partial()
  .extend({ ok: z.boolean(), error: z.object({ message: z.string(), remedy: z.string().nullish() }).optional() });
export type Answer = z.infer<typeof Answer>;

/** A healthy node. Its judgements read the node, and never the recovery's record. */
export interface Site extends AsyncDisposable {
  backUp(): Promise<void>;
  /** Runs `restore run` with these arguments. */
  recover(args: readonly string[]): Promise<Answer>;
  /** Does a manual step as its directions say. */
  doByHand(step: string): unknown;
  /** Undefined if the node runs, and has the right data. */
  explainNotRecovered(): Promise<string | undefined>;
}

/** Something ordinary that happens between a backup and a recovery. */
export interface Change<S extends Site> {
  /** Prepares the site before the backup. */
  readonly before?: (site: S) => unknown;
  readonly make: (site: S) => unknown;
  /** A refusal that prints a whole `restore run` needs none. */
  readonly remedy?: Remedy<S>;
}

/** What a person does if the dry run refuses in words that match `cause`. */
interface Remedy<S extends Site> {
  readonly cause: RegExp;
  readonly follow?: (site: S) => unknown;
  /** For all later commands. */
  readonly options?: readonly string[];
}

/** By a sentence that completes "if". */
export type Changes<S extends Site> = Readonly<Record<string, Change<S>>>;

/** Runs a command with `--json`: in this process, unless another release is swept. */
export async function runCommand(args: readonly string[], options: CliOptions): Promise<Answer> {
  const { cwd, env = process.env } = options;
  const words = [...args, '--json'];
  const { stdout } =
    OTHER_PROGRAM === undefined
      ? await runCli(words, options)
      : await waitForResult(spawn(process.execPath, [OTHER_PROGRAM, ...words], { cwd, env }));
  return Answer.parse(JSON.parse(stdout));
}

export function assertSucceeded({ ok, error }: Answer): void {
  if (!ok) throw new Error(`the healthy site has failed: ${JSON.stringify(error)}`);
}

/** Lets a stand-in's time pass until the command has ended. */
export async function tickDuring(command: Promise<Answer>, tick: () => Promise<void>): Promise<Answer> {
  while ((await Promise.race([command, sleep(200)])) === undefined) await tick();
  return command;
}

/** Turns the failure of a story's oracle into the answer of `explainNotRecovered`. */
export const explainFailure = (oracle: Promise<unknown>): Promise<string | undefined> =>
  oracle.then(() => undefined, getErrorMessage);

const listOpenChecks = ({ checks = [] }: Answer) => checks.filter(({ state }) => state !== 'done');

function formatAnswer(answer: Answer): string {
  const { error, step } = answer;
  if (error !== undefined) return `${error.message}. ${error.remedy ?? ''}`;

  const open = step ? [step] : listOpenChecks(answer);
  return open.map(({ id, title, state, detail }) => `${id} (${title}) is ${state}: ${detail}`).join('; ');
}

/** The options of the first `restore run` that the advice prints. */
function findAdvisedOptions(advice: string): string[] | undefined {
  const [, options] = /`ledgerhold [^`]*?restore run ([^`]+)`/.exec(advice) ?? [];
  return options?.split(' ').map((word) => word.replaceAll("'", ''));
}

class PlayFailed extends Error {}

const MAX_REFUSALS = 3;

/** Repeats the dry run until it passes, and does only what its refusals say. */
async function passDryRun<S extends Site>(site: S, { remedy }: Change<S>) {
  const options: string[] = [];
  const refusals: string[] = [];
  let unusedRemedy = remedy;

  while (refusals.length <= MAX_REFUSALS) {
    const answer = await site.recover(['--dry-run', ...options]);
    if (answer.ok) return { options, steps: answer.steps ?? [] };

    const advice = formatAnswer(answer);
    const isRepeated = refusals.includes(advice);
    refusals.push(advice);
    if (isRepeated) break;

    const advised = findAdvisedOptions(advice);
    const open = listOpenChecks(answer);
    if (unusedRemedy?.cause.test(advice) === true) {
      await unusedRemedy.follow?.(site);
      options.push(...(unusedRemedy.options ?? []));
      unusedRemedy = undefined;
    } else if (advised !== undefined) options.push(...advised);
    else if (open.length > 0 && open.every(({ state }) => state === 'unknown'))
      options.push('--done', ...open.map(({ id }) => id));
    else break;
  }
  throw new PlayFailed(`the dry run refuses without a remedy that works: ${refusals.join(' → ')}`);
}

async function recoverAfterDryRun<S extends Site>(site: S, change: Change<S>): Promise<void> {
  const { options, steps } = await passDryRun(site, change);
  const manualSteps = new Set(steps.filter(({ by }) => by === 'person').map(({ id }) => id));
  const passed = `the dry run passes${options.length > 0 ? ` with ${options.join(' ')}` : ''}`;

  for (let done: string[] = []; ;) {
    const answer = await site.recover(['--fenced', '--stay', '0', ...options, ...done]);
    if (answer.ok) break;

    const id = answer.step?.id ?? '';
    if (!manualSteps.delete(id)) throw new PlayFailed(`${passed}, and the run stops: ${formatAnswer(answer)}`);
    await site.doByHand(id);
    done = ['--done', id];
  }

  const fault = await site.explainNotRecovered();
  if (fault !== undefined) throw new PlayFailed(`${passed}, and the run exits with 0, but ${fault}`);
}

/** A healthy site, a backup, one change, the dry run, and the recovery. Resolves to what went wrong. */
async function play<S extends Site>(create: () => Promise<S>, change: Change<S>): Promise<string | undefined> {
  await using site = await create();
  await change.before?.(site);
  await site.backUp();
  await change.make(site);

  try {
    await recoverAfterDryRun(site, change);
    return undefined;
  } catch (error) {
    if (error instanceof PlayFailed) return error.message;
    throw error;
  }
}

interface SweepOptions {
  /** The changes to play. Default: all. */
  readonly names?: readonly string[];
}

/** Defines a test for each change. They run in turn: once one concurrent test has ended, Jest refuses the others' imports. */
export function testChanges<S extends Site>(
  create: () => Promise<S>,
  changes: Changes<S>,
  { names = Object.keys(changes) }: SweepOptions = {},
): void {
  for (const name of names) {
    test(`the dry run tells the truth if ${name}`, async () => {
      const change = changes[name];
      if (change === undefined) throw new Error(`no change is called "${name}"`);
      expect(await play(create, change)).toBeUndefined();
    });
  }
}
