import { Duration } from 'aws-cdk-lib';
import { type Chain, Succeed } from 'aws-cdk-lib/aws-stepfunctions';
import type { Construct } from 'constructs';
import type { NodeName } from '../../src/core/names.ts';
import type { OutputsOf } from '../../src/core/step.ts';
import { createStateRefs } from '../state-ref.ts';
import {
  buildCatchAllProps,
  createMapState,
  type Failure,
  KMS_RETRY,
  VAULT_RETRY,
  Workflow,
} from '../workflow-parts.ts';
import type { RetentionSteps } from './retention-steps.ts';

type ListNodesStep = RetentionSteps['listNodes']['step'];

interface NodeState {
  readonly node: NodeName;
  readonly failure: Failure;
}

const runState = createStateRefs<OutputsOf<ListNodesStep>>();
const nodeState = createStateRefs<NodeState>();

/** Retention lists all of the account's snapshots for each node, and RDS allows only a few such calls a second. */
const NODE_CONCURRENCY = 4;

/** The workflow starts hourly and is safe to interrupt, so it times out when the next run begins. */
const MAX_RUN_DURATION = Duration.hours(1);

/**
 * Removes the sets that no rule keeps, node by node. If a node's history is damaged, its sets are kept, and the other
 * nodes go on.
 */
export const createRetentionWorkflow = (scope: Construct, steps: RetentionSteps): Workflow =>
  new Workflow(scope, 'Workflow', {
    buildFlow: (own) => buildPerNodeRetentionFlow(own, steps),
    steps: steps.all,
    timeout: MAX_RUN_DURATION,
  });

function buildPerNodeRetentionFlow(scope: Construct, steps: RetentionSteps): Chain {
  const list = steps.listNodes.task('ListNodes', { input: {}, retries: [VAULT_RETRY] });
  const retain = steps.retainNode.task('Retain', {
    input: { node: nodeState.node },
    retries: [VAULT_RETRY, KMS_RETRY],
  });
  // One node's failure is caught so that the others continue. An alarm on this Lambda's errors still reports it.
  retain.addCatch(new Succeed(scope, 'RetryNextHour'), buildCatchAllProps(nodeState.failure));
  const mapProps = {
    items: runState.listNodes.nodes,
    as: 'node',
    maxConcurrency: NODE_CONCURRENCY,
    body: retain,
  } as const;
  return list.next(createMapState(scope, 'ForEachNode', mapProps)).next(new Succeed(scope, 'Done'));
}
