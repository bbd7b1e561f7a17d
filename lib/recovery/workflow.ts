import { CfnOutput, Duration, Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import type { ITopic } from 'aws-cdk-lib/aws-sns';
import {
  Choice,
  Condition,
  Fail,
  type IChainable,
  JsonPath,
  Pass,
  Result,
  Succeed,
  TaskInput,
  Timeout,
  Wait,
  WaitTime,
} from 'aws-cdk-lib/aws-stepfunctions';
import { LambdaInvoke } from 'aws-cdk-lib/aws-stepfunctions-tasks';
import { Construct } from 'constructs';
import { CONFIG_OUTPUT, getRecoveryMachineName } from '#core/aws/deployed-names.ts';
import { getProbeName } from '#core/aws/probe.ts';
import { advanceRecovery, type WorkflowReport } from '#core/restore/workflow.ts';
import { buildNotification } from '#core/restore/workflow-notification.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { buildEcsPermissions } from '../operator/ecs-deployment.ts';
import { hasEksNode } from '../operator/eks-deployment.ts';
import { grantOperator } from '../operator/grants.ts';
import { PublishedConfig } from '../operator/published-config.ts';
import { listGrantedDatabases } from '../operator/restore-grants.ts';
import { addRolePermission, allowInvoking, formatArn } from '../permissions/grants.ts';
import type { LedgerBackup } from '../sets/ledger-backup.ts';
import { StepLambda } from '../steps/step-lambda.ts';
import { createTracedStateMachine } from '../steps/workflow-parts.ts';
import type { Storage } from '../storage/storage.ts';
import { AbortedRecoveryNotice, createPublishTask, grantNotification, ORIGIN } from './notifications.ts';
import type { RecoveryScope } from './scope.ts';
import { WeeklyDryRuns } from './weekly-dry-runs.ts';

/** An invocation yields after a minute. The rest is for a call in progress, such as one that wakes an idle probe. */
const LAMBDA_TIMEOUT = Duration.minutes(10);

/** The Lambda reports every error that it survives, so these retries are for one that has died or was not invoked. */
const RETRY = {
  errors: ['States.ALL'],
  interval: Duration.seconds(5),
  backoffRate: 2,
  maxAttempts: 8,
  maxDelay: Duration.minutes(2),
};

const INTERRUPTED = {
  status: 'FAILED',
  message: 'the Lambda of the recovery workflow has failed repeatedly, so the recovery may be unfinished',
  instructions: ['See the Lambda’s log. A dry run shows the state of the recovery, and the input that continues it.'],
  error: { name: 'ExecutionAborted', kind: 'external' },
} satisfies WorkflowReport;

/** A state machine that calls the recovery loop in a Lambda until it ends. Nothing here starts it. */
export class RecoveryWorkflow extends Construct {
  constructor(scope: Construct, id: string, { storage, watch }: LedgerBackup, recovery: RecoveryScope) {
    super(scope, id);
    const { stackName } = Stack.of(this);
    const step = new StepLambda(this, 'Loop', {
      step: advanceRecovery,
      timeout: LAMBDA_TIMEOUT,
      memoryMiB: 1024,
      environment: { STACK_NAME: stackName },
      grant: (role) => grantRecovery(role, storage, recovery),
    });
    this.node.addValidation({ validate: () => explainUnreadableConfig(Stack.of(this)) });
    const topic = watch.topics.all as ITopic;
    const stateMachine = createTracedStateMachine(this, {
      flow: buildFlow(this, step, topic),
      steps: [step],
      timeout: Duration.days(3),
      stateMachineName: getRecoveryMachineName(storage.network),
    });
    grantNotification(stateMachine.role, topic);
    new AbortedRecoveryNotice(this, 'Aborted', stateMachine, topic);
    new WeeklyDryRuns(this, 'Weekly', step, topic);
    new CfnOutput(this, 'Arn', { value: stateMachine.stateMachineArn });
  }
}

/** The Lambda reads the config as `--stack` does. */
function explainUnreadableConfig(stack: Stack): string[] {
  const all = stack.node.findAll();
  const outputs = all.filter((each) => each.node.id === CONFIG_OUTPUT && Stack.of(each) === stack);
  if (outputs.length === 1) return [];

  const problem = all.find((each) => each instanceof PublishedConfig)?.problem;
  if (problem !== undefined) return [problem];
  return [
    `\`recoveryWorkflow\` needs a stack that publishes exactly one config, and ${stack.node.path} has ${outputs.length}. Give each network its own stack, and resolve any warning about its config.`,
  ];
}

/** The permissions of `grantRestore`, without those that start the workflow or a thaw. */
function grantRecovery(role: Role, storage: Storage, { captures, nodes, secretArns, grants }: RecoveryScope): void {
  const { network } = storage;
  const logins = grants?.logins ?? new Set();
  const constructs = grants?.databases.flatMap(({ construct }) => construct ?? []);
  grantOperator(role, storage, 'restore', {
    ecs: buildEcsPermissions(role, nodes),
    hasEks: hasEksNode(nodes),
    databases: listGrantedDatabases(captures, constructs),
    logins,
    secretArns: secretArns.filter((arn) => ![...logins].some(({ secretFullArn }) => secretFullArn === arn)),
    used: grants?.used ?? [],
    isUnattended: true,
  });

  addRolePermission(role, {
    because: 'It acts only while its execution runs, and while no other holds the recovery.',
    actions: ['states:DescribeExecution'],
    resources: [formatArn(role, 'states', `execution:${getRecoveryMachineName(network)}:*`)],
  });
  const because = 'It reads databases through their probes, also those in later stacks.';
  allowInvoking(role, [formatArn(role, 'lambda', `function:${getProbeName(network, '*', sha256)}`)], because);
}

function buildFlow(scope: Construct, { lambda }: StepLambda<typeof advanceRecovery>, topic: ITopic): IChainable {
  const hasStatus = (status: string) => Condition.stringEquals('$.status', status);
  const end = new Choice(scope, 'HowEnded')
    .when(hasStatus('RECOVERED'), new Succeed(scope, 'Recovered', { outputPath: '$.report' }))
    .when(hasStatus('UNDONE'), new Succeed(scope, 'Undone', { outputPath: '$.report' }))
    .when(hasStatus('ABANDONED'), new Succeed(scope, 'Abandoned', { outputPath: '$.report' }))
    .when(hasStatus('CHECKED'), new Succeed(scope, 'DryRunEnded', { outputPath: '$.report' }))
    .when(hasStatus('WAITING'), new Fail(scope, 'WaitsForPerson', { errorPath: '$.error', causePath: '$.cause' }))
    .otherwise(new Fail(scope, 'Failed', { errorPath: '$.error', causePath: '$.cause' }));
  const notify = createPublishTask(scope, topic);
  // The result must not be lost with its notification.
  notify.addCatch(end, { resultPath: '$.notifyError' }).next(end);
  const interrupted = new Pass(scope, 'Interrupted', {
    result: Result.fromObject({
      status: INTERRUPTED.status,
      error: INTERRUPTED.error.name,
      cause: JSON.stringify(INTERRUPTED),
      notification: buildNotification(INTERRUPTED.status, [INTERRUPTED.message, ...INTERRUPTED.instructions, ORIGIN]),
    }),
  });
  const advance = new LambdaInvoke(scope, 'Advance', {
    lambdaFunction: lambda,
    payload: TaskInput.fromObject({
      execution: JsonPath.executionId,
      input: JsonPath.objectAt('$$.Execution.Input'),
      previous: JsonPath.entirePayload,
    }),
    payloadResponseOnly: true,
    retryOnServiceExceptions: false,
    // Longer than the Lambda's, so that a retry never overlaps it.
    taskTimeout: Timeout.duration(LAMBDA_TIMEOUT.plus(Duration.minutes(1))),
  });
  // After this error the invocation may still be running.
  advance.addRetry({ errors: ['Lambda.ClientExecutionTimeoutException'], interval: LAMBDA_TIMEOUT, backoffRate: 1 });
  advance.addRetry(RETRY).addCatch(interrupted.next(notify));
  const wait = new Wait(scope, 'Wait', { time: WaitTime.secondsPath('$.waitSeconds') });
  const isRunning = new Choice(scope, 'IsRunning').when(hasStatus('RUNNING'), wait.next(advance)).otherwise(notify);
  const start = new Pass(scope, 'Start', { result: Result.fromObject({ failures: 0, warnings: [] }) });
  return start.next(advance).next(isRunning);
}
