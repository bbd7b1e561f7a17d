import { CfnOutput, Duration } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { Choice, type IChainable, Succeed } from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import type { SnapshotNeeds } from '#core/snapshots/quota.ts';
import { RdsUnavailable } from '#core/snapshots/rds.ts';
import type { OutputsOf } from '#core/step.ts';
import { scheduleHourlyExecution } from '../steps/schedule-starts.ts';
import { buildIsTrueCondition, createStateRefs, executionStartTime } from '../steps/state-ref.ts';
import type { StepOf } from '../steps/step-lambda.ts';
import { createWait, KMS_RETRY, RDS_RETRY, VAULT_RETRY, Workflow } from '../steps/workflow-parts.ts';
import type { SecondPlace } from '../storage/second-vault-location.ts';
import type { Storage } from '../storage/storage.ts';
import { CopySnapshots } from './copy-snapshots.ts';
import { CopyVault } from './copy-vault.ts';

export interface SecondVaultProps {
  readonly storage: Storage;
  readonly place: SecondPlace;
  /** The quota that copies leave free for the next backups. */
  readonly reserved: SnapshotNeeds;
}

/** Fills the second vault from the first, every hour, until it has everything. */
export class SecondVault extends Construct {
  readonly copyVault: CopyVault;
  readonly copySnapshots: CopySnapshots;
  readonly workflow: Workflow;
  readonly role: Role;

  constructor(scope: Construct, id: string, { storage, place, reserved }: SecondVaultProps) {
    super(scope, id);
    this.copyVault = new CopyVault(this, storage, place);
    this.copySnapshots = new CopySnapshots(this, storage, place, reserved);
    this.workflow = new Workflow(this, 'Workflow', {
      buildFlow: (own) => buildSecondVaultCopyFlow(own, this),
      steps: this.all,
      timeout: MAX_RUN_DURATION,
    });
    this.role = scheduleHourlyExecution(this, this.workflow.stateMachine, {
      description: `Ledgerhold: second vault of ${storage.network}`,
      because: 'The schedule starts the copy.',
    });
    new CfnOutput(this, 'Arn', { value: this.workflow.stateMachine.stateMachineArn });
  }

  get all(): StepOf<SecondVault>[] {
    return [this.copyVault, this.copySnapshots];
  }
}

const { copyVault, copySnapshots } = createStateRefs<OutputsOf<StepOf<SecondVault>['step']>>();

/** The workflow starts hourly and is safe to interrupt, so it times out when the next run begins. */
const MAX_RUN_DURATION = Duration.hours(1);

/**
 * Copies objects until the second vault has all of them, then works on the snapshot copies for the rest of the hour.
 * It succeeds only if no node's copy is overdue, because an alarm counts its successful runs.
 */
function buildSecondVaultCopyFlow(scope: Construct, steps: SecondVault): IChainable {
  const { snapshots, lookUntil, failedNodes } = copyVault;
  const copy = steps.copyVault.task('CopyMissingFiles', {
    input: { startedAt: executionStartTime },
    retries: [VAULT_RETRY],
  });
  const advanceCopies = steps.copySnapshots.task('CopySnapshots', {
    input: { snapshots, lookUntil, failedNodes },
    retries: [VAULT_RETRY, { ...RDS_RETRY, on: [RdsUnavailable, SnapshotsUnavailable] }, KMS_RETRY],
  });
  const areSnapshotsCopied = new Choice(scope, 'AreSnapshotsCopied')
    .when(buildIsTrueCondition(copySnapshots.done), new Succeed(scope, 'Done'))
    .otherwise(createWait(scope, 'Wait', copySnapshots.waitSeconds).next(advanceCopies));
  const areFilesCopied = new Choice(scope, 'AreFilesCopied')
    .when(buildIsTrueCondition(copyVault.done), advanceCopies.next(areSnapshotsCopied))
    .otherwise(copy);
  return copy.next(areFilesCopied);
}
