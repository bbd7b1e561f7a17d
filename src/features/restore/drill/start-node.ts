import { defineError, LedgerholdError } from '#core/errors.ts';
import { ORDERING_STEP } from '#core/sets/drill-step-labels.ts';
import { toPrintableLine } from '#core/text/printable.ts';
import { settlesWithin } from '#io/async/time-limit.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import type { DatabaseLogin } from '#io/postgres/servers/isolated.ts';
import { type ProgramGroup, startProgramGroup } from '#io/process/program-group.ts';
import { splitShellWords } from '#io/process/shell-words.ts';
import { pause } from '#local/timers.ts';
import type { OrderingWatch } from '../contracts/ordering.ts';
import type { RunStep, StepOptions } from '../shared/drill-steps.ts';

/** How a drill starts the node's software on the restored databases. */
export interface StartOptions {
  /** Program and arguments. No shell reads them. */
  readonly command: string;
  /** Answers with 2xx when the node is healthy. If absent, the command's exit code 0 means healthy. */
  readonly healthy?: string;
  /** How long the node must stay healthy. */
  readonly staySeconds: number;
  readonly cwd: string;
  readonly environment: NodeJS.ProcessEnv;
  /** Reads the body of a 2xx answer. */
  readonly findHealthProblem?: (body: string, url: string) => string | undefined;
  /** Called when the reason changes why the node is not healthy yet. */
  readonly onWaiting?: (problem: string) => void;
  /** Called before the node starts. Resolves to undefined if it need not order anything. */
  readonly watchOrdering?: () => Promise<OrderingWatch | undefined>;
}

/** The software never became healthy, which can have many reasons. */
export const NodeNotStarted = defineError('NodeNotStarted', 'unknown', (why: string, output: string) => [
  `the node did not become healthy: ${why}${formatLastLine(output)}`,
  'Run the command by hand with the variables that docs/one-machine/test.md lists. The backup may still be good.',
]);

/** The node was healthy, and then failed. That happens if its databases are inconsistent with each other. */
export const NodeFellIll = defineError('NodeFellIll', 'violation', (why: string, output: string) => [
  `the node was healthy, and then ${why}${formatLastLine(output)}`,
  'Read its log. A node that is ahead of what it reads from fails like this: do not restore this backup before you know why.',
]);

/** The test would watch another node, such as the live one. */
export const HealthAddressInUse = defineError('HealthAddressInUse', 'unknown', (url: string) => [
  `${url} is healthy before the node was started, so another program answers there`,
  'Give the tested node a port of its own, and name that in --healthy.',
]);

const formatLastLine = (output: string): string =>
  output === '' ? '' : `. Its last line: ${output.split('\n').at(-1)}`;

/** This step does not count toward the recovery time: the node already works. */
export const STAY_HEALTHY_STEP = 'see it stay healthy';

const POLL_SECONDS = 1;
const START_TIMEOUT_SECONDS = 1800;
const RESPONSE_TIMEOUT_MS = 10_000;

/** Runs the steps that start the node's software and watch its health. Stops every process that it has started. */
export async function runNodeSteps(
  options: StartOptions,
  logins: ReadonlyMap<string, DatabaseLogin>,
  runStep: RunStep,
  { elapsed, signal = new AbortController().signal }: StepOptions,
): Promise<void> {
  const environment = { ...options.environment, ...toLoginEnvironmentVariables(logins) };
  let group: ProgramGroup | undefined;
  const stopNodeProcessGroup = () => void group?.stop();
  signal.addEventListener('abort', stopNodeProcessGroup, { once: true });
  let ordering: OrderingWatch | undefined;
  try {
    await runStep('start the node', async () => {
      if (options.healthy !== undefined && (await fetchHealthProblem(options, signal)) === undefined)
        throw new HealthAddressInUse(options.healthy);
      ordering = await options.watchOrdering?.();

      const began = elapsed();
      group = startProgramGroup(splitShellWords(options.command), options.cwd, environment);
      await waitUntilHealthy(group, { ...options, ordering }, elapsed, signal);
      return { value: undefined, text: `healthy after ${formatDuration(elapsed() - began)}` };
    });
    if (options.healthy === undefined) return;

    if (ordering !== undefined) {
      await runStep(ORDERING_STEP, async () => {
        const text = await ordering?.waitForOrdering(async () => group && findEnd(group, signal));
        return { value: undefined, text: text ?? '' };
      });
    }

    await runStep(STAY_HEALTHY_STEP, async () => {
      if (group !== undefined) await assertStaysHealthy(group, options, elapsed, signal);
      return { value: undefined, text: `for ${options.staySeconds} s` };
    });
  } finally {
    signal.removeEventListener('abort', stopNodeProcessGroup);
    await group?.stop();
  }
}

