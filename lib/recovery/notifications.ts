import { Aws, Duration } from 'aws-cdk-lib';
import { EventField, Rule, RuleTargetInput } from 'aws-cdk-lib/aws-events';
import { SfnStateMachine } from 'aws-cdk-lib/aws-events-targets';
import { type IRole, Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import type { ITopic } from 'aws-cdk-lib/aws-sns';
import { type Chain, type IStateMachine, JsonPath, Pass, TaskInput } from 'aws-cdk-lib/aws-stepfunctions';
import { SnsPublish } from 'aws-cdk-lib/aws-stepfunctions-tasks';
import { Construct } from 'constructs';
import { describeOrigin } from '#core/checks/messages.ts';
import { buildChatMessage, buildNotification } from '#core/restore/workflow-notification.ts';
import {
  addRolePermission,
  buildViaServiceCondition,
  formatArn,
  recordPermissionReasons,
} from '../permissions/grants.ts';
import { createTracedStateMachine } from '../steps/workflow-parts.ts';

/** For a notification with a fixed text. The others name their execution’s ARN. */
export const ORIGIN = describeOrigin({ account: Aws.ACCOUNT_ID, region: Aws.REGION });

/** Publishes the `notification` of the state's input. */
export function createPublishTask(scope: Construct, topic: ITopic): SnsPublish {
  const task = new SnsPublish(scope, 'Notify', {
    topic,
    subject: JsonPath.stringAt('$.notification.subject'),
    message: TaskInput.fromJsonPathAt('$.notification.message'),
    messagePerSubscriptionType: true,
    resultPath: JsonPath.DISCARD,
  });
  task.addRetry({ maxAttempts: 3 });
  return task;
}

export function grantNotification(role: IRole, topic: ITopic): void {
  recordPermissionReasons(role, { because: 'It reports how a recovery has ended.', actions: ['sns:Publish'] });
  addRolePermission(role as Role, {
    because: 'SNS encrypts a message with the permissions of its publisher. The key of an imported topic is not known.',
    actions: ['kms:Decrypt', 'kms:GenerateDataKey'],
    resources: [topic.masterKey?.keyArn ?? formatArn(role, 'kms', 'key/*')],
    conditions: buildViaServiceCondition(role, 'sns'),
  });
}

/**
 * Reports the executions that cannot report their own end: those that are stopped, time out, or hit a limit of Step
 * Functions. A rule alone could publish only one format, and would need a statement in the policy of an imported topic.
 */
export class AbortedRecoveryNotice extends Construct {
  constructor(scope: Construct, id: string, recovery: IStateMachine, topic: ITopic) {
    super(scope, id);
    const notice = createTracedStateMachine(this, {
      flow: buildMessageStates(this).next(createPublishTask(this, topic)),
      steps: [],
      timeout: Duration.minutes(5),
    });
    grantNotification(notice.role, topic);
    const role = new Role(this, 'Starter', { assumedBy: new ServicePrincipal('events.amazonaws.com') });
    const input = RuleTargetInput.fromObject({
      status: EventField.fromPath('$.detail.status'),
      execution: EventField.fromPath('$.detail.executionArn'),
    });
    const source = { source: ['aws.states'], detailType: ['Step Functions Execution Status Change'] };
    const ends = {
      Stopped: { status: ['ABORTED', 'TIMED_OUT'] },
      Broken: { status: ['FAILED'], error: [{ prefix: 'States.' }] },
    };
    for (const [name, end] of Object.entries(ends))
      new Rule(this, name, {
        eventPattern: { ...source, detail: { stateMachineArn: [recovery.stateMachineArn], ...end } },
        targets: [new SfnStateMachine(notice, { role, input })],
      });
    recordPermissionReasons(role, {
      because: 'It reports a recovery that has ended without a result.',
      actions: ['states:StartExecution'],
    });
  }
}

/** The message is JSON within JSON, which an intrinsic function cannot escape, so each state encodes one level. */
function buildMessageStates(scope: Construct): Chain {
  const { subject } = buildNotification('STOPPED', []);
  const text = JsonPath.format(
    'The execution {} has ended with {}, and without a result. Its recovery may be unfinished, with the node stopped and its backups paused. A dry run shows the input that continues it.',
    JsonPath.stringAt('$.execution'),
    JsonPath.stringAt('$.status'),
  );
  const encode = (path: string) => JsonPath.jsonToString(JsonPath.objectAt(path));
  const byProtocol = { default: JsonPath.stringAt('$.content.description'), https: encode('$') };
  return new Pass(scope, 'Describe', { parameters: buildChatMessage(subject, text) })
    .next(new Pass(scope, 'AddMail', { parameters: byProtocol }))
    .next(new Pass(scope, 'Encode', { parameters: { notification: { subject, message: encode('$') } } }));
}
