import { CfnOutput } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import type { RetainPolicy } from '../../lambdas/retain-node/contract.ts';
import { scheduleHourlyExecution } from '../schedule-starts.ts';
import type { Storage } from '../storage.ts';
import type { Workflow } from '../workflow-parts.ts';
import { RetentionSteps } from './retention-steps.ts';
import { createRetentionWorkflow } from './retention-workflow.ts';

/** The retention of a whole vault. It runs every hour, so that the next run finds room in the snapshot quota. */
export class Retention extends Construct {
  readonly steps: RetentionSteps;
  readonly workflow: Workflow;

  constructor(scope: Construct, id: string, storage: Storage, policy: RetainPolicy) {
    super(scope, id);
    this.steps = new RetentionSteps(this, 'Steps', storage, policy);
    this.workflow = createRetentionWorkflow(this, this.steps);
    const { stateMachine } = this.workflow;
    scheduleHourlyExecution(this, stateMachine, {
      description: `Ledgerhold: retention of ${storage.network}`,
      because: 'The schedule starts retention.',
    });
    new CfnOutput(this, 'Arn', { value: stateMachine.stateMachineArn });
  }
}
