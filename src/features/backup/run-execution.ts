import { setTimeout as sleep } from 'node:timers/promises';
import {
  buildExecutionName,
  type Execution,
  ExecutionAborted,
  type Executions,
  FailedOnAws,
  parseCause,
} from '#core/aws/executions.ts';
import { BACKUP_EXECUTION } from '#core/restore/notes/step-memory.ts';
import type { BaseContext } from '../shared/context.ts';
import { Interrupted } from '../shared/errors/interrupted.ts';
import { getStepMemory, yieldIfDue } from '../shared/system/invocation.ts';
import { lookUpError } from './aws/error-docs.ts';

/** The pause between polls starts short, to show a refusal at once, and grows because of the service's rate limits. */
const POLL_MS = { first: 200, max: 3_000 };
const MAX_STATES_PER_POLL = 200;

/** The messages for an execution that gives the caller no result. */
export interface ExecutionMessages {
  /** The text that completes the message "the execution was aborted before …". */
  readonly unfinished: string;
  /** The remedy if the execution was stopped. */
  readonly afterStop: string;
  /** The remedy if the caller was interrupted while the execution continues. */
  readonly afterInterrupt: (id: string) => string;
}

const BACKUP_MESSAGES: ExecutionMessages = {
  unfinished: 'the backup was finished',
  afterStop: 'Run the backup again. It takes over from the stopped run after at most 15 minutes.',
  afterInterrupt: (id) =>
    `The run continues on AWS: \`ledgerhold status\` shows it. To stop it: aws stepfunctions stop-execution --execution-arn ${id}`,
};

/** Starts the Step Functions execution of a backup run, and waits for its output. */
export async function runExecution(
  ctx: BaseContext,
  run: { readonly node: string; readonly slot: string },
  executions: Executions,
): Promise<{ readonly execution: string; readonly output: unknown }> {
  const name = buildExecutionName(run.node, run.slot, ctx.clock.now());
  // Later invocations of the recovery workflow wait for the same backup.
  const memory = getStepMemory(ctx);
  const execution = memory.get(BACKUP_EXECUTION, run.slot) ?? (await executions.start(name, { run }));
  memory.set(BACKUP_EXECUTION, run.slot, execution);
  await ctx.invocation?.journal?.save();
  return { execution, output: await waitForExecutionOutput(ctx, execution, executions) };
}

/**
 * Waits for the output of a started execution, and reports each state that it enters. If the execution fails, rejects
 * with an error of the same name.
 */
export async function waitForExecutionOutput(
  ctx: BaseContext,
  execution: string,
  executions: Executions,
  messages = BACKUP_MESSAGES,
): Promise<unknown> {
  ctx.report({ type: 'progress', message: `started ${execution}` });
  const ended = await pollExecutionUntilEnded(ctx, execution, executions).catch((error: unknown) => {
    if (ctx.signal.reason instanceof Interrupted) ctx.signal.reason.remedy = messages.afterInterrupt(execution);
    throw error;
  });
  return getOutputOrThrowFailure(ended, messages);
}

async function pollExecutionUntilEnded(ctx: BaseContext, id: string, executions: Executions): Promise<Execution> {
  const { signal, report } = ctx;
  const reported = new Set<string>();
  let lastEvent = 0;
  for (let pause = POLL_MS.first; ; pause = Math.min(pause * 2, POLL_MS.max)) {
    // The status is read before the history, so that the history of an ended execution is complete.
    const execution = await executions.describe(id);
    for (const { event, state, component } of await executions.listEnteredStates(id, lastEvent, MAX_STATES_PER_POLL)) {
      lastEvent = event;
      const message = component === undefined ? state : `${component}: ${state}`;
      if (!reported.has(message)) report({ type: 'progress', message });
      reported.add(message);
    }
    if (execution !== undefined && execution.status !== 'running') return execution;
    yieldIfDue(ctx);
    await sleep(pause, undefined, { signal });
  }
}

async function getOutputOrThrowFailure(
  { id, status, output, error }: Execution,
  messages: ExecutionMessages,
): Promise<unknown> {
  if (status === 'succeeded') return output;
  if (error === undefined) {
    throw new ExecutionAborted(`${id} was ${status} before ${messages.unfinished}`, messages.afterStop);
  }
  const { kind, remedy } = await lookUpError(error.name);
  const seeHistory = `See the execution's history: aws stepfunctions get-execution-history --execution-arn ${id}`;
  const cause = parseCause(error.cause);
  throw new FailedOnAws(error.name, kind, cause.message, cause.remedy ?? remedy ?? seeHistory);
}
