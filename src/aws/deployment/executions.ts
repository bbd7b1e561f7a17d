import {
  DescribeExecutionCommand,
  type DescribeExecutionOutput,
  DescribeStateMachineCommand,
  GetExecutionHistoryCommand,
  type HistoryEvent,
  ListExecutionsCommand,
  paginateListExecutions,
  paginateListStateMachines,
  RedriveExecutionCommand,
  SFNClient,
  type SFNClientConfig,
  StartExecutionCommand,
} from '@aws-sdk/client-sfn';
import { getNamePrefix } from '#core/aws/deployed-names.ts';
import {
  type AwsEnvironment,
  buildStateMachineArn,
  type EnteredState,
  type Execution,
  ExecutionNameTaken,
  type Executions,
  NotDeployed,
  StepFunctionsRefused,
  StepFunctionsUnavailable,
} from '#core/aws/executions.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { type AwsFailure, callAws } from '../clients/translate-error.ts';

/** Step Functions normally answers in less than a second. */
const TIMEOUTS = { socketTimeout: 30_000 };

/** Client limits for Lambda steps, which have only minutes: three attempts with both timeouts take at most 15 s. */
export const STEP_LIMITS = {
  requestHandler: { connectionTimeout: 2_000, socketTimeout: 3_000 },
  maxAttempts: 3,
} as const;

/** Events per page of the execution history. Each state produces about three. */
const HISTORY_PAGE_SIZE = 100;

export const createDeploymentExecutionsClient = (
  deployment: AwsEnvironment,
  stateMachineName: string,
  settings: SFNClientConfig = {},
): Executions =>
  createExecutionsClient(
    createAwsClient(SFNClient, { maxAttempts: 5, ...buildClientOptions(deployment.region, TIMEOUTS), ...settings }),
    buildStateMachineArn(deployment, stateMachineName),
  );

/** Opens a state machine's executions from a Lambda step, with the Lambda's Region and short timeouts. */
export const createLambdaExecutionsClient = (stateMachineArn: string, settings: SFNClientConfig = {}): Executions =>
  createExecutionsClient(createAwsClient(SFNClient, { ...STEP_LIMITS, ...settings }), stateMachineArn);

/** For a Lambda step. An update of the state machine keeps this date. */
export async function fetchMachineCreationDate(stateMachineArn: string): Promise<Date> {
  const command = new DescribeStateMachineCommand({ stateMachineArn });
  const { creationDate } = await callStepFunctions(stateMachineArn, () =>
    createAwsClient(SFNClient, STEP_LIMITS).send(command),
  );
  return creationDate ?? new Date();
}

/** Of each status. A message needs the kinds of failure, and not every one. */
const MAX_FAILED_EXECUTIONS = 100;

/** For a Lambda step. Lists the executions that have ended without success since that time, oldest first. */
export async function listFailedExecutions(stateMachineArn: string, since: Date): Promise<Execution[]> {
  const client = createAwsClient(SFNClient, STEP_LIMITS);
  const { describe } = createExecutionsClient(client, stateMachineArn);
  const failed: Execution[] = [];

  for (const statusFilter of ['FAILED', 'TIMED_OUT', 'ABORTED'] as const) {
    const command = new ListExecutionsCommand({ stateMachineArn, statusFilter, maxResults: MAX_FAILED_EXECUTIONS });
    const { executions = [] } = await callStepFunctions(stateMachineArn, () => client.send(command));

    for (const { executionArn, stopDate } of executions) {
      const execution = stopDate !== undefined && stopDate >= since ? await describe(String(executionArn)) : undefined;
      if (execution !== undefined) failed.push(execution);
    }
  }

  return failed.toSorted((a, b) => a.startedAt.getTime() - b.startedAt.getTime());
}

/**
 * Whether the network has a state machine, and so a first stack. Stacks of the first release have no key aliases.
 * Rejects with `StepFunctionsRefused` or `StepFunctionsUnavailable`.
 */
export async function hasBackupStateMachine(client: SFNClient, network: string): Promise<boolean> {
  const prefix = getNamePrefix(network);
  return callStepFunctions(`${prefix}*`, async () => {
    for await (const { stateMachines = [] } of paginateListStateMachines({ client }, { maxResults: 1000 }))
      if (stateMachines.some(({ name }) => name?.startsWith(prefix))) return true;
    return false;
  });
}

