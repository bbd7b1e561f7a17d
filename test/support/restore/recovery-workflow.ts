import { createDeploymentExecutionsClient } from '#aws/deployment/executions.ts';
import { getRecoveryMachineName } from '#core/aws/deployed-names.ts';
import type { Clock } from '#core/ports.ts';
import { advanceRecovery, type WorkflowReport } from '#core/restore/workflow.ts';
import { parseStepInput, parseStepOutput } from '#core/step.ts';
import { invokeRecovery } from '#features/restore/run/workflow/invoke.ts';
import { invokeWeeklyDryRun } from '#features/restore/run/workflow/weekly.ts';
import { LEDGERS } from '#ledgers/table.ts';
import type { FakeExecution } from '../../fakes/aws/step-functions.ts';
import { overrideFunction } from '../override.ts';
import { startStack } from './rds-stack.ts';

const MACHINE = getRecoveryMachineName('acme');
const MAX_INVOCATIONS = 300;

/** `startStack` with a stand-in for the state machine. Waits take no time. */
export async function startWorkflowStack(options?: Parameters<typeof startStack>[0]) {
  const stack = await startStack(options);
  await stack.editConfig('region: eu-central-1 }', 'region: eu-central-1, recoveryWorkflow: true }');
  let ahead = 0;
  const realNow = Date.now;
  const restoreTime = overrideFunction(Date, 'now', () => realNow() + ahead);
  const pass = (seconds: number): void => void (ahead += 1000 * seconds);
  const lambda = {
    /** With 0, an invocation yields at every step and poll. */
    seconds: 600,
    /** The input and output of each invocation, as the history has them. */
    history: [] as string[],
    notifications: [] as string[],
    /** Called before each invocation. */
    onInvoke: (_execution: FakeExecution): unknown => undefined,
    /** No record is written without the time, so an invocation whose clock throws is as good as dead. */
    isDead: false,
  };
  const clock: Clock = {
    now: () => {
      if (lambda.isDead) throw new Error('killed');
      return stack.now();
    },
  };
  const journal = { note: () => {}, failure: () => {} };
  const ports = {
    stack: 'Ledger',
    env: process.env,
    ledgers: LEDGERS,
    clock,
    journal,
    assess: async () => {},
    staySeconds: 0,
  };
  let invocations = 0;
  const runExecution = async (execution: FakeExecution): Promise<WorkflowReport | undefined> => {
    const given = { execution: execution.arn, input: JSON.parse(execution.input) };
    for (let previous = { failures: 0, warnings: [] as string[] }; execution.status === 'RUNNING';) {
      if ((invocations += 1) > MAX_INVOCATIONS) throw new Error(`no end after ${lambda.history.at(-1)}`);
      lambda.isDead = false;
      await lambda.onInvoke(execution);
      const event = parseStepInput(advanceRecovery, { ...given, previous });
      const result = await invokeRecovery(event, { ...ports, seconds: lambda.seconds }).catch((error: unknown) => {
        if (!lambda.isDead) throw error;
      });
      if (lambda.isDead) continue;
      const output = parseStepOutput(advanceRecovery, JSON.parse(JSON.stringify(result)));
      lambda.history.push(JSON.stringify([event, output]));
      if (output.status === 'RUNNING') {
        pass(output.waitSeconds);
        previous = output;
        continue;
      }
      lambda.notifications.push(JSON.parse(output.notification.message).default);
      if (output.error === '') execution.succeed(output.report);
      else execution.fail(output.error, output.cause);
      return output.report;
    }
    return undefined;
  };
  const runs = new Map<string, PromiseWithResolvers<WorkflowReport | undefined>>();
  const backUp = stack.sfn.onStart;
  stack.sfn.onStart = (execution) => {
    if (!execution.arn.includes(MACHINE)) return backUp(execution);
    const run = runExecution(execution);
    return runs.get(execution.name)?.resolve(run);
  };
  const executions = createDeploymentExecutionsClient(stack.rds.state, MACHINE);
  /** Resolves to the report, or to undefined if the execution is stopped. */
  const execute = async (input: unknown, name = `execution-${runs.size + 1}`): Promise<WorkflowReport | undefined> => {
    const run = Promise.withResolvers<WorkflowReport | undefined>();
    runs.set(name, run);
    await executions.start(name, input as object);
    return run.promise;
  };
  /** One invocation of the weekly dry runs. */
  const checkNext = (after: string) => invokeWeeklyDryRun({ execution: 'weekly', after }, ports);
  const dispose = async (): Promise<void> => {
    restoreTime();
    await stack[Symbol.asyncDispose]();
  };
  return { ...stack, lambda, execute, checkNext, pass, [Symbol.asyncDispose]: dispose };
}

export type WorkflowStack = Awaited<ReturnType<typeof startWorkflowStack>>;
