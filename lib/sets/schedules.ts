import { Stack, TimeZone } from 'aws-cdk-lib';
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import {
  ContextAttribute,
  type IScheduleTarget,
  Schedule,
  ScheduleExpression,
  ScheduleTargetInput,
  TimeWindow,
} from 'aws-cdk-lib/aws-scheduler';
import { Queue, QueueEncryption } from 'aws-cdk-lib/aws-sqs';
import type { StateMachine } from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import { getCheckedTimeOfDay, toCron } from '#core/time/cron.ts';
import { toRecordedSchedule } from '#core/time/recorded-schedule.ts';
import { acknowledge } from '../permissions/acknowledge.ts';
import { addRolePermission, allowStartingExecutions, formatArn } from '../permissions/grants.ts';

/** A node with scheduled runs. `run` is their input without the slot. */
export interface ScheduledNode {
  readonly run: { readonly network: string; readonly node: string };
  readonly everySeconds: number;
  readonly at?: string | undefined;
  readonly enabled: boolean;
}

export interface SchedulesProps {
  readonly stateMachine: StateMachine;
  readonly nodes: readonly ScheduledNode[];
  /** IANA time zone in which days and hours are counted. */
  readonly timeZone: string;
}

/**
 * EventBridge retries a start for one hour; after that, the next run is more useful than a late one. 185 is the maximum
 * retry count, and the hour runs out first.
 */
const RETRY = { maximumEventAgeInSeconds: 3600, maximumRetryAttempts: 185 } as const;

/** One schedule for each node. Starts that fail for an hour go to the dead-letter queue. */
export class Schedules extends Construct {
  readonly deadLetters: Queue;
  readonly all: readonly Schedule[];
  readonly role: Role;

  constructor(scope: Construct, id: string, { stateMachine, nodes, timeZone }: SchedulesProps) {
    super(scope, id);
    this.deadLetters = createDeadLetterQueue(this);
    this.role = createSchedulerRole(this, stateMachine, this.deadLetters);
    this.all = nodes.map(
      ({ run, everySeconds, at, enabled }) =>
        new Schedule(this, run.node, {
          description: `Ledgerhold: backup of ${run.node} in ${run.network}`,
          schedule: buildCronExpression(everySeconds, timeZone, at),
          target: this.#createStartTarget(stateMachine, {
            ...run,
            slot: ContextAttribute.scheduledTime,
            reason: 'schedule',
            // A chain's schedule only polls, and its run takes no such field.
            ...('components' in run && {
              schedule: toRecordedSchedule({ enabled, everySeconds, timeZone }),
              at: getCheckedTimeOfDay(everySeconds, at),
            }),
          }),
          // The slot is this exact time, so a flexible window would only make the run late.
          timeWindow: TimeWindow.off(),
          enabled,
        }),
    );
  }

  #createStartTarget({ stateMachineArn }: StateMachine, run: object): IScheduleTarget {
    return {
      bind: () => ({
        arn: stateMachineArn,
        role: this.role,
        input: ScheduleTargetInput.fromObject({ run }),
        retryPolicy: RETRY,
        deadLetterConfig: { arn: this.deadLetters.queueArn },
      }),
    };
  }
}

function buildCronExpression(everySeconds: number, timeZone: string, at?: string): ScheduleExpression {
  const { minute, hour, day, weekDay } = toCron(everySeconds, at);
  return ScheduleExpression.expression(`cron(${minute} ${hour} ${day} * ${weekDay} *)`, TimeZone.of(timeZone));
}

function createDeadLetterQueue(scope: Construct): Queue {
  const queue = new Queue(scope, 'DeadLetters', { encryption: QueueEncryption.SQS_MANAGED, enforceSSL: true });
  const reason = 'It is the dead-letter queue. Only a person reads it.';
  acknowledge(queue, 'AwsSolutions-SQS3', reason);
  return queue;
}

/** EventBridge's role, which can only start runs, and the step that starts missing ones. Schedules of others cannot use it. */
function createSchedulerRole(scope: Construct, { stateMachineArn }: StateMachine, { queueArn }: Queue): Role {
  const { account } = Stack.of(scope);
  const group = formatArn(scope, 'scheduler', 'schedule-group/default');
  const role = new Role(scope, 'Role', {
    assumedBy: new ServicePrincipal('scheduler.amazonaws.com', {
      conditions: { StringEquals: { 'aws:SourceAccount': account, 'aws:SourceArn': group } },
    }),
  });
  allowStartingExecutions(role, [stateMachineArn], 'It starts the runs that are due.');
  addRolePermission(role, {
    because: 'Starts that failed for an hour go to this queue, where an alarm sees them.',
    actions: ['sqs:SendMessage'],
    resources: [queueArn],
  });
  return role;
}
