import { Duration } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import type { BackupNode } from '#config/sets/backup-nodes.ts';
import { listRecordPatterns } from '#core/storage/vault-folders.ts';
import { claimSlot, UPGRADING_NODES } from '#lambdas/claim-slot/contract.ts';
import { finishCapture } from '#lambdas/finish-capture/contract.ts';
import { planWaves } from '#lambdas/plan-waves/contract.ts';
import { pollCapture } from '#lambdas/poll-capture/contract.ts';
import { promoteIdentities } from '#lambdas/promote-identities/contract.ts';
import { sealManifest } from '#lambdas/seal-manifest/contract.ts';
import { allowDescribingSnapshots, buildRdsArns } from '../permissions/rds-permissions.ts';
import { StepLambda, type StepOf } from '../steps/step-lambda.ts';
import { allowReadingPublicKey, getSigningEnvironment, type Storage } from '../storage/storage.ts';
import { TASK_RECORDS } from './dump-tasks.ts';
import { FailRun } from './fail-run.ts';
import { Preflight } from './preflight.ts';
import { StartCapture, type StartCaptureProps } from './start-capture.ts';
import { allowAskingProbes, listUpgradingNodes } from './upgrading-nodes.ts';

interface BackupStepsProps extends StartCaptureProps {
  readonly nodes: readonly BackupNode[];
}

/** The Lambdas of the backup workflow, each with its own role. */
export class BackupSteps extends Construct {
  readonly claimSlot: StepLambda<typeof claimSlot>;
  readonly preflight: Preflight;
  readonly planWaves: StepLambda<typeof planWaves>;
  readonly startCapture: StartCapture;
  readonly pollCapture: StepLambda<typeof pollCapture>;
  readonly finishCapture: StepLambda<typeof finishCapture>;
  readonly sealManifest: StepLambda<typeof sealManifest>;
  readonly promoteIdentities: StepLambda<typeof promoteIdentities>;
  readonly failRun: FailRun;

  constructor(scope: Construct, id: string, storage: Storage, props: BackupStepsProps) {
    super(scope, id);
    const { captures, secrets, dumps } = props;
    const upgrading = listUpgradingNodes(storage, props.nodes, captures);
    const isUpgrading = upgrading.length > 0;
    this.claimSlot = new StepLambda(this, 'ClaimSlot', {
      step: claimSlot,
      timeout: Duration.minutes(1),
      environment: {
        ...getSigningEnvironment(storage),
        ...(isUpgrading && { [UPGRADING_NODES]: JSON.stringify(upgrading) }),
      },
      grant: (role) => {
        storage.grant(role, {
          read: [
            'format.json',
            'leases/*',
            'sets/*/manifests/*',
            'maintenance/*',
            'keys/*',
            ...(isUpgrading ? ['sets/*/receipts/*'] : []),
          ],
          writeOnce: ['format.json', 'leases/*'],
        });
        allowReadingPublicKey(role, storage, MAINTENANCE_REASON);
        allowAskingProbes(role, storage, upgrading);
      },
    });
    this.preflight = new Preflight(this, { network: storage.network, captures });
    // Pure computation, so it needs no permissions.
    this.planWaves = new StepLambda(this, 'PlanWaves', {
      step: planWaves,
      timeout: Duration.seconds(30),
      environment: {},
    });
    this.startCapture = new StartCapture(this, storage, props);
    this.pollCapture = new StepLambda(this, 'PollCapture', {
      step: pollCapture,
      timeout: Duration.minutes(1),
      environment: storage.environment,
      grant: (role) => {
        storage.grant(role, {
          read: ['leases/*', ...(dumps === undefined ? [] : [TASK_RECORDS])],
          writeOnce: ['leases/*'],
        });
        allowDescribingSnapshots(role, buildRdsArns(this, storage.network, captures));
        dumps?.grantLook(role);
      },
    });
    this.finishCapture = new StepLambda(this, 'FinishCapture', {
      step: finishCapture,
      timeout: Duration.minutes(1),
      environment: storage.lockingEnvironment,
      grant: (role) => {
        storage.grant(role, {
          read: [
            'leases/*',
            'sets/*/receipts/*',
            'sets/*/runs/*.snapshot.json',
            ...(dumps === undefined ? [] : [TASK_RECORDS]),
          ],
          writeOnce: ['leases/*', 'sets/*/receipts/*', 'sets/*/runs/*.snapshot.json'],
        });
        allowDescribingSnapshots(role, buildRdsArns(this, storage.network, captures));
      },
    });
    this.sealManifest = new StepLambda(this, 'SealManifest', {
      step: sealManifest,
      timeout: Duration.minutes(5),
      environment: getSigningEnvironment(storage),
      grant: (role) => {
        storage.grant(role, {
          read: ['leases/*', 'keys/*', 'sets/*/receipts/*', 'sets/*/manifests/*', ...listRecordPatterns('seal')],
          writeOnce: ['leases/*', 'keys/*', 'sets/*/manifests/*', 'rollbacks/*'],
        });
        storage.grantSigning(role, 'It signs manifests, and stores the public key beside them.');
      },
    });
    // Decides which version of a node's secret is current. It cannot read the secret or an artifact.
    this.promoteIdentities = new StepLambda(this, 'PromoteIdentities', {
      step: promoteIdentities,
      timeout: Duration.minutes(1),
      environment: storage.environment,
      grant: (role) => {
        storage.grant(role, { read: ['sets/*/manifests/*', 'sets/*/receipts/*'] });
        secrets.grantPromote(role);
      },
    });
    this.failRun = new FailRun(this, storage);
  }

  get all(): StepOf<BackupSteps>[] {
    const { claimSlot, preflight, planWaves, startCapture, pollCapture, finishCapture } = this;
    const { sealManifest, promoteIdentities, failRun } = this;
    const captures = [startCapture, pollCapture, finishCapture];
    return [claimSlot, preflight, planWaves, ...captures, sealManifest, promoteIdentities, failRun];
  }
}

export const MAINTENANCE_REASON = 'It believes an announced maintenance only if the stack’s key has signed it.';
