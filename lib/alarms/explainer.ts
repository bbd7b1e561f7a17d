import { Duration, Lazy, Stack } from 'aws-cdk-lib';
import { Rule } from 'aws-cdk-lib/aws-events';
import { LambdaFunction as LambdaTarget } from 'aws-cdk-lib/aws-events-targets';
import type { Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda';
import type { ILogGroup } from 'aws-cdk-lib/aws-logs';
import type { StateMachine } from 'aws-cdk-lib/aws-stepfunctions';
import type { Construct } from 'constructs';
import type { AlarmName } from '#core/alarms/alarms.ts';
import { getAlarmName, getNamePrefix } from '#core/aws/deployed-names.ts';
import { type AlarmLogs, type AlarmSite, explainAlarm } from '#lambdas/explain-alarm/contract.ts';
import { addRolePermission, formatArn } from '../permissions/grants.ts';
import { StepLambda } from '../steps/step-lambda.ts';

/**
 * The function that sends the cause and the remedy when an alarm is raised. It is separate from the watchdog, whose
 * silence it reports too. One rule serves all stacks of the network in this account and Region.
 */
export class AlarmExplainer extends StepLambda<typeof explainAlarm> {
  readonly #logs: AlarmLogs = {};

  /** `part`: the segments that distinguish the names of a second vault's alarms. Empty in the first account. */
  constructor(scope: Construct, network: string, part: readonly string[], messageTopicArn: string) {
    super(scope, 'Explainer', {
      step: explainAlarm,
      timeout: Duration.minutes(5),
      environment: {
        MESSAGE_TOPIC: messageTopicArn,
        ALARM_SITE: Lazy.string({ produce: () => Stack.of(this).toJsonString(this.#describeSite(network, part)) }),
      },
    });
    this.#allowSearching(this.lambda.logGroup);
    // Other stacks import from this one, so their workflows are known by their fixed names.
    if (part.length === 0) this.#allowReadingExecutions(`${getNamePrefix(network)}*`);

    new Rule(this, 'Rule', {
      eventPattern: {
        source: ['aws.cloudwatch'],
        detailType: ['CloudWatch Alarm State Change'],
        detail: { alarmName: [{ prefix: getAlarmName(network, ...part, '') }], state: { value: ['ALARM'] } },
      },
      targets: [new LambdaTarget(this.lambda)],
    });
  }

  /** Says which functions log the cause of an alarm. They must be in this stack. */
  addLogs(alarm: AlarmName, ...functions: readonly LambdaFunction[]): void {
    this.#logs[alarm] = functions.map(({ logGroup }) => logGroup.logGroupName);
    for (const { logGroup } of functions) this.#allowSearching(logGroup);
  }

  /** For a workflow of this stack that an alarm watches, and that has no fixed name. */
  addWorkflow({ stateMachineName }: StateMachine): void {
    this.#allowReadingExecutions(stateMachineName);
  }

  #describeSite(network: string, part: readonly string[]): AlarmSite {
    const stack = part.length === 0 ? Stack.of(this).stackName : undefined;
    return { network, part: [...part], stack, logs: this.#logs, ownLog: this.lambda.logGroup.logGroupName };
  }

  #allowSearching({ logGroupArn, logGroupName }: ILogGroup): void {
    addRolePermission(this.role, {
      because: 'It reads the cause of an alarm from a function’s log, and from its own what it has reported.',
      actions: ['logs:FilterLogEvents'],
      // A log group has two ARNs, with and without `:*`.
      resources: [logGroupArn, formatArn(this, 'logs', `log-group:${logGroupName}`)],
    });
  }

  #allowReadingExecutions(name: string): void {
    addRolePermission(this.role, {
      because: 'It reads the cause of an alarm from the failed executions of the network’s workflows.',
      actions: ['states:ListExecutions', 'states:DescribeExecution'],
      resources: [formatArn(this, 'states', `stateMachine:${name}`), formatArn(this, 'states', `execution:${name}:*`)],
    });
  }
}
