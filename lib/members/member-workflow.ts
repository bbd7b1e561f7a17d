import { Duration } from 'aws-cdk-lib';
import { Choice, type IChainable, Succeed } from 'aws-cdk-lib/aws-stepfunctions';
import type { Construct } from 'constructs';
import type { MemberId } from '#core/members/members.ts';
import type { OutputsOf } from '#core/step.ts';
import type { deliverMember } from '#lambdas/deliver-member/contract.ts';
import { buildIsTrueCondition, createStateRefs } from '../steps/state-ref.ts';
import type { StepLambda } from '../steps/step-lambda.ts';
import { VAULT_RETRY, Workflow } from '../steps/workflow-parts.ts';

interface RunState extends OutputsOf<typeof deliverMember> {
  readonly member: MemberId;
}

const runState = createStateRefs<RunState>();

/** A day of 9-minute invocations stays below the limit of 25,000 history events. The next run delivers the rest. */
const MAX_RUN_DURATION = Duration.hours(24);

/** Invokes the delivery step for one member until no file is missing, or the member's storage fails or refuses. */
export const createMemberWorkflow = (
  scope: Construct,
  step: StepLambda<typeof deliverMember>,
  stateMachineName: string,
): Workflow =>
  new Workflow(scope, 'Member', {
    buildFlow: (own) => buildDeliverUntilDoneLoop(own, step),
    steps: [step],
    timeout: MAX_RUN_DURATION,
    stateMachineName,
  });

function buildDeliverUntilDoneLoop(scope: Construct, step: StepLambda<typeof deliverMember>): IChainable {
  const { member, deliverMember: delivered } = runState;
  const deliver = step.task('DeliverMissingFiles', { input: { member }, retries: [VAULT_RETRY] });
  const hasMore = new Choice(scope, 'HasMoreFiles').when(buildIsTrueCondition(delivered.more), deliver);
  return deliver.next(hasMore.otherwise(new Succeed(scope, 'Done')));
}
