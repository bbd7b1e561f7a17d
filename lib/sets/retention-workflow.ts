import { Duration } from 'aws-cdk-lib';
import { type Chain, type StateMachine, Succeed } from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import type { NodeName } from '../../src/core/names.ts';
import type { OutputsOf } from '../../src/core/step.ts';
import { state } from '../state-ref.ts';
import { forEach, into, SHORTLY, tracedStateMachine, UNTHROTTLED } from '../workflow-parts.ts';
import type { RetentionSteps } from './retention-steps.ts';

type ListNodesStep = RetentionSteps['listNodes']['step'];

interface NodeState {
  readonly node: NodeName;
  readonly failure: { readonly Error: string; readonly Cause: string };
}

const ofRun = state<OutputsOf<ListNodesStep>>();
const ofNode = state<NodeState>();

/** Each lists the account's snapshots, and RDS allows only a few such calls a second. */
const NODES_AT_ONCE = 4;

/** It starts every hour and can be stopped at any time, so it ends when the next one begins. */
const LONGEST_RUN = Duration.hours(1);

/**
 * Removes the sets that no rule keeps, node by node. If a node's history is damaged, its sets are kept, and the other
 * nodes go on.
 */
export class RetentionWorkflow extends Construct {
  readonly stateMachine: StateMachine;

  constructor(scope: Construct, id: string, steps: RetentionSteps) {
    super(scope, id);
    this.stateMachine = tracedStateMachine(this, { flow: flow(this, steps), steps: steps.all, timeout: LONGEST_RUN });
  }
}

function flow(scope: Construct, steps: RetentionSteps): Chain {
  const list = steps.listNodes.task('List the nodes', { input: {}, retries: [SHORTLY] });
  const retain = steps.retainNode.task('Retain', { input: { node: ofNode.node }, retries: [SHORTLY, UNTHROTTLED] });
  // An alarm counts this Lambda's errors, so none is lost here.
  retain.addCatch(new Succeed(scope, 'Left to the next hour'), into(ofNode.failure));
  const ofEach = { items: ofRun.listNodes.nodes, as: 'node', atOnce: NODES_AT_ONCE, body: retain } as const;
  return list.next(forEach(scope, 'Node by node', ofEach)).next(new Succeed(scope, 'Done'));
}
