import { Duration, Fn, Names, Stack } from 'aws-cdk-lib';
import { LogGroup, RetentionDays } from 'aws-cdk-lib/aws-logs';
import {
  type CatchProps,
  Choice,
  type Condition,
  DefinitionBody,
  Fail,
  type IChainable,
  JsonPath,
  LogLevel,
  Map as MapState,
  ProcessorMode,
  StateMachine,
} from 'aws-cdk-lib/aws-stepfunctions';
import type { Construct } from 'constructs';
import { KmsUnavailable } from '../src/core/kms.ts';
import { RdsUnavailable } from '../src/core/snapshots/rds.ts';
import { VaultUnavailable } from '../src/core/vault.ts';
import { explainStateMachine } from './explain-state-machine.ts';
import { currentItem, equals, pathOf, payload, type Ref, type Refs } from './state-ref.ts';

/** At most 1 + 2 + 4 = 7 s, after the SDK's own retries. If the store is away for longer, the next run continues. */
export const SHORTLY = {
  on: [VaultUnavailable],
  interval: Duration.seconds(1),
  backoffRate: 2,
  maxAttempts: 3,
} as const;

/** At most 2 + 4 + 8 + 16 + 32 = 62 s. KMS ends its throttling within seconds. */
export const UNTHROTTLED = {
  on: [KmsUnavailable],
  interval: Duration.seconds(2),
  backoffRate: 2,
  maxAttempts: 5,
} as const;

/** At most 2 + 4 + 8 + 16 + 32 + 60 + 60 + 60 = 242 s, enough for AWS to end the throttling of an account. */
export const PATIENTLY = {
  on: [RdsUnavailable],
  interval: Duration.seconds(2),
  backoffRate: 2,
  maxAttempts: 8,
  maxDelay: Duration.seconds(60),
} as const;

export interface TracedProps {
  readonly flow: IChainable;
  /** Steps that it calls. */
  readonly steps: Parameters<typeof explainStateMachine>[1];
  readonly timeout: Duration;
  /** Default: CloudFormation chooses one. */
  readonly stateMachineName?: string | undefined;
}

/** Makes a state machine with tracing, a log that is kept for three months, and a reason for each right of its role. */
export function tracedStateMachine(scope: Construct, { flow, steps, timeout, stateMachineName }: TracedProps) {
  const logs = new LogGroup(scope, 'Logs', { logGroupName: vendedName(scope), retention: RetentionDays.THREE_MONTHS });
  const stateMachine = new StateMachine(scope, 'StateMachine', {
    ...(stateMachineName !== undefined && { stateMachineName }),
    definitionBody: DefinitionBody.fromChainable(flow),
    timeout,
    tracingEnabled: true,
    // All events, but without their data.
    logs: { destination: logs, level: LogLevel.ALL, includeExecutionData: false },
  });
  explainStateMachine(stateMachine, steps);
  return stateMachine;
}

/**
 * For each log group with another prefix, Step Functions adds a line to a resource policy of the account, which has room
 * for some 25 state machines: https://docs.aws.amazon.com/step-functions/latest/dg/bp-cwl.html
 * The group outlives the stack, so the name has the id of the stack: the same network can be deployed again.
 */
function vendedName(scope: Construct): string {
  const id = Fn.select(2, Fn.split('/', Stack.of(scope).stackId));
  // Step Functions takes ARNs of at most 256 characters.
  const machine = Names.uniqueResourceName(scope, {
    separator: '-',
    allowedSpecialCharacters: '-',
    maxLength: 100,
  });
  return `/aws/vendedlogs/states/${machine}-${id}`;
}

export interface ForEachProps<Item, Name extends string> {
  readonly items: Ref<readonly Item[]>;
  /** Name of the item in the state that `body` gets. */
  readonly as: Name;
  /** Other values for that state, from the state around it. */
  readonly and?: Readonly<Record<string, Ref<unknown>>>;
  /** Most items at the same time. With 1, each ends before the next begins. */
  readonly atOnce: number;
  readonly body: IChainable;
  /** Gets the last states of all items. They must be small. Default: they are discarded. */
  readonly results?: Ref<readonly unknown[]>;
}

/**
 * Runs `body` for every item. Without `results`, their output is discarded: a state may have 256 KiB, and most results are in
 * the vault.
 */
export function forEach<Item, const Name extends string>(
  scope: Construct,
  id: string,
  { items, as, and, atOnce, body, results }: ForEachProps<Item, Name>,
): MapState {
  return new MapState(scope, id, {
    itemsPath: pathOf(items),
    itemSelector: payload({ ...and, [as]: currentItem<Item>() }),
    maxConcurrency: atOnce,
    resultPath: results === undefined ? JsonPath.DISCARD : pathOf(results),
  }).itemProcessor(body, { mode: ProcessorMode.INLINE });
}

/** A choice. Call the result with the next states for yes and no. */
export const whether =
  (scope: Construct, question: string, condition: Condition) =>
  (yes: IChainable, no: IChainable): Choice =>
    new Choice(scope, question).when(condition, yes).otherwise(no);

/** The error that a catcher writes into the state. */
export interface Failure {
  readonly Error: string;
  readonly Cause: string;
}

/**
 * Ends the run with the caught error. A timeout is caught as `States.Timeout`, and no state may fail with such a name
 * of Step Functions, so that run ends with `StepTimedOut`.
 */
export function failed(scope: Construct, { Error: error, Cause: cause }: Refs<Failure>): IChainable {
  const asCaught = new Fail(scope, 'Failed', { errorPath: pathOf(error), causePath: pathOf(cause) });
  const late = new Fail(scope, 'Too late', { error: 'StepTimedOut', cause: 'A step was late: look at the history.' });
  return whether(scope, 'Was it late?', equals(error, 'States.Timeout'))(late, asCaught);
}

/** Catches any error, and writes it there. */
export const into = (ref: Ref<Failure>): CatchProps => ({
  errors: ['States.ALL'],
  resultPath: pathOf(ref),
});
