import { Duration, Fn, Names, RemovalPolicy, Stack } from 'aws-cdk-lib';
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
  Succeed,
  type TaskStateBase,
  Wait,
  WaitTime,
} from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import { KmsUnavailable } from '#core/aws/kms.ts';
import { RdsUnavailable } from '#core/snapshots/rds.ts';
import type { AnyStep } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { acknowledgeWildcards } from '../permissions/acknowledge-wildcards.ts';
import { recordPermissionReasons } from '../permissions/grants.ts';
import {
  buildEqualsCondition,
  buildJsonPathPayload,
  createStateRefs,
  getCurrentMapItemRef,
  getJsonPath,
  type Ref,
  type Refs,
} from './state-ref.ts';
import type { StepLambda } from './step-lambda.ts';

/** Retries vault errors for 1 + 2 + 4 = 7 s after the SDK's own retries. A longer outage is left to the next run. */
export const VAULT_RETRY = {
  on: [VaultUnavailable],
  interval: Duration.seconds(1),
  backoffRate: 2,
  maxAttempts: 3,
} as const;

/** Retries KMS errors for up to 2 + 4 + 8 + 16 + 32 = 62 s. KMS throttling ends within seconds. */
export const KMS_RETRY = {
  on: [KmsUnavailable],
  interval: Duration.seconds(2),
  backoffRate: 2,
  maxAttempts: 5,
} as const;

/** Retries RDS errors for up to 2 + 4 + 8 + 16 + 32 + 60 + 60 + 60 = 242 s, which outlasts account throttling. */
export const RDS_RETRY = {
  on: [RdsUnavailable],
  interval: Duration.seconds(2),
  backoffRate: 2,
  maxAttempts: 8,
  maxDelay: Duration.seconds(60),
} as const;

export interface TracedProps {
  readonly flow: IChainable;
  /** The steps that the state machine calls. */
  readonly steps: readonly Pick<StepLambda<AnyStep>, 'lambda'>[];
  readonly timeout: Duration;
  /** A fixed name for the state machine. Default: CloudFormation generates one. */
  readonly stateMachineName?: string | undefined;
}

/** Creates a state machine with tracing, logs that are kept for three months, and a reason for each permission. */
export function createTracedStateMachine(scope: Construct, { flow, steps, timeout, stateMachineName }: TracedProps) {
  const logs = new LogGroup(scope, 'Logs', {
    logGroupName: buildVendedLogGroupName(scope),
    // If a rollback kept the group, its name would block the next attempt in the same stack.
    removalPolicy: RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE,
    retention: RetentionDays.THREE_MONTHS,
  });
  const stateMachine = new StateMachine(scope, 'StateMachine', {
    ...(stateMachineName !== undefined && { stateMachineName }),
    definitionBody: DefinitionBody.fromChainable(flow),
    timeout,
    tracingEnabled: true,
    // All events, but without their data.
    logs: { destination: logs, level: LogLevel.ALL, includeExecutionData: false },
  });
  recordStateMachinePermissionReasons(stateMachine, steps);
  return stateMachine;
}

export interface WorkflowProps extends Omit<TracedProps, 'flow'> {
  /** Creates the states in the workflow's scope. */
  readonly buildFlow: (scope: Construct) => IChainable;
}

/** A traced state machine in a scope of its own. */
export class Workflow extends Construct {
  readonly stateMachine: StateMachine;

  constructor(scope: Construct, id: string, { buildFlow, ...props }: WorkflowProps) {
    super(scope, id);
    this.stateMachine = createTracedStateMachine(this, { ...props, flow: buildFlow(this) });
  }
}

/**
 * For each log group with another prefix, Step Functions adds a line to a resource policy of the account, which has room
 * for some 25 state machines: https://docs.aws.amazon.com/step-functions/latest/dg/bp-cwl.html
 * The group outlives the stack, so the name has the id of the stack: the same network can be deployed again.
 */
function buildVendedLogGroupName(scope: Construct): string {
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
  /** Further values to pass from the outer state into the state that `body` gets. */
  readonly and?: Readonly<Record<string, Ref<unknown>>>;
  /** The maximum number of items processed at once. With 1, each finishes before the next begins. */
  readonly maxConcurrency: number;
  readonly body: IChainable;
  /** Where to store the final state of each item. These states must be small. Default: they are discarded. */
  readonly results?: Ref<readonly unknown[]>;
}

/**
 * Runs `body` for every item. Without `results`, their output is discarded: a state may have 256 KiB, and most results are in
 * the vault.
 */
