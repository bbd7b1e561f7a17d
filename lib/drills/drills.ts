import { CfnOutput, Stack } from 'aws-cdk-lib';
import { CfnSchedule } from 'aws-cdk-lib/aws-scheduler';
import type { StateMachine } from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import { type DrilledNode, getDrilledNodes, listOldestTested } from '#config/aws/drilled-nodes.ts';
import type { TestVpc } from '#config/nodes.ts';
import type { Config } from '#config/schema.ts';
import { getDrillMachineName } from '#core/aws/deployed-names.ts';
import type { NodeName } from '#core/names.ts';
import type { DrillRequest } from '#lambdas/drill-begin/contract.ts';
import { Alarms } from '../alarms/alarms.ts';
import type { Watch } from '../alarms/watch.ts';
import { type AwsTarget, applyAwsTarget, getAwsTarget } from '../app/aws-target.ts';
import { markPartAdded } from '../app/own-app.ts';
import { createScheduleRole } from '../steps/schedule-starts.ts';
import type { Workflow } from '../steps/workflow-parts.ts';
import type { Storage } from '../storage/storage.ts';
import { IsolatedNetwork } from './isolated-network.ts';
import { DrillSteps } from './steps.ts';
import { createDrillWorkflow } from './workflow.ts';

export interface DrillsProps {
  readonly storage: Storage;
  readonly watch: Watch;
  readonly nodes: readonly DrilledNode[];
  readonly everyDays: number;
  /** The days between two tests of a node's oldest kept backup. Default: it is not tested. */
  readonly oldestEveryDays?: number | undefined;
  /** Whether drills may decrypt dumps and identities. Default: no. */
  readonly decrypts?: boolean;
  /** Existing subnets for the restored databases. Default: a new VPC. */
  readonly testVpc?: TestVpc | undefined;
  /** Account, Region and tags of the config. Default: those of the stack. */
  readonly aws?: AwsTarget | undefined;
}

/** The props that a config gives. Undefined if it has no `aws.drills`, or no node to drill. */
export function buildDrillsProps(config: Config): Omit<DrillsProps, 'storage' | 'watch'> | undefined {
  const nodes = getDrilledNodes(config);
  const drills = config.aws?.drills;
  if (drills === undefined || nodes.length === 0) return undefined;
  return {
    nodes,
    everyDays: drills.every,
    oldestEveryDays: drills.oldestEvery,
    decrypts: drills.open ?? false,
    testVpc: drills.vpc,
    aws: getAwsTarget(config),
  };
}

const DAY_MINUTES = 1440;
/** 01:00 UTC, when the backups of midnight have usually ended. */
const FIRST_START_MINUTE = 60;

const buildDailyCron = (minute: number): string => `cron(${minute % 60} ${Math.floor(minute / 60) % 24} * * ? *)`;

/** Drills on AWS: the isolated network, the steps, the state machine, a schedule for each node, and alarms. */
export class Drills extends Construct {
  readonly network: IsolatedNetwork;
  readonly steps: DrillSteps;
  readonly workflow: Workflow;
  readonly alarms: Alarms;

  constructor(scope: Construct, id: string, props: DrillsProps) {
    super(scope, id);
    const { storage, watch, nodes, everyDays, oldestEveryDays, decrypts = false } = props;
    applyAwsTarget(this, props.aws);
    markPartAdded(storage, 'drills');
    // Only a Multi-AZ cluster needs three zones. us-west-1 gives most accounts two, and has no such clusters.
    const zones = nodes.some(({ clusters }) => clusters) && Stack.of(this).region !== 'us-west-1' ? 3 : 2;
    this.network = new IsolatedNetwork(this, 'Network', { zones, existing: props.testVpc });
    this.steps = new DrillSteps(this, 'Steps', {
      storage,
      network: this.network,
      everyDays,
      oldestEveryDays,
      decrypts,
    });
    this.workflow = createDrillWorkflow(this, this.steps, getDrillMachineName(storage.network));
    const { stateMachine } = this.workflow;
    const tested = { nodes: nodes.map(({ node }) => node), oldest: listOldestTested(nodes, oldestEveryDays) };
    scheduleDailyDrills(this, stateMachine, storage.network, tested);
    this.alarms = new Alarms(this, 'Alarms', {
      network: storage.network,
      topics: watch.topics,
      nodes: [],
      drills: { ...tested, everyDays, stateMachine },
    });
    new CfnOutput(this, 'Arn', { value: stateMachine.stateMachineArn });
  }
}

/** `oldest`: the nodes whose oldest backup is tested too. */
export function scheduleDailyDrills(
  scope: Construct,
  stateMachine: StateMachine,
  network: string,
  { nodes, oldest }: { readonly nodes: readonly NodeName[]; readonly oldest: readonly NodeName[] },
): void {
  const role = createScheduleRole(scope, {
    because: 'The schedules start drills.',
    actions: ['states:StartExecution'],
    resources: [stateMachine.stateMachineArn],
  });
  const addSchedule = (id: string, what: string, asked: DrillRequest, minute: number) =>
    new CfnSchedule(scope, `${id}-${asked.node}`, {
      description: `Ledgerhold: ${what} of ${asked.node} in ${network}. It asks every day whether one is due`,
      scheduleExpression: buildDailyCron(minute),
      flexibleTimeWindow: { mode: 'OFF' },
      target: {
        arn: stateMachine.stateMachineArn,
        roleArn: role.roleArn,
        input: JSON.stringify({ asked }),
        retryPolicy: { maximumRetryAttempts: 10, maximumEventAgeInSeconds: 3600 },
      },
    });

  for (const [index, node] of nodes.entries()) {
    // Spreads the nodes over the day: each drill restores databases, and an account may have only 40 by default.
    const minute = FIRST_START_MINUTE + Math.floor((index * DAY_MINUTES) / nodes.length);
    addSchedule('Schedule', 'drills', { node, by: 'schedule' }, minute);
    // Half a day later, because two tests of a node's snapshots cannot run together.
    if (oldest.includes(node))
      addSchedule('OldestSchedule', 'tests of the oldest backup', { node, by: 'oldest' }, minute + DAY_MINUTES / 2);
  }
}
