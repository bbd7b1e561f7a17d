import { AspectPriority, Aspects, Duration, Stack } from 'aws-cdk-lib';
import {
  AlarmStatusWidget,
  AlarmStatusWidgetSortBy,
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
import { Construct } from 'constructs';
import { ALARMS, awsAlarms, getCloudWatchAlarmRule, getRunbookPath, RPO_FACTOR } from '#core/alarms/alarms.ts';
import { GAUGES, type GaugeName, NAMESPACE } from '#core/alarms/gauges.ts';
import { getDashboardName, getRecoveryMachineName } from '#core/aws/deployed-names.ts';
import { buildStateMachineUrl } from '#core/aws/executions.ts';
import type { WatchedNode } from '#core/checks/watched-node.ts';
import { LAG_SECONDS } from '#core/members/alarms.ts';
import type { NetworkName } from '#core/names.ts';
import { isInCrowdedStack } from '../app/crowded.ts';
import { findShownParts, type ShownParts } from './shown-parts.ts';

export interface LedgerDashboardProps {
  readonly network: NetworkName;
  /** The Region to include in the dashboard's name, if the network is deployed in several Regions of one account. */
  readonly namedRegion: string | undefined;
  readonly nodes: readonly WatchedNode[];
  /** Whether files are delivered to members. */
  readonly members: boolean;
  readonly watchdogLog: ILogGroup;
}

/** Limits of CloudWatch: alarms in a widget, and log groups in a query. */
const MAX_ALARMS_PER_WIDGET = 100;
const MAX_LOG_GROUPS_PER_QUERY = 50;
/** Each takes about 100 bytes of a template that may have 1 MB. It is enough for over 100 nodes. */
const MAX_ALARMS = 1_000;
/** Enough for the alarms of the vault's stack. The table of findings still covers every node. */
const MAX_ALARMS_IF_CROWDED = 100;

/** A network's CloudWatch dashboard: findings, alarms, age of the newest verified sets, runs, failures and quotas. */
export class LedgerDashboard extends Construct {
  constructor(scope: Construct, id: string, props: LedgerDashboardProps) {
    super(scope, id);
    const dashboard = new Dashboard(this, 'Dashboard', {
      dashboardName: getDashboardName(props.network, props.namedRegion),
      defaultInterval: Duration.days(2),
    });
    let isFilled = false;
    // At synthesis, because the network's other parts are created after this one.
    const visit = () => {
      if (isFilled) return;
      isFilled = true;
      for (const row of this.#createRows(props, findShownParts(scope, props.network))) dashboard.addWidgets(...row);
    };
    Aspects.of(this).add({ visit }, { priority: AspectPriority.READONLY });
  }

  #createRows(props: LedgerDashboardProps, parts: ShownParts): IWidget[][] {
    return [
      [createFindingsWidget(props)],
      ...(parts.workflows.some(({ name }) => name === 'Recovery') ? [[createRecoveryWidget(this, props)]] : []),
      createAlarmWidgets(parts.alarmArns, isInCrowdedStack(this) ? MAX_ALARMS_IF_CROWDED : MAX_ALARMS),
      [createRpoGraph(props)],
      [createAgeTable(props), createRunsGraph(props)],
      [createExecutionOutcomesGraph(parts), createLimitsGraph(props)],
      [createConsensusStallGraph(props), ...(props.members ? [createMemberStatusGraph(props)] : [])],
      ...(props.members ? [[createMemberLagGraph(props)]] : []),
      [createFailureLogWidget(parts.logGroupNames)],
      [createRunbooksWidget()],
    ];
  }
}

/** A SEARCH expression finds the nodes that exist when the dashboard is opened, up to 500 series. */
function buildMetricSearch(gauge: GaugeName, network: string, label: string): MathExpression {
  const { of } = GAUGES[gauge];
  const search = `{${NAMESPACE},${of.join(',')}} MetricName="${gauge}" network="${network}"`;
  return new MathExpression({
    expression: `SEARCH('${search}', 'Maximum', 300)`,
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

/** The watchdog logs all its findings every 5 minutes. */
const createFindingsWidget = ({ watchdogLog }: LedgerDashboardProps): IWidget =>
  new LogQueryWidget({
    title: 'Present findings',
    width: 24,
    height: 6,
    logGroupNames: [watchdogLog.logGroupName],
    queryLines: [
      'fields node, severity, alarm, text, remedy',
      "filter message = 'found' and toMillis(@timestamp) >= now() * 1000 - 6 * 60000",
      'sort @timestamp desc',
      'dedup node, text',
    ],
  });

function createRecoveryWidget(scope: Construct, { network }: LedgerDashboardProps): IWidget {
  const { account, region } = Stack.of(scope);
  const url = buildStateMachineUrl({ account, region }, getRecoveryMachineName(network));
  const markdown = `To recover a node in RDS, open [the recovery workflow](${url}) and start an execution with \`{"node": "NAME"}\`. That is a dry run, and its output has the input that recovers the node.`;
  return new TextWidget({ width: 24, height: 1, markdown });
}

function createAlarmWidgets(arns: readonly string[], limit: number): IWidget[] {
  // The widget reads only the ARN, which older and newer CDKs take from different fields.
  const alarms = arns.slice(0, limit).map((alarmArn) => ({ alarmArn, alarmRef: { alarmArn } }) as unknown as IAlarm);
  return Array.from({ length: Math.ceil(alarms.length / MAX_ALARMS_PER_WIDGET) }, (_, index) => {
    const some = alarms.slice(index * MAX_ALARMS_PER_WIDGET, (index + 1) * MAX_ALARMS_PER_WIDGET);
    return new AlarmStatusWidget({
      title: alarms.length < arns.length ? `${alarms.length} of ${arns.length} alarms` : 'Alarms',
      width: 24,
      height: 6,
      alarms: some,
      sortBy: AlarmStatusWidgetSortBy.STATE_UPDATED_TIMESTAMP,
    });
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

function createExecutionOutcomesGraph({ workflows }: ShownParts): IWidget {
  const ends = ['ExecutionsSucceeded', 'ExecutionsFailed', 'ExecutionsAborted', 'ExecutionsTimedOut'];
  const metrics = workflows.flatMap(({ name, arn: StateMachineArn, region }) =>
    ends.map((metricName) => {
      const dimensionsMap = { StateMachineArn };
      return new Metric({
        namespace: 'AWS/States',
        metricName,
        dimensionsMap,
        region,
        label: `${name}: ${metricName.replace('Executions', '')}`,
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

const createFailureLogWidget = (logGroupNames: readonly string[]): IWidget =>
  new LogQueryWidget({
    title: 'What failed in this stack, newest first',
    width: 24,
    height: 8,
    logGroupNames: logGroupNames.slice(0, MAX_LOG_GROUPS_PER_QUERY),
    queryLines: [
      'fields @timestamp, node, slot, fence, component, step, failure.name, failure.message, failure.remedy',
      "filter message in ['failed', 'not measured']",
      'sort @timestamp desc',
      'limit 50',
    ],
  });

const OTHER_ALARMS_NOTE = 'If the second vault is in another account, its own alarms are in CloudWatch there.\n';

function createRunbooksWidget(): IWidget {
  const lines = awsAlarms.map((name) => `- **${name}**: ${ALARMS[name].means} · \`${getRunbookPath(name)}\``);
  return new TextWidget({ width: 24, height: 10, markdown: ['## Runbooks', OTHER_ALARMS_NOTE, ...lines].join('\n') });
}