export function createMapState<Item, const Name extends string>(
  scope: Construct,
  id: string,
  { items, as, and, maxConcurrency, body, results }: ForEachProps<Item, Name>,
): MapState {
  return new MapState(scope, id, {
    itemsPath: getJsonPath(items),
    itemSelector: buildJsonPathPayload({ ...and, [as]: getCurrentMapItemRef<Item>() }),
    maxConcurrency,
    resultPath: results === undefined ? JsonPath.DISCARD : getJsonPath(results),
  }).itemProcessor(body, { mode: ProcessorMode.INLINE });
}

/** The error that a catcher writes into the state. */
export interface Failure {
  readonly Error: string;
  readonly Cause: string;
}

/**
 * Fails the run with the caught error. A timeout is caught as `States.Timeout`, a reserved name that a Fail state may
 * not use, so in that case the run fails with `StepTimedOut`.
 */
export function createFailStates(scope: Construct, { Error: error, Cause: cause }: Refs<Failure>): IChainable {
  const asCaught = new Fail(scope, 'Failed', { errorPath: getJsonPath(error), causePath: getJsonPath(cause) });
  const late = new Fail(scope, 'TimedOut', { error: 'StepTimedOut', cause: 'A step was late: look at the history.' });
  return new Choice(scope, 'IsTimeout').when(buildEqualsCondition(error, 'States.Timeout'), late).otherwise(asCaught);
}

/** Builds a catcher for all errors, which stores the error at `ref` in the state. */
export const buildCatchAllProps = (ref: Ref<Failure>): CatchProps => ({
  errors: ['States.ALL'],
  resultPath: getJsonPath(ref),
});

/** Waits for as many seconds as the state has at `seconds`. */
export const createWait = (scope: Construct, id: string, seconds: Ref<number>): Wait =>
  new Wait(scope, id, { time: WaitTime.secondsPath(getJsonPath(seconds)) });

/** The states that a backup of sets and one of a chain share. */
export interface RunStates {
  readonly claim: TaskStateBase;
  readonly isTaken: Condition;
  /** The states that run under the lease, in order. */
  readonly work: readonly (TaskStateBase | MapState)[];
  readonly recordFailure: TaskStateBase;
  /** Work that a failed run still does. */
  readonly afterFailure?: TaskStateBase | undefined;
}

/** What a failed run has in its state. */
export interface RunFailures {
  readonly failure: Failure;
  /** Why the failure could not be written to the lease. */
  readonly untold: Failure;
}

/** Claims the slot, and does the work if this run has taken it. If the work fails, writes the reason to the lease. */
export function buildRunFlow(scope: Construct, states: RunStates): IChainable {
  const { claim, isTaken, work, recordFailure, afterFailure } = states;
  const { failure, untold } = createStateRefs<RunFailures>();
  const done = new Succeed(scope, 'Done');
  const failed = createFailStates(scope, failure);
  for (const each of work) each.addCatch(recordFailure, buildCatchAllProps(failure));
  // The run fails with the original error, even if recording it in the lease fails. A failed claim has no lease to
  // record it in.
  const ending = afterFailure?.addCatch(failed, buildCatchAllProps(untold)).next(failed) ?? failed;
  recordFailure.addCatch(ending, buildCatchAllProps(untold)).next(ending);
  claim.addCatch(failed, buildCatchAllProps(failure));
  const backup = work.reduceRight<IChainable>((rest, each) => each.next(rest), done);
  return claim.next(new Choice(scope, 'IsLockTaken').when(isTaken, backup).otherwise(done));
}

/** Records the reasons for the permissions that CDK adds to a state machine's role. */
function recordStateMachinePermissionReasons(stateMachine: StateMachine, steps: TracedProps['steps']): void {
  const versions = steps.map(({ lambda }) => `${lambda.functionArn}:*`);
  acknowledgeWildcards(stateMachine, versions, 'CDK grants a function and its versions together.');
  acknowledgeWildcards(stateMachine, ['*'], 'X-Ray and log delivery have no narrower resource.');
  recordPermissionReasons(
    stateMachine.role,
    {
      because: 'It calls this step. CDK grants a function and its versions together.',
      actions: ['lambda:InvokeFunction'],
    },
    {
      because: 'It writes its log, without the data of a run. Log delivery has no narrower resource.',
      actions: LOG_DELIVERY,
    },
    { because: 'It writes its part of the trace. X-Ray has no narrower resource.', actions: TRACING },
  );
}

const LOG_DELIVERY = [
  'logs:CreateLogDelivery',
  'logs:GetLogDelivery',
  'logs:UpdateLogDelivery',
  'logs:DeleteLogDelivery',
  'logs:ListLogDeliveries',
  'logs:PutResourcePolicy',
  'logs:DescribeResourcePolicies',
  'logs:DescribeLogGroups',
];

const TRACING = [
  'xray:PutTraceSegments',
  'xray:PutTelemetryRecords',
  'xray:GetSamplingRules',
  'xray:GetSamplingTargets',
];
