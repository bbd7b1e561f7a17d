import { Duration } from 'aws-cdk-lib';
import { Choice, type IChainable, type Map as MapState } from 'aws-cdk-lib/aws-stepfunctions';
import type { Construct } from 'constructs';
import { EcsUnavailable } from '#core/aws/dump-task.ts';
import { SecretsUnavailable } from '#core/sets/identities-secret.ts';
import type { Run, RunRequest, Ticket } from '#core/sets/run.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import { DatabaseBusy, RdsUnavailable } from '#core/snapshots/rds.ts';
import type { Turn } from '#core/snapshots/turns.ts';
import type { OutputsOf } from '#core/step.ts';
import { buildEqualsCondition, buildIsTrueCondition, createStateRefs, executionId } from '../steps/state-ref.ts';
import {
  buildRunFlow,
  createMapState,
  createWait,
  KMS_RETRY,
  RDS_RETRY,
  type RunFailures,
  VAULT_RETRY,
  Workflow,
} from '../steps/workflow-parts.ts';
import type { BackupSteps } from './backup-steps.ts';

type Steps = { readonly [Name in Exclude<keyof BackupSteps, keyof Construct | 'all'>]: BackupSteps[Name]['step'] };

/** The state of a run: its input, the output of each step, and caught errors. */
interface RunState extends OutputsOf<Steps['claimSlot' | 'planWaves' | 'sealManifest']>, RunFailures {
  readonly run: RunRequest;
}
interface WaveState {
  readonly wave: readonly Ticket[];
  readonly components: Run['components'];
}
interface CaptureState extends OutputsOf<Steps['startCapture' | 'pollCapture' | 'finishCapture']> {
  readonly ticket: Ticket;
  readonly components: Run['components'];
}

const runState = createStateRefs<RunState>();
const waveState = createStateRefs<WaveState>();
const captureState = createStateRefs<CaptureState>();
const waitingState = createStateRefs<{ readonly startCapture: { readonly turn: Turn } }>();

/** The backoff of `KMS_RETRY`, for Secrets Manager errors. */
const SECRETS_RETRY = { ...KMS_RETRY, on: [SecretsUnavailable] } as const;

/** The backoff of `RDS_RETRY`, for ECS errors. Retrying a start is safe: it finds the first call's task. */
const ECS_RETRY = { ...RDS_RETRY, on: [EcsUnavailable] } as const;

/** Every minute for 30 minutes, which is how long RDS's maintenance windows are. */
const MAINTENANCE_RETRY = {
  on: [DatabaseBusy],
  interval: Duration.seconds(60),
  backoffRate: 1,
  maxAttempts: 30,
  steady: true,
} as const;

/** More concurrent captures would compete for the source's disk and network, and not be faster. */
const CAPTURE_CONCURRENCY = 8;

/** The largest allowed time between a run's first and last capture (48 h), plus 4 h for the last capture. */
const MAX_RUN_DURATION = Duration.hours(52);

/**
 * One run: claims the slot, captures wave after wave, and seals the set. If it fails, it writes the reason to the
 * lease.
 */
export const createBackupWorkflow = (scope: Construct, steps: BackupSteps, stateMachineName: string): Workflow =>
  new Workflow(scope, 'Backup', {
    buildFlow: (own) => buildBackupFlow(own, steps),
    steps: steps.all,
    timeout: MAX_RUN_DURATION,
    stateMachineName,
  });

function buildBackupFlow(scope: Construct, steps: BackupSteps): IChainable {
  const { run: requestedRun, claimSlot, sealManifest, failure } = runState;
  const { run, fence } = claimSlot;
  return buildRunFlow(scope, {
    claim: steps.claimSlot.task('LockRun', {
      input: { run: requestedRun, holder: executionId },
      retries: [VAULT_RETRY],
    }),
    isTaken: buildEqualsCondition(claimSlot.outcome, 'taken'),
    work: [
      steps.preflight.task('CheckCapacity', {
        input: { run },
        retries: [{ ...RDS_RETRY, on: [RdsUnavailable, SnapshotsUnavailable] }],
      }),
      steps.planWaves.task('PlanStages', { input: { run, fence } }),
      buildWavesMap(scope, buildCaptureFlow(scope, steps)),
      steps.sealManifest.task('SignManifest', { input: { run, fence }, retries: [VAULT_RETRY, KMS_RETRY] }),
      steps.promoteIdentities.task('PromoteIdentities', {
        input: { node: run.node, seq: sealManifest.seq, manifest: sealManifest.manifest },
        retries: [VAULT_RETRY, SECRETS_RETRY],
      }),
    ],
    recordFailure: steps.failRun.task('RecordFailure', { input: { run, fence, failure }, retries: [VAULT_RETRY] }),
  });
}

function buildCaptureFlow(scope: Construct, steps: BackupSteps): IChainable {
  const { ticket, components, startCapture, pollCapture } = captureState;
  const { handle } = startCapture;
  const start = steps.startCapture.task('StartComponentBackup', {
    input: { ticket, components, state: captureState },
    retries: [VAULT_RETRY, RDS_RETRY, ECS_RETRY, MAINTENANCE_RETRY, KMS_RETRY, SECRETS_RETRY],
  });
  const poll = steps.pollCapture.task('CheckComponentBackup', {
    input: { ticket, handle },
    retries: [VAULT_RETRY, RDS_RETRY, ECS_RETRY],
  });
  const finish = steps.finishCapture.task('FinishComponentBackup', {
    input: { ticket, handle },
    retries: [VAULT_RETRY, RDS_RETRY],
  });
  const hasEnded = new Choice(scope, 'HasComponentEnded')
    .when(buildIsTrueCondition(pollCapture.ended), finish)
    .otherwise(createWait(scope, 'Wait', pollCapture.waitSeconds).next(poll));
  const waitForTurn = createWait(scope, 'WaitForTurn', waitingState.startCapture.turn.waitSeconds);
  const isServerBusy = new Choice(scope, 'IsServerBusy')
    .when(buildEqualsCondition(handle, ''), waitForTurn.next(start))
    .otherwise(poll.next(hasEnded));
  return start.next(isServerBusy);
}

function buildWavesMap(scope: Construct, capture: IChainable): MapState {
  // The list of all components is passed only once, because a copy in every ticket would fill the state.
  const { components } = runState.claimSlot.run;
  const wave = createMapState(scope, 'ForEachComponent', {
    items: waveState.wave,
    as: 'ticket',
    and: { components: waveState.components },
    maxConcurrency: CAPTURE_CONCURRENCY,
    body: capture,
  });
  return createMapState(scope, 'ForEachStage', {
    items: runState.planWaves.waves,
    as: 'wave',
    and: { components },
    maxConcurrency: 1,
    body: wave,
  });
}
