import { defineError, LedgerholdError } from '../../../core/errors.ts';
import { createGuardedHttp } from '../../../io/http.ts';
import type { DatabaseLogin } from '../../../io/postgres/servers/isolated.ts';
import { splitShellWords } from '../../../io/postgres/shell-words.ts';
import { type ProgramGroup, startProgramGroup } from '../../../io/services/program-group.ts';
import { pause } from '../../../local/timers.ts';
import type { Attempt, StepOptions } from './drill-steps.ts';

/** How a drill starts the node's software on the restored databases. */
export interface StartOrder {
  /** Program and arguments. No shell reads them. */
  readonly command: string;
  /** Answers with 2xx when the node is healthy. Absent: the command ends with 0 if it is. */
  readonly healthy?: string;
  /** How long it must stay healthy. */
  readonly staySeconds: number;
  readonly cwd: string;
  readonly environment: NodeJS.ProcessEnv;
}

/** The software never became healthy, which can have many reasons. */
export const NodeNotStarted = defineError('NodeNotStarted', 'unknown', (why: string, said: string) => [
  `the node did not become healthy: ${why}${quoted(said)}`,
  'Run the command by hand with the variables that docs/restore.md lists. The set may still be good.',
]);

/** It was healthy, and then failed, as a node does whose databases do not fit together. */
export const NodeFellIll = defineError('NodeFellIll', 'violation', (why: string, said: string) => [
  `the node was healthy, and then ${why}${quoted(said)}`,
  'Read its log. A node that is ahead of what it reads from fails like this: do not restore this set before you know why.',
]);

const quoted = (said: string): string => (said === '' ? '' : `. Its last line: ${said.split('\n').at(-1)}`);

/** This step is no part of the recovery time: the node works already. */
export const STAYING = 'see it stay healthy';

const LOOK_SECONDS = 1;
const HEALTHY_WITHIN_SECONDS = 1800;
const ANSWER_MS = 10_000;

/** Adds the steps that start the software, and that see it stay healthy. Ends everything that it has started. */
export async function rehearseStart(
  order: StartOrder,
  logins: ReadonlyMap<string, DatabaseLogin>,
  attempt: Attempt,
  { elapsed, signal = new AbortController().signal }: StepOptions,
): Promise<void> {
  const environment = { ...order.environment, ...variablesOf(logins) };
  let group: ProgramGroup | undefined;
  const stop = () => void group?.stop();
  signal.addEventListener('abort', stop, { once: true });
  try {
    await attempt('start the node', async () => {
      const began = elapsed();
      group = startProgramGroup(splitShellWords(order.command), order.cwd, environment);
      await becomesHealthy(group, order, signal);
      return { value: undefined, text: `healthy after ${timeText(elapsed() - began)}` };
    });
    if (order.healthy === undefined) return;
    await attempt(STAYING, async () => {
      if (group !== undefined) await staysHealthy(group, order, elapsed, signal);
      return { value: undefined, text: `for ${order.staySeconds} s` };
    });
  } finally {
    signal.removeEventListener('abort', stop);
    await group?.stop();
  }
}

/** `DRILL_PARTICIPANT_HOST` and so on, for each restored database. */
function variablesOf(logins: ReadonlyMap<string, DatabaseLogin>): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const [component, login] of logins) {
    const name = component.toUpperCase().replaceAll('-', '_');
    for (const [part, value] of Object.entries(login)) variables[`DRILL_${name}_${part.toUpperCase()}`] = value;
  }
  return variables;
}

async function becomesHealthy(group: ProgramGroup, { healthy }: StartOrder, signal: AbortSignal): Promise<void> {
  for (let waited = 0; waited < HEALTHY_WITHIN_SECONDS; waited += LOOK_SECONDS) {
    const ended = await endedWithin(group, signal);
    if (ended === 0 && healthy === undefined) return;
    if (ended !== undefined) throw new NodeNotStarted(`the command ended with ${ended}`, group.getOutputTail());
    if (healthy !== undefined && (await illness(healthy, signal)) === undefined) return;
  }
  throw new NodeNotStarted(`not within ${HEALTHY_WITHIN_SECONDS / 60} minutes`, group.getOutputTail());
}

async function staysHealthy(
  group: ProgramGroup,
  { healthy = '', staySeconds }: StartOrder,
  elapsed: StepOptions['elapsed'],
  signal: AbortSignal,
): Promise<void> {
  const began = elapsed();
  for (;;) {
    const ended = await endedWithin(group, signal);
    const after = timeText(elapsed() - began);
    if (ended !== undefined) throw new NodeFellIll(`ended with ${ended} after ${after}`, group.getOutputTail());
    const ill = await illness(healthy, signal);
    if (ill !== undefined) throw new NodeFellIll(`was not after ${after}: ${ill}`, group.getOutputTail());
    if (elapsed() - began >= staySeconds * 1000) return;
  }
}

/** Waits until the next look. Undefined: the program still runs. */
async function endedWithin({ ended }: ProgramGroup, signal: AbortSignal): Promise<number | string | undefined> {
  const waiting = new AbortController();
  const over = pause(LOOK_SECONDS, AbortSignal.any([signal, waiting.signal])).then(
    () => undefined,
    () => undefined,
  );
  const end = await Promise.race([ended, over]);
  waiting.abort();
  signal.throwIfAborted();
  return end;
}

/** Why the node is not healthy; undefined if it is. */
async function illness(url: string, signal: AbortSignal): Promise<string | undefined> {
  try {
    const http = createGuardedHttp({ origins: [new URL(url).origin] }, { totalMs: ANSWER_MS });
    const { status } = await http(url, { signal });
    return status >= 200 && status < 300 ? undefined : `${url} answers with ${status}`;
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof LedgerholdError) return error.message;
    throw error;
  }
}

const timeText = (milliseconds: number): string =>
  milliseconds < 120_000 ? `${Math.round(milliseconds / 1000)} s` : `${(milliseconds / 60_000).toFixed(1)} minutes`;
