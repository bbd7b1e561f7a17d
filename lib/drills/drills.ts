import { CfnOutput } from 'aws-cdk-lib';
import { CfnSchedule } from 'aws-cdk-lib/aws-scheduler';
import { Construct } from 'constructs';
import type { DrillRequest } from '../../lambdas/drill-begin/contract.ts';
import type { DrilledNode } from '../../src/config/drilled-nodes.ts';
import { getDrillMachineName } from '../../src/core/deployed-names.ts';
import { Alarms } from '../alarms/alarms.ts';
import type { Watch } from '../alarms/watch.ts';
import { createScheduleRole } from '../schedule-starts.ts';
import type { Storage } from '../storage.ts';
import { IsolatedNetwork } from './isolated-network.ts';
import { DrillSteps } from './steps.ts';
import { DrillWorkflow } from './workflow.ts';

export interface DrillsProps {
  readonly storage: Storage;
  readonly watch: Watch;
  readonly nodes: readonly DrilledNode[];
  readonly everyDays: number;
  /** Whether drills may decrypt dumps and identities. Default: no. */
  readonly decrypts?: boolean;
}

/** Drills on AWS: the isolated network, the steps, the state machine, a schedule for each node, and alarms. */
export class Drills extends Construct {
  readonly network: IsolatedNetwork;
  readonly steps: DrillSteps;
  readonly workflow: DrillWorkflow;
  readonly alarms: Alarms;

  constructor(scope: Construct, id: string, { storage, watch, nodes, everyDays, decrypts = false }: DrillsProps) {
    super(scope, id);
    this.network = new IsolatedNetwork(this, 'Network', { zones: nodes.some(({ clusters }) => clusters) ? 3 : 2 });
    this.steps = new DrillSteps(this, 'Steps', { storage, network: this.network, everyDays, decrypts });
    this.workflow = new DrillWorkflow(this, 'Workflow', this.steps, getDrillMachineName(storage.network));
    const { stateMachine } = this.workflow;
    const role = createScheduleRole(this, {
      because: 'The schedules start drills.',
      actions: ['states:StartExecution'],
      resources: [stateMachine.stateMachineArn],
    });
    for (const { node } of nodes) {
      const asked: DrillRequest = { node, by: 'schedule' };
      new CfnSchedule(this, `Schedule-${node}`, {
        description: `Ledgerhold: drills of ${node} in ${storage.network}. It asks every day whether one is due`,
        scheduleExpression: 'rate(1 day)',
        flexibleTimeWindow: { mode: 'OFF' },
        target: {
          arn: stateMachine.stateMachineArn,
          roleArn: role.roleArn,
          input: JSON.stringify({ asked }),
          retryPolicy: { maximumRetryAttempts: 10, maximumEventAgeInSeconds: 3600 },
        },
      });
    }
    this.alarms = new Alarms(this, 'Alarms', {
      network: storage.network,
      topics: watch.topics,
      nodes: [],
      drills: { nodes: nodes.map(({ node }) => node), everyDays, stateMachine },
    });
    new CfnOutput(this, 'Arn', { value: stateMachine.stateMachineArn });
  }
}
