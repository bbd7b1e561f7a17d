import {
  DescribeExecutionCommand,
  type DescribeExecutionOutput,
  GetExecutionHistoryCommand,
  type HistoryEvent,
  ListExecutionsCommand,
  RedriveExecutionCommand,
  SFNClient,
  type SFNClientConfig,
  StartExecutionCommand,
} from '@aws-sdk/client-sfn';
import {
  type Deployment,
  type Entered,
  type Execution,
  ExecutionNameTaken,
  type Executions,
  NotDeployed,
  StepFunctionsRefused,
  StepFunctionsUnavailable,
  stateMachineArn,
} from '../core/executions.ts';
import { requestHandler } from './request-handler.ts';

/** Step Functions normally answers in less than a second. */
const LIMITS = { requestHandler: { connectionTimeout: 5_000, socketTimeout: 30_000 }, maxAttempts: 5 } as const;

/** For a Lambda step, which has only minutes. At most 15 s in all: three attempts, each with both timeouts. */
export const STEP_LIMITS = {
  requestHandler: { connectionTimeout: 2_000, socketTimeout: 3_000 },
  maxAttempts: 3,
} as const;

/** Events on a page of the history. A state has about three. */
const PAGE = 100;

export const openExecutions = (deployment: Deployment, machine: string, settings: SFNClientConfig = {}): Executions =>
  executions(
    new SFNClient({
      ...LIMITS,
      requestHandler: requestHandler(LIMITS.requestHandler),
      region: deployment.region,
      ...settings,
    }),
    stateMachineArn(deployment, machine),
  );

/** The executions of a state machine, for a Lambda step: with the Lambda's Region and short timeouts. */
export const executionsOfMachine = (machine: string, settings: SFNClientConfig = {}): Executions =>
  executions(new SFNClient({ ...STEP_LIMITS, ...settings }), machine);

function executions(client: SFNClient, machine: string): Executions {
  const call = <Output>(send: () => Promise<Output>) => translated(machine, send);
  return {
    start: async (name, input) => {
      const command = new StartExecutionCommand({ stateMachineArn: machine, name, input: JSON.stringify(input) });
      const { executionArn } = await call(() => client.send(command));
      return String(executionArn);
    },
    describe: async (executionArn) => {
      const command = new DescribeExecutionCommand({ executionArn });
      return asExecution(await call(() => unlessMissing(() => client.send(command))));
    },
    running: () => call(() => running(client, machine)),
    redrive: async (executionArn) => {
      await call(() => client.send(new RedriveExecutionCommand({ executionArn })));
    },
    // "This operation is eventually consistent" (DescribeExecution, API reference): one that has just begun may be missing.
    entered: async (executionArn, after, limit) =>
      (await call(() => unlessMissing(() => entered(client, executionArn, after, limit)))) ?? [],
  };
}

async function running(client: SFNClient, stateMachine: string): Promise<string[]> {
  const ids: string[] = [];
  let nextToken: string | undefined;
  do {
    const input = { stateMachineArn: stateMachine, statusFilter: 'RUNNING', nextToken } as const;
    const page = await client.send(new ListExecutionsCommand(input));
    ids.push(...(page.executions ?? []).map(({ executionArn }) => String(executionArn)));
    nextToken = page.nextToken;
  } while (nextToken !== undefined);
  return ids;
}

/** Starts at the newest event: a long run has thousands of events, and only the last few are new. */
async function entered(client: SFNClient, executionArn: string, after: number, limit: number): Promise<Entered[]> {
  const states: Entered[] = [];
  let nextToken: string | undefined;
  do {
    const input = { executionArn, reverseOrder: true, maxResults: PAGE, nextToken };
    const page = await client.send(new GetExecutionHistoryCommand(input));
    const events = page.events ?? [];
    const newer = events.filter(({ id = 0 }) => id > after);
    states.push(...newer.flatMap(asEntered));
    // "The actual number of results returned per call might be fewer than the specified maximum" (API reference).
    nextToken = newer.length < events.length ? undefined : page.nextToken;
  } while (nextToken !== undefined && states.length < limit);
  return states.slice(0, limit).reverse();
}

