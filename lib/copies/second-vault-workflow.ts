import { Duration } from 'aws-cdk-lib';
import { Choice, type IChainable, Succeed } from 'aws-cdk-lib/aws-stepfunctions';
import type { Construct } from 'constructs';
import { SnapshotsUnavailable } from '../../src/core/snapshots/janitor.ts';
import { RdsUnavailable } from '../../src/core/snapshots/rds.ts';
import type { OutputsOf } from '../../src/core/step.ts';
import { buildIsTrueCondition, createStateRefs, executionStartTime } from '../state-ref.ts';
import { createWait, RDS_RETRY, VAULT_RETRY, Workflow } from '../workflow-parts.ts';
import type { CopySnapshots } from './copy-snapshots.ts';
import type { CopyVault } from './copy-vault.ts';

export interface SecondVaultSteps {
  readonly copyVault: CopyVault;
  readonly copySnapshots: CopySnapshots;
}

const { copyVault, copySnapshots } = createStateRefs<OutputsOf<SecondVaultSteps[keyof SecondVaultSteps]['step']>>();

/** The workflow starts hourly and is safe to interrupt, so it times out when the next run begins. */
const MAX_RUN_DURATION = Duration.hours(1);

/**
 * Copies objects until the second vault has all of them, then works on the snapshot copies for the rest of the hour.
 * It succeeds only if no node's copy is overdue, because an alarm counts its successful runs.
 */
export const createSecondVaultWorkflow = (scope: Construct, steps: SecondVaultSteps): Workflow =>
  new Workflow(scope, 'Workflow', {
    buildFlow: (own) => buildSecondVaultCopyFlow(own, steps),
    steps: [steps.copyVault, steps.copySnapshots],
    timeout: MAX_RUN_DURATION,
  });

function buildSecondVaultCopyFlow(scope: Construct, steps: SecondVaultSteps): IChainable {
  const { snapshots, lookUntil } = copyVault;
  const copy = steps.copyVault.task('CopyMissingFiles', {
    input: { startedAt: executionStartTime },
    retries: [VAULT_RETRY],
  });
  const advanceCopies = steps.copySnapshots.task('CopySnapshots', {
    input: { snapshots, lookUntil },
    retries: [VAULT_RETRY, { ...RDS_RETRY, on: [RdsUnavailable, SnapshotsUnavailable] }],
  });
  const areSnapshotsCopied = new Choice(scope, 'AreSnapshotsCopied')
    .when(buildIsTrueCondition(copySnapshots.done), new Succeed(scope, 'Done'))
    .otherwise(createWait(scope, 'Wait', copySnapshots.waitSeconds).next(advanceCopies));
  const areFilesCopied = new Choice(scope, 'AreFilesCopied')
    .when(buildIsTrueCondition(copyVault.done), advanceCopies.next(areSnapshotsCopied))
    .otherwise(copy);
  return copy.next(areFilesCopied);
}
