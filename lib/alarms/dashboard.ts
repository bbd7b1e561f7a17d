import { Duration } from 'aws-cdk-lib';
import {
  AlarmStatusWidget,
  Color,
  Dashboard,
  GraphWidget,
  type IAlarm,
  type IWidget,
  LogQueryWidget,
  MathExpression,
  Metric,
  TableWidget,
  TextWidget,
} from 'aws-cdk-lib/aws-cloudwatch';
import type { ILogGroup } from 'aws-cdk-lib/aws-logs';
import type { IStateMachine } from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import {
  ALARMS,
  awsAlarms,
  getCloudWatchAlarmRule,
  getRunbookPath,
  isDrillAlarm,
  RPO_FACTOR,
} from '../../src/core/alarms/alarms.ts';
import { GAUGES, type GaugeName, NAMESPACE } from '../../src/core/alarms/gauges.ts';
import type { WatchedNode } from '../../src/core/checks/watched-node.ts';
import { getDashboardName } from '../../src/core/deployed-names.ts';
import { LAG_SECONDS } from '../../src/core/members/alarms.ts';
import type { NetworkName } from '../../src/core/names.ts';

export interface LedgerDashboardProps {
  readonly network: NetworkName;
  /** The Region to include in the dashboard's name, if the network is deployed in several Regions of one account. */
  readonly namedRegion: string | undefined;
  readonly nodes: readonly WatchedNode[];
  readonly alarms: readonly IAlarm[];
  /** Whether files are delivered to members. */
  readonly members: boolean;
  readonly workflows: readonly IStateMachine[];
  /** The logs of the steps and the watchdog, to list failures. */
  readonly logGroups: readonly ILogGroup[];
}

/** Limits of CloudWatch: alarms in a widget, and log groups in a query. */
const MAX_ALARMS_PER_WIDGET = 100;
const MAX_LOG_GROUPS_PER_QUERY = 50;

/** A network's CloudWatch dashboard: age of the newest verified sets, alarms, runs, failures and quotas. */
export class LedgerDashboard extends Construct {
  constructor(scope: Construct, id: string, props: LedgerDashboardProps) {
    super(scope, id);
    const dashboard = new Dashboard(this, 'Dashboard', {
      dashboardName: getDashboardName(props.network, props.namedRegion),
      defaultInterval: Duration.days(2),
    });
    const rows: readonly IWidget[][] = [
      [createRpoGraph(props)],
      createAlarmWidgets(props.alarms),
      [createAgeTable(props), createRunsGraph(props)],
      [createExecutionOutcomesGraph(props), createLimitsGraph(props)],
      [createConsensusStallGraph(props), ...(props.members ? [createMemberStatusGraph(props)] : [])],
      ...(props.members ? [[createMemberLagGraph(props)]] : []),
      [createFailureLogWidget(props.logGroups)],
      [createRunbooksWidget()],
    ];
    for (const row of rows) dashboard.addWidgets(...row);
  }
}

/** A SEARCH expression finds the nodes that exist when the dashboard is opened, up to 500 series. */
function buildMetricSearch(gauge: GaugeName, network: string, label: string, statistic = 'Maximum'): MathExpression {
  const { of } = GAUGES[gauge];
  const search = `{${NAMESPACE},${of.join(',')}} MetricName="${gauge}" network="${network}"`;
  return new MathExpression({
    expression: `SEARCH('${search}', '${statistic}', 300)`,
    usingMetrics: {},
    label,
    period: Duration.minutes(5),
  });
}

function createRpoGraph({ network, nodes }: LedgerDashboardProps): IWidget {
  const limits = [...new Set(nodes.map(({ everySeconds }) => everySeconds * RPO_FACTOR))].toSorted((a, b) => a - b);
  return new GraphWidget({
    title: 'Are we safe now? Age of the newest proven data, by node and component',
    width: 24,
    height: 8,
    left: [buildMetricSearch('RpoAge', network, '')],
    leftAnnotations: limits.map((value) => ({ value, color: Color.RED, label: `too old: ${value / 3600} h` })),
    leftYAxis: { min: 0, label: 'seconds', showUnits: false },
  });
}

function createAlarmWidgets(alarms: readonly IAlarm[]): IWidget[] {
  return Array.from({ length: Math.ceil(alarms.length / MAX_ALARMS_PER_WIDGET) }, (_, index) => {
    const some = alarms.slice(index * MAX_ALARMS_PER_WIDGET, (index + 1) * MAX_ALARMS_PER_WIDGET);
    return new AlarmStatusWidget({ title: 'Alarms', width: 24, alarms: [...some] });
  });
}

const createAgeTable = ({ network }: LedgerDashboardProps): IWidget =>
  new TableWidget({
    title: 'How many seconds ago was it proven? Components without a proven set are missing here',
    width: 12,
    height: 8,
    metrics: [buildMetricSearch('RpoAge', network, ''), buildMetricSearch('DrillAge', network, 'drill')],
  });