function createExecutionsClient(client: SFNClient, machine: string): Executions {
  const callMachine = <Output>(send: () => Promise<Output>) => callStepFunctions(machine, send);
  return {
    start: async (name, input) => {
      const command = new StartExecutionCommand({ stateMachineArn: machine, name, input: JSON.stringify(input) });
      const { executionArn } = await callMachine(() => client.send(command));
      return String(executionArn);
    },
    describe: async (executionArn) => {
      const command = new DescribeExecutionCommand({ executionArn });
      return toExecution(await callMachine(() => client.send(command).catch(ignoreMissingExecution)));
    },
    listRunning: () => callMachine(() => listRunningExecutions(client, machine)),
    redrive: async (executionArn) => {
      await callMachine(() => client.send(new RedriveExecutionCommand({ executionArn })));
    },
    // A just-started execution may be missing: "This operation is eventually consistent" (DescribeExecution, API
    // reference).
    listEnteredStates: async (executionArn, afterEventId, limit) =>
      (await callMachine(() =>
        listEnteredStates(client, executionArn, afterEventId, limit).catch(ignoreMissingExecution),
      )) ?? [],
  };
}

async function listRunningExecutions(client: SFNClient, stateMachineArn: string): Promise<string[]> {
  const pages = await Array.fromAsync(paginateListExecutions({ client }, { stateMachineArn, statusFilter: 'RUNNING' }));
  return pages.flatMap(({ executions = [] }) => executions).map(({ executionArn }) => String(executionArn));
}

/** Starts at the newest event: a long run has thousands of events, and only the last few are new. */
async function listEnteredStates(
  client: SFNClient,
  executionArn: string,
  afterEventId: number,
  limit: number,
): Promise<EnteredState[]> {
  const states: EnteredState[] = [];
  let nextToken: string | undefined;
  do {
    const input = { executionArn, reverseOrder: true, maxResults: HISTORY_PAGE_SIZE, nextToken };
    const page = await client.send(new GetExecutionHistoryCommand(input));
    const events = page.events ?? [];
    const newer = events.filter(({ id = 0 }) => id > afterEventId);
    states.push(...newer.flatMap(toEnteredStates));
    // "The actual number of results returned per call might be fewer than the specified maximum" (API reference).
    nextToken = newer.length < events.length ? undefined : page.nextToken;
  } while (nextToken !== undefined && states.length < limit);
  return states.slice(0, limit).reverse();
}

function toEnteredStates({ id = 0, timestamp, stateEnteredEventDetails: details }: HistoryEvent): EnteredState[] {
  if (details?.name === undefined || timestamp === undefined) return [];
  return [{ event: id, state: details.name, at: timestamp, component: parseComponentFromStateInput(details.input) }];
}

/** The input of each capture state contains a ticket, which names the component. */
function parseComponentFromStateInput(input = 'null'): string | undefined {
  const state = tryParseJson(input) as { readonly ticket?: { readonly component?: unknown } } | null | undefined;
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

function toExecution(response: DescribeExecutionOutput | undefined): Execution | undefined {
  if (response === undefined) return undefined;
  const { executionArn = '', status = '', startDate, input, output, error, cause = '' } = response;
  const known = STATUS[status];
  if (known === undefined || startDate === undefined) {
    throw new StepFunctionsUnavailable(
      `Step Functions reports the status "${status}" for ${executionArn}, which this version does not know`,
      'Look at the execution in the console, and update ledgerhold.',
    );
  }
  return {
    id: executionArn,
    status: known,
    startedAt: startDate,
    input: tryParseJson(input),
    output: tryParseJson(output),
    ...(error === undefined ? {} : { error: { name: error, cause } }),
  };
}

function ignoreMissingExecution(error: unknown): undefined {
  if (!(error instanceof Error && error.name === 'ExecutionDoesNotExist')) throw error;
}

/** Errors that a retry cannot fix. */
const PERMANENT_ERRORS = [
  'ExecutionNotRedrivable',
  'InvalidArn',
  'InvalidName',
  'InvalidExecutionInput',
  'ExecutionDoesNotExist',
  'StateMachineDeleting',
  'ValidationException',
  'CredentialsProviderError',
  'UnrecognizedClientException',
  'InvalidSignatureException',
  'ExpiredTokenException',
];

const callStepFunctions = <Output>(machine: string, send: () => Promise<Output>): Promise<Output> =>
  callAws({ permanentCodes: PERMANENT_ERRORS, toError: (failure) => toStepFunctionsError(machine, failure) }, send);

function toStepFunctionsError(machine: string, { code, isTransient, reason }: AwsFailure) {
  if (code === 'StateMachineDoesNotExist') {
    const remedy = 'Deploy it with `cdk deploy`, or correct `aws.account` and `aws.region`.';
    return new NotDeployed(`there is no state machine ${machine}`, remedy);
  }
  if (code === 'ExecutionAlreadyExists')
    return new ExecutionNameTaken(`${machine} already had an execution of that name`, 'Start it with another name.');

  if (isTransient) {
    const message = `Step Functions gave no answer for ${machine}: ${reason}`;
    return new StepFunctionsUnavailable(message, 'Try again; a run that has already started continues.');
  }

  const remedy = 'Check the credentials and that they may use this state machine; spec/aws.md lists the permissions.';
  return new StepFunctionsRefused(`Step Functions refuses ${machine}: ${reason}`, remedy);
}