/** `DRILL_PARTICIPANT_HOST` and so on, for each restored database. */
function toLoginEnvironmentVariables(logins: ReadonlyMap<string, DatabaseLogin>): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const [component, login] of logins) {
    const name = component.toUpperCase().replaceAll('-', '_');
    for (const [part, value] of Object.entries(login)) variables[`DRILL_${name}_${part.toUpperCase()}`] = value;
  }
  return variables;
}

async function waitUntilHealthy(
  group: ProgramGroup,
  options: StartOptions & { readonly ordering: OrderingWatch | undefined },
  elapsed: StepOptions['elapsed'],
  signal: AbortSignal,
): Promise<void> {
  let problem: string | undefined;
  const giveUp = (why: string) =>
    new NodeNotStarted(problem === undefined ? why : `${why}, and ${problem}`, group.getOutputTail());
  for (const deadline = elapsed() + START_TIMEOUT_SECONDS * 1000; elapsed() < deadline;) {
    const ended = await waitOneIntervalForExit(group, signal);
    if (ended === 0 && options.healthy === undefined) return;
    await options.ordering?.assertNoHang(ended !== undefined);
    if (ended !== undefined) throw giveUp(`the command ended with ${ended}`);
    if (options.healthy === undefined) continue;
    const found = await fetchHealthProblem(options, signal);
    if (found === undefined) return;
    if (found !== problem) options.onWaiting?.(found);
    problem = found;
  }
  throw giveUp(`not within ${START_TIMEOUT_SECONDS / 60} minutes`);
}

/** Waits for one poll interval. Resolves to the error if the program has ended. */
async function findEnd(group: ProgramGroup, signal: AbortSignal): Promise<Error | undefined> {
  const ended = await waitOneIntervalForExit(group, signal);
  return ended === undefined ? undefined : new NodeFellIll(`ended with ${ended}`, group.getOutputTail());
}

async function assertStaysHealthy(
  group: ProgramGroup,
  options: StartOptions,
  elapsed: StepOptions['elapsed'],
  signal: AbortSignal,
): Promise<void> {
  const began = elapsed();
  for (;;) {
    const ended = await waitOneIntervalForExit(group, signal);
    const after = formatDuration(elapsed() - began);
    if (ended !== undefined) throw new NodeFellIll(`ended with ${ended} after ${after}`, group.getOutputTail());
    const problem = await fetchHealthProblem(options, signal);
    if (problem !== undefined) throw new NodeFellIll(`was not after ${after}: ${problem}`, group.getOutputTail());
    if (elapsed() - began >= options.staySeconds * 1000) return;
  }
}

/** Waits for one poll interval, or until the program exits. Undefined if the program still runs. */
async function waitOneIntervalForExit(
  { ended }: ProgramGroup,
  signal: AbortSignal,
): Promise<number | string | undefined> {
  const hasEnded = await settlesWithin(POLL_SECONDS, ended, pause, signal);
  signal.throwIfAborted();
  return hasEnded ? ended : undefined;
}

/** Why the node is not healthy; undefined if it is. */
async function fetchHealthProblem(
  { healthy: url = '', findHealthProblem }: StartOptions,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const http = createGuardedHttp({ origins: [new URL(url).origin] }, { totalMs: RESPONSE_TIMEOUT_MS });
    const { status, body } = await http(url, { signal });
    const problem = findHealthProblem?.(body.toString(), url);
    if (problem !== undefined) return `${url} reports ${toPrintableLine(problem)}`;
    return status >= 200 && status < 300 ? undefined : `${url} answers with ${status}`;
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof LedgerholdError) return error.message;
    throw error;
  }
}

const formatDuration = (milliseconds: number): string =>
  milliseconds < 120_000 ? `${Math.round(milliseconds / 1000)} s` : `${(milliseconds / 60_000).toFixed(1)} minutes`;