const createRunsGraph = ({ network }: LedgerDashboardProps): IWidget =>
  new GraphWidget({
    title: 'What runs? Seconds since a running run was due, and since a missing run was due',
    width: 12,
    height: 8,
    left: [buildMetricSearch('RunningFor', network, 'runs'), buildMetricSearch('ScheduleSilence', network, 'silent')],
    leftYAxis: { min: 0, label: 'seconds', showUnits: false },
  });

function createExecutionOutcomesGraph({ workflows }: LedgerDashboardProps): IWidget {
  const ends = ['ExecutionsSucceeded', 'ExecutionsFailed', 'ExecutionsAborted', 'ExecutionsTimedOut'];
  const metrics = workflows.flatMap(({ stateMachineArn: StateMachineArn }) =>
    ends.map((metricName) => {
      const dimensionsMap = { StateMachineArn };
      return new Metric({
        namespace: 'AWS/States',
        metricName,
        dimensionsMap,
        statistic: 'Sum',
        period: Duration.hours(1),
      });
    }),
  );
  return new GraphWidget({ title: 'Runs by result', width: 12, height: 6, left: metrics, stacked: true });
}

function createLimitsGraph({ network }: LedgerDashboardProps): IWidget {
  const quota = getCloudWatchAlarmRule('SNAPSHOT_QUOTA').threshold;
  return new GraphWidget({
    title: 'What runs out? Snapshot quota in percent; keys and nodes in danger',
    width: 12,
    height: 6,
    left: [buildMetricSearch('SnapshotQuotaUsed', network, 'quota')],
    leftAnnotations: [{ value: Number(quota), color: Color.RED, label: `${quota} %` }],
    leftYAxis: { min: 0, max: 100, showUnits: false },
    right: [
      buildMetricSearch('KeysEndangered', network, 'keys'),
      buildMetricSearch('NodesUnreadable', network, 'unreadable nodes'),
    ],
  });
}

const createConsensusStallGraph = ({ network }: LedgerDashboardProps): IWidget =>
  new GraphWidget({
    title: 'Do the validators of each chain agree? 1: they agree on no new block',
    width: 12,
    height: 6,
    left: [buildMetricSearch('ConsensusStalls', network, '')],
    leftYAxis: { min: 0, max: 1, showUnits: false },
  });

const createMemberStatusGraph = ({ network }: LedgerDashboardProps): IWidget =>
  new GraphWidget({
    title: 'Are all members served? How many are suspended, lag, or wait for earlier files',
    width: 12,
    height: 6,
    left: [
      buildMetricSearch('MembersSuspended', network, 'suspended'),
      buildMetricSearch('MembersLagging', network, 'lagging'),
      buildMetricSearch('BackfillsStalled', network, 'backfill stalled'),
    ],
    leftYAxis: { min: 0, showUnits: false },
  });

const createMemberLagGraph = ({ network }: LedgerDashboardProps): IWidget =>
  new GraphWidget({
    title: 'Which members are furthest behind? Seconds since their oldest missing file was sealed, and blocks',
    width: 24,
    height: 6,
    left: [buildMetricSearch('MemberLag', network, '')],
    leftAnnotations: [{ value: LAG_SECONDS, color: Color.RED, label: `MEMBER_LAGS: ${LAG_SECONDS / 3600} h` }],
    leftYAxis: { min: 0, label: 'seconds', showUnits: false },
    right: [buildMetricSearch('MemberLagBlocks', network, '')],
    rightYAxis: { min: 0, label: 'blocks', showUnits: false },
  });

const createFailureLogWidget = (groups: readonly ILogGroup[]): IWidget =>
  new LogQueryWidget({
    title: 'What failed, newest first',
    width: 24,
    height: 8,
    logGroupNames: groups.slice(0, MAX_LOG_GROUPS_PER_QUERY).map(({ logGroupName }) => logGroupName),
    queryLines: [
      'fields @timestamp, node, slot, fence, component, step, failure.name, failure.message, failure.remedy',
      "filter message in ['failed', 'not measured']",
      'sort @timestamp desc',
      'limit 50',
    ],
  });

/** Alarms of stacks that are created after this one cannot be shown, so the dashboard points to them. */
const OTHER_ALARMS_NOTE =
  'Alarms of chains, deliveries and further groups of nodes are not shown above. Search for the name of this dashboard in CloudWatch under *Alarms*.\n';

function createRunbooksWidget(): IWidget {
  const here = awsAlarms.filter((name) => !isDrillAlarm(name));
  const lines = here.map((name) => `- **${name}**: ${ALARMS[name].means} · \`${getRunbookPath(name)}\``);
  return new TextWidget({ width: 24, height: 10, markdown: ['## Runbooks', OTHER_ALARMS_NOTE, ...lines].join('\n') });
}