function asEntered({ id = 0, timestamp, stateEnteredEventDetails: details }: HistoryEvent): Entered[] {
  if (details?.name === undefined || timestamp === undefined) return [];
  return [{ event: id, state: details.name, at: timestamp, component: componentIn(details.input) }];
}

/** The input of a capture's states has the ticket. */
function componentIn(input = 'null'): string | undefined {
  const state = parsed(input) as { readonly ticket?: { readonly component?: unknown } } | null | undefined;
  const component = state?.ticket?.component;
  return typeof component === 'string' ? component : undefined;
}

const STATUS: Readonly<Record<string, Execution['status']>> = {
  RUNNING: 'running',
  PENDING_REDRIVE: 'running',
  SUCCEEDED: 'succeeded',
  FAILED: 'failed',
  TIMED_OUT: 'timed out',
  ABORTED: 'aborted',
};

function asExecution(answer: DescribeExecutionOutput | undefined): Execution | undefined {
  if (answer === undefined) return undefined;
  const { executionArn = '', status = '', startDate, input, output, error, cause = '' } = answer;
  const known = STATUS[status];
  if (known === undefined || startDate === undefined) {
    throw new StepFunctionsUnavailable(
      `Step Functions says of ${executionArn} that it is "${status}", which this version does not know`,
      'Look at the execution in the console, and update ledgerhold.',
    );
  }
  return {
    id: executionArn,
    status: known,
    startedAt: startDate,
    input: parsed(input),
    output: parsed(output),
    ...(error === undefined ? {} : { error: { name: error, cause } }),
  };
}

function parsed(text: string | undefined): unknown {
  try {
    return text === undefined ? undefined : JSON.parse(text);
  } catch {
    // We did not write it, since ours is JSON.
    return undefined;
  }
}

async function unlessMissing<Output>(send: () => Promise<Output>): Promise<Output | undefined> {
  try {
    return await send();
  } catch (error) {
    if (error instanceof Error && error.name === 'ExecutionDoesNotExist') return undefined;
    throw error;
  }
}

/** Errors that a retry cannot heal. By name, because bundles have no error classes. */
const LASTING = [
  ...['AccessDeniedException', 'ExecutionNotRedrivable', 'InvalidArn', 'InvalidName'],
  ...['InvalidExecutionInput', 'ExecutionDoesNotExist', 'StateMachineDeleting', 'ValidationException'],
  ...['CredentialsProviderError', 'UnrecognizedClientException', 'InvalidSignatureException', 'ExpiredTokenException'],
];

export async function translated<Output>(machine: string, send: () => Promise<Output>): Promise<Output> {
  try {
    return await send();
  } catch (error) {
    if (!(error instanceof Error) || error instanceof StepFunctionsUnavailable) throw error;
    if (error.name === 'StateMachineDoesNotExist') {
      const remedy = 'Deploy it with `cdk deploy`, or correct `aws.account` and `aws.region`.';
      throw new NotDeployed(`there is no state machine ${machine}`, remedy, { cause: error });
    }
    if (error.name === 'ExecutionAlreadyExists') {
      const message = `${machine} already had an execution of that name`;
      throw new ExecutionNameTaken(message, 'Start it with another name.', { cause: error });
    }
    if (LASTING.includes(error.name)) {
      const remedy =
        'Check the credentials and that they may use this state machine; docs/runs-on-aws.md lists the rights.';
      throw new StepFunctionsRefused(`Step Functions refuses ${machine}: ${error.name}`, remedy, { cause: error });
    }
    const message = `Step Functions gave no answer for ${machine}: ${error.name}`;
    throw new StepFunctionsUnavailable(message, 'Try again; a run that was started goes on.', { cause: error });
  }
}
