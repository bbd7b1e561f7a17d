import type { StateMachine } from 'aws-cdk-lib/aws-stepfunctions';
import type { AnyStep } from '../src/core/step.ts';
import { acknowledgeWildcards } from './acknowledge-wildcards.ts';
import { recordPermissionReasons } from './grants.ts';
import type { StepLambda } from './step-lambda.ts';

/** Records the reasons for the permissions that CDK adds to a state machine's role. */
export function recordStateMachinePermissionReasons(
  stateMachine: StateMachine,
  steps: readonly Pick<StepLambda<AnyStep>, 'lambda'>[],
): void {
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
