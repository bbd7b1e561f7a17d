import { CfnOutput, Duration } from 'aws-cdk-lib';
import { type Chain, Succeed } from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import type { NodeName } from '#core/names.ts';
import { COPY_REMOVER_OUTPUT } from '#core/restore/database-copy.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import type { OutputsOf } from '#core/step.ts';
import type { RetainPolicy } from '#lambdas/retain-node/contract.ts';
import { scheduleHourlyExecution } from '../steps/schedule-starts.ts';
import { createStateRefs } from '../steps/state-ref.ts';
import {
  buildCatchAllProps,
  createMapState,
  type Failure,
  KMS_RETRY,
  RDS_RETRY,
  VAULT_RETRY,
  Workflow,
} from '../steps/workflow-parts.ts';
import type { Storage } from '../storage/storage.ts';
import { RetentionSteps } from './retention-steps.ts';

/** The retention of a whole vault. It runs every hour, so that the next run finds room in the snapshot quota. */
export class Retention extends Construct {
  readonly steps: RetentionSteps;
  readonly workflow: Workflow;

  constructor(scope: Construct, id: string, storage: Storage, policy: RetainPolicy) {
    super(scope, id);
    this.steps = new RetentionSteps(this, 'Steps', storage, policy);
    this.workflow = new Workflow(this, 'Workflow', {
      buildFlow: (own) => buildPerNodeRetentionFlow(own, this.steps),
      steps: this.steps.all,
      timeout: MAX_RUN_DURATION,
    });
    const { stateMachine } = this.workflow;
    scheduleHourlyExecution(this, stateMachine, {
      description: `Ledgerhold: retention of ${storage.network}`,
      because: 'The schedule starts retention.',
    });
    new CfnOutput(this, 'Arn', { value: stateMachine.stateMachineArn });
    new CfnOutput(this, COPY_REMOVER_OUTPUT, { value: this.steps.retainNode.lambda.functionName });
  }
}

type ListNodesStep = RetentionSteps['listNodes']['step'];

interface NodeState {
  readonly node: NodeName;
  readonly failure: Failure;
}

const runState = createStateRefs<OutputsOf<ListNodesStep>>();
const nodeState = createStateRefs<NodeState>();

/** Few, because the whole account shares the rate limit of RDS. */
const NODE_CONCURRENCY = 4;

/** The workflow starts hourly and is safe to interrupt, so it times out when the next run begins. */
const MAX_RUN_DURATION = Duration.hours(1);

/**
 * Removes the sets that no rule keeps, and expired database copies, node by node. If a node's history is damaged, its
 * sets are kept, and the other nodes go on.
 */
function buildPerNodeRetentionFlow(scope: Construct, steps: RetentionSteps): Chain {
  const list = steps.listNodes.task('ListNodes', { input: {}, retries: [VAULT_RETRY] });
  const retain = steps.retainNode.task('Retain', {
    input: { node: nodeState.node },
    retries: [VAULT_RETRY, KMS_RETRY, { ...RDS_RETRY, on: [SnapshotsUnavailable] }],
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
