import { CfnOutput } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { Construct } from 'constructs';
import { scheduleHourlyExecution } from '../schedule-starts.ts';
import type { SecondPlace } from '../second-vault-location.ts';
import type { StepOf } from '../step-lambda.ts';
import type { Storage } from '../storage.ts';
import type { Workflow } from '../workflow-parts.ts';
import { CopySnapshots } from './copy-snapshots.ts';
import { CopyVault } from './copy-vault.ts';
import { createSecondVaultWorkflow } from './second-vault-workflow.ts';

export interface SecondVaultProps {
  readonly storage: Storage;
  readonly place: SecondPlace;
}

/** Fills the second vault from the first, every hour, until it has everything. */
export class SecondVault extends Construct {
  readonly copyVault: CopyVault;
  readonly copySnapshots: CopySnapshots;
  readonly workflow: Workflow;
  readonly role: Role;

  constructor(scope: Construct, id: string, { storage, place }: SecondVaultProps) {
    super(scope, id);
    this.copyVault = new CopyVault(this, storage, place);
    this.copySnapshots = new CopySnapshots(this, storage, place);
    this.workflow = createSecondVaultWorkflow(this, this);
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
