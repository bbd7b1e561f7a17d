import { Stack } from 'aws-cdk-lib';
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import { CfnSchedule } from 'aws-cdk-lib/aws-scheduler';
import type { StateMachine } from 'aws-cdk-lib/aws-stepfunctions';
import type { Construct } from 'constructs';
import { addRolePermission, type Grant } from '../permissions/grants.ts';

/** Creates a role for EventBridge Scheduler with a single permission. */
export function createScheduleRole(scope: Construct, grant: Grant): Role {
  const role = new Role(scope, 'ScheduleRole', {
    assumedBy: new ServicePrincipal('scheduler.amazonaws.com', {
      conditions: { StringEquals: { 'aws:SourceAccount': Stack.of(scope).account } },
    }),
  });
  addRolePermission(role, grant);
  return role;
}

/** Starts a state machine every hour. `because`: why the schedule's role may do so. */
export const scheduleHourlyExecution = (scope: Construct, machine: StateMachine, purpose: SchedulePurpose): Role =>
  scheduleHourlyCall(scope, 'states:StartExecution', machine.stateMachineArn, purpose);

interface SchedulePurpose {
  readonly description: string;
  readonly because: string;
  /** JSON. Default: an empty object. */
  readonly input?: string;
  /** Default: the scope of its role. */
  readonly scheduleScope?: Construct;
  /** Default: a new role. */
  readonly sharedRole?: Role;
}

/** Calls the target `arn` every hour. `action`: the permission that this needs. */
export function scheduleHourlyCall(
  scope: Construct,
  action: string,
  arn: string,
  { description, because, input = '{}', scheduleScope = scope, sharedRole }: SchedulePurpose,
): Role {
  const grant: Grant = { because, actions: [action], resources: [arn] };
  if (sharedRole !== undefined) addRolePermission(sharedRole, grant);
  const role = sharedRole ?? createScheduleRole(scope, grant);

  new CfnSchedule(scheduleScope, 'Schedule', {
    description,
    scheduleExpression: 'rate(1 hour)',
    flexibleTimeWindow: { mode: 'OFF' },
    target: {
      arn,
      roleArn: role.roleArn,
      input,
      // Retry for only 30 minutes: the next hourly start does the same work.
      retryPolicy: { maximumRetryAttempts: 3, maximumEventAgeInSeconds: 1800 },
    },
  });
  return role;
}
