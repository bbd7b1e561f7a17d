import { Duration } from 'aws-cdk-lib';
import { type IChainable, type StateMachine, Succeed } from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import { StepFunctionsUnavailable } from '../../src/core/executions.ts';
import type { MemberId } from '../../src/core/members/members.ts';
import type { OutputsOf } from '../../src/core/step.ts';
import { isTrue, state } from '../state-ref.ts';
import { forEach, SHORTLY, tracedStateMachine, whether } from '../workflow-parts.ts';
import type { ListMembers } from './list-members.ts';
import type { StartDeliveries } from './start-deliveries.ts';

export interface DeliverySteps {
  readonly listMembers: ListMembers;
  readonly startDeliveries: StartDeliveries;
}

interface PageState {
  readonly page: MemberId[];
}

const ofRun = state<OutputsOf<ListMembers['step']>>();
const ofPage = state<PageState>();

/** Each page has forty starts. In most Regions Step Functions allows an account 800 at once, and then 150 a second. */
const PAGES_AT_ONCE = 4;

/** At most 1 + 2 + 4 + 8 + 16 = 31 s, enough for AWS to end the throttling of an account. */
const THROTTLED = {
  on: [StepFunctionsUnavailable],
  interval: Duration.seconds(1),
  backoffRate: 2,
  maxAttempts: 5,
} as const;

/** The next one starts after an hour. */
const LONGEST_RUN = Duration.hours(1);

/** Finds the members that lack files, and starts a delivery to each, so that none waits for another. */
export class DeliveryWorkflow extends Construct {
  readonly stateMachine: StateMachine;

  constructor(scope: Construct, id: string, steps: DeliverySteps, stateMachineName?: string) {
    super(scope, id);
    this.stateMachine = tracedStateMachine(this, {
      flow: flow(this, steps),
      steps: [steps.listMembers, steps.startDeliveries],
      timeout: LONGEST_RUN,
      stateMachineName,
    });
  }
}

function flow(scope: Construct, steps: DeliverySteps): IChainable {
  const list = steps.listMembers.task('Look who lacks something', { input: {}, retries: [SHORTLY] });
  const start = steps.startDeliveries.task('Start their deliveries', {
    input: { page: ofPage.page },
    retries: [THROTTLED],
  });
  const ofEach = { items: ofRun.listMembers.pages, as: 'page', atOnce: PAGES_AT_ONCE, body: start } as const;
  const isThereMore = whether(scope, 'Are there others?', isTrue(ofRun.listMembers.more));
  return list.next(forEach(scope, 'Page by page', ofEach)).next(isThereMore(list, new Succeed(scope, 'Done')));
}
