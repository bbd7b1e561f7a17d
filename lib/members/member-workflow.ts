import { Duration } from 'aws-cdk-lib';
import { type IChainable, type StateMachine, Succeed } from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import type { MemberId } from '../../src/core/members/members.ts';
import type { OutputsOf } from '../../src/core/step.ts';
import { isTrue, state } from '../state-ref.ts';
import { SHORTLY, tracedStateMachine, whether } from '../workflow-parts.ts';
import type { DeliverMember } from './deliver-member.ts';

export interface MemberSteps {
  readonly deliverMember: DeliverMember;
}

interface RunState extends OutputsOf<DeliverMember['step']> {
  readonly member: MemberId;
}

const ofRun = state<RunState>();

/** A day of turns of 9 minutes stays below the 25,000 events of an execution. The next one delivers the rest. */
const LONGEST_RUN = Duration.hours(24);

/** Delivers to one member, turn after turn, until it lacks nothing or its store fails or refuses. */
export class MemberWorkflow extends Construct {
  readonly stateMachine: StateMachine;

  constructor(scope: Construct, id: string, steps: MemberSteps, stateMachineName?: string) {
    super(scope, id);
    this.stateMachine = tracedStateMachine(this, {
      flow: flow(this, steps),
      steps: [steps.deliverMember],
      timeout: LONGEST_RUN,
      stateMachineName,
    });
  }
}

function flow(scope: Construct, { deliverMember }: MemberSteps): IChainable {
  const { member, deliverMember: delivered } = ofRun;
  const deliver = deliverMember.task('Deliver what it lacks', { input: { member }, retries: [SHORTLY] });
  const isThereMore = whether(scope, 'Is there more?', isTrue(delivered.more));
  return deliver.next(isThereMore(deliver, new Succeed(scope, 'Done')));
}
