import { Duration } from 'aws-cdk-lib';
import { Choice, type IChainable, Succeed } from 'aws-cdk-lib/aws-stepfunctions';
import type { Construct } from 'constructs';
import { StepFunctionsUnavailable } from '#core/aws/executions.ts';
import type { MemberId } from '#core/members/members.ts';
import type { OutputsOf } from '#core/step.ts';
import type { listMembers } from '#lambdas/list-members/contract.ts';
import type { startDeliveries } from '#lambdas/start-deliveries/contract.ts';
import { buildIsTrueCondition, createStateRefs } from '../steps/state-ref.ts';
import type { StepLambda } from '../steps/step-lambda.ts';
import { createMapState, VAULT_RETRY, Workflow } from '../steps/workflow-parts.ts';

export interface DeliverySteps {
  readonly listMembers: StepLambda<typeof listMembers>;
  readonly startDeliveries: StepLambda<typeof startDeliveries>;
}

interface PageState {
  readonly page: MemberId[];
}

const runState = createStateRefs<OutputsOf<typeof listMembers>>();
const pageState = createStateRefs<PageState>();

/** A page starts 40 executions. In most Regions Step Functions allows a burst of 800 starts, then 150 a second. */
const PAGE_CONCURRENCY = 4;

/** Retries while Step Functions throttles the account. The waits total at most 1 + 2 + 4 + 8 + 16 = 31 s. */
const STEP_FUNCTIONS_RETRY = {
  on: [StepFunctionsUnavailable],
  interval: Duration.seconds(1),
  backoffRate: 2,
  maxAttempts: 5,
} as const;

/** The workflow starts hourly, so a run times out when the next one begins. */
const MAX_RUN_DURATION = Duration.hours(1);

/** Finds the members with missing files, and starts a separate delivery for each, so that none waits for another. */
export const createDeliveryWorkflow = (scope: Construct, steps: DeliverySteps, stateMachineName: string): Workflow =>
  new Workflow(scope, 'Deliveries', {
    buildFlow: (own) => buildDeliveryFanOutFlow(own, steps),
    steps: [steps.listMembers, steps.startDeliveries],
    timeout: MAX_RUN_DURATION,
    stateMachineName,
  });

function buildDeliveryFanOutFlow(scope: Construct, steps: DeliverySteps): IChainable {
  const list = steps.listMembers.task('ListMembersBehind', { input: {}, retries: [VAULT_RETRY] });
  const start = steps.startDeliveries.task('StartDeliveries', {
    input: { page: pageState.page },
    retries: [STEP_FUNCTIONS_RETRY],
  });
  const pages = createMapState(scope, 'ForEachPage', {
    items: runState.listMembers.pages,
    as: 'page',
    maxConcurrency: PAGE_CONCURRENCY,
    body: start,
  });
  const hasMore = new Choice(scope, 'HasMoreMembers').when(buildIsTrueCondition(runState.listMembers.more), list);
  return list.next(pages).next(hasMore.otherwise(new Succeed(scope, 'Done')));
}
