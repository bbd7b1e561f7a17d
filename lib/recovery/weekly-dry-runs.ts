import { Duration } from 'aws-cdk-lib';
import { CfnSchedule } from 'aws-cdk-lib/aws-scheduler';
import type { ITopic } from 'aws-cdk-lib/aws-sns';
import {
  Choice,
  Condition,
  type IChainable,
  JsonPath,
  Pass,
  Result,
  Succeed,
  TaskInput,
} from 'aws-cdk-lib/aws-stepfunctions';
import { LambdaInvoke } from 'aws-cdk-lib/aws-stepfunctions-tasks';
import { Construct } from 'constructs';
import type { advanceRecovery } from '#core/restore/workflow.ts';
import { buildNotification } from '#core/restore/workflow-notification.ts';
import { createScheduleRole } from '../steps/schedule-starts.ts';
import type { StepLambda } from '../steps/step-lambda.ts';
import { createTracedStateMachine } from '../steps/workflow-parts.ts';
import { createPublishTask, grantNotification, ORIGIN } from './notifications.ts';

type RecoveryStep = StepLambda<typeof advanceRecovery>;

/** 1 + 2 + 4 = 7 minutes, which outlasts a deployment. */
const RETRY = { errors: ['States.ALL'], interval: Duration.minutes(1), backoffRate: 2, maxAttempts: 3 };

const NOT_RUN = buildNotification('WEEKLY DRY RUN FAILED', [
  'The Lambda of the recovery workflow has failed repeatedly, so a recovery by the workflow may fail too.',
  'Start a dry run in the recovery workflow, and read the Lambda’s log.',
  ORIGIN,
]);

/**
 * Makes the weekly dry runs with the recovery workflow's Lambda and role. IAM cannot limit an execution's input, so the
 * schedule may start only this state machine, which ignores its input and can only check.
 */
export class WeeklyDryRuns extends Construct {
  constructor(scope: Construct, id: string, step: RecoveryStep, topic: ITopic) {
    super(scope, id);
    const flow = buildFlow(this, step, topic);
    const { role, stateMachineArn } = createTracedStateMachine(this, {
      flow,
      steps: [step],
      timeout: Duration.hours(23),
    });
    grantNotification(role, topic);

    const { roleArn } = createScheduleRole(this, {
      because: 'The schedule starts the weekly dry runs, which cannot start a recovery.',
      actions: ['states:StartExecution'],
      resources: [stateMachineArn],
    });
    new CfnSchedule(this, 'Schedule', {
      description: 'Makes the weekly dry runs that are due, and repeats those that have failed',
      scheduleExpression: 'cron(30 7 * * ? *)',
      flexibleTimeWindow: { mode: 'OFF' },
      target: {
        arn: stateMachineArn,
        roleArn,
        input: '{}',
        retryPolicy: { maximumRetryAttempts: 3, maximumEventAgeInSeconds: 3600 },
      },
    });
  }
}

/** Each invocation checks one node. A result without `after` is the last. */
function buildFlow(scope: Construct, { lambda }: RecoveryStep, topic: ITopic): IChainable {
  const check = new LambdaInvoke(scope, 'CheckNextNode', {
    lambdaFunction: lambda,
    payload: TaskInput.fromObject({ execution: JsonPath.executionId, after: JsonPath.stringAt('$.after') }),
    payloadResponseOnly: true,
    retryOnServiceExceptions: false,
  });
  const hasMore = new Choice(scope, 'HasMore')
    .when(Condition.isPresent('$.after'), check)
    .otherwise(new Succeed(scope, 'Done'));
  const hasFailed = new Choice(scope, 'HasFailed');
  hasFailed
    .when(Condition.isPresent('$.notification'), createPublishTask(scope, topic).next(hasMore))
    .otherwise(hasMore);

  const notRun = new Pass(scope, 'NotRun', { result: Result.fromObject({ notification: NOT_RUN }) });
  check.addRetry(RETRY).addCatch(notRun.next(hasFailed));
  return new Pass(scope, 'Start', { result: Result.fromObject({ after: '' }) }).next(check).next(hasFailed);
}
