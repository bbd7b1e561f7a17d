import { Duration } from 'aws-cdk-lib';
import type { IChainable } from 'aws-cdk-lib/aws-stepfunctions';
import type { Construct } from 'constructs';
import { type BlockRange, type ChainRun, type ChainRunRequest, NodeUnavailable } from '#core/chain/chain.ts';
import type { Fence } from '#core/names.ts';
import type { OutputsOf } from '#core/step.ts';
import { buildEqualsCondition, createStateRefs, executionId } from '../steps/state-ref.ts';
import {
  buildRunFlow,
  createMapState,
  KMS_RETRY,
  type RunFailures,
  VAULT_RETRY,
  Workflow,
} from '../steps/workflow-parts.ts';
import type { ChainSteps } from './steps.ts';

type Steps = {
  readonly [Name in Exclude<keyof ChainSteps, keyof Construct | 'all' | 'storeKeys'>]: ChainSteps[Name]['step'];
};

interface RunState extends OutputsOf<Steps['claimChainSlot' | 'agreeEnd' | 'planRanges' | 'sealChain']>, RunFailures {
  readonly run: ChainRunRequest;
}
interface RangeState extends OutputsOf<Steps['exportRange']> {
  readonly range: BlockRange;
  readonly run: ChainRun;
  readonly fence: Fence;
}

const runState = createStateRefs<RunState>();
const rangeState = createStateRefs<RangeState>();

/** Retries while an RPC node restarts, which takes minutes. The waits total 10 + 20 + 40 + 60 + 60 + 60 = 250 s. */
const NODE_RESTART_RETRY = {
  on: [NodeUnavailable],
  interval: Duration.seconds(10),
  backoffRate: 2,
  maxAttempts: 6,
  maxDelay: Duration.seconds(60),
} as const;

/** Long enough for 200 files, which take 7 hours on a slow node that needs 2 minutes for each. */
const MAX_RUN_DURATION = Duration.hours(12);

/** One chain backup run: agrees on an end block, exports the files one by one, and seals the history. */
export const createChainWorkflow = (scope: Construct, steps: ChainSteps, stateMachineName: string): Workflow =>
  new Workflow(scope, 'Chain', {
    buildFlow: (own) => buildChainBackupFlow(own, steps),
    steps: steps.all,
    timeout: MAX_RUN_DURATION,
    stateMachineName,
  });

function buildChainBackupFlow(scope: Construct, steps: ChainSteps): IChainable {
  const { run: requestedRun, claimChainSlot, planRanges, failure } = runState;
  const { run, fence } = claimChainSlot;
  const claimed = { input: { run, fence }, retries: [VAULT_RETRY, NODE_RESTART_RETRY] } as const;
  const exported = steps.exportRange.task('ExportFile', {
    input: { run: rangeState.run, fence: rangeState.fence, range: rangeState.range },
    retries: [VAULT_RETRY, NODE_RESTART_RETRY],
  });
  return buildRunFlow(scope, {
    claim: steps.claimChainSlot.task('LockRun', {
      input: { run: requestedRun, holder: executionId },
      retries: [VAULT_RETRY],
    }),
    isTaken: buildEqualsCondition(claimChainSlot.outcome, 'taken'),
    work: [
      steps.agreeEnd.task('AgreeOnLastBlock', claimed),
      steps.planRanges.task('PlanFiles', { input: { run, fence }, retries: [VAULT_RETRY] }),
      // Sequential, because exporting two files at once would not be faster.
      createMapState(scope, 'ForEachFile', {
        items: planRanges.ranges,
        as: 'range',
        and: { run, fence },
        maxConcurrency: 1,
        body: exported,
      }),
      steps.sealChain.task('SignManifest', { ...claimed, retries: [...claimed.retries, KMS_RETRY] }),
    ],
    recordFailure: steps.failRun.task('RecordFailure', { input: { run, fence, failure }, retries: [VAULT_RETRY] }),
    afterFailure: steps.storeKeys?.task('StoreValidatorKeys', { input: { run } }),
  });
}
