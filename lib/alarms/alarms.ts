import { Duration, Stack } from 'aws-cdk-lib';
import {
  Alarm,
  ComparisonOperator,
  type IAlarm,
  type IMetric,
  Metric,
  Stats,
  TreatMissingData,
} from 'aws-cdk-lib/aws-cloudwatch';
import type { IFunction, Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda';
import type { IQueue } from 'aws-cdk-lib/aws-sqs';
import type { IStateMachine, StateMachine } from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import type { WatchedMachine } from '#config/aws/watched-machines.ts';
import {
  ALARMS,
  type AlarmMetric,
  type AwsAlarm,
  type AwsRule,
  awsAlarms,
  getCloudWatchAlarmRule,
  getRunbookPath,
  RPO_FACTOR,
} from '#core/alarms/alarms.ts';
import { getMachineNamespace } from '#core/alarms/gauges.ts';
import { getAlarmName } from '#core/aws/deployed-names.ts';
import { checksIdentities, type WatchedNode } from '#core/checks/watched-node.ts';
import type { NetworkName, NodeName } from '#core/names.ts';
import { DAY_SECONDS } from '#core/time/schedule.ts';
import { addWarmUp, createSchedulesLast } from '../steps/first-deployment.ts';
import type { AlarmTopics } from './topics.ts';

export interface AlarmsProps {
  readonly network: NetworkName;
  readonly topics: AlarmTopics;
  readonly nodes: readonly WatchedNode[];
  /** Those of `nodes` that machines back up. Default: none. */
  readonly machines?: readonly WatchedMachine[] | undefined;
  /** The schedule that calls the watchdog for `nodes`. */
  readonly watchdogSchedule?: Construct;
  /** The backup workflow, and the step that writes the reason of a failed run. */
  readonly workflow?: { readonly stateMachine: IStateMachine; readonly failRun: IFunction };
  /** The retention step, which fails if something cannot be removed. */
  readonly retain?: LambdaFunction;
  /** The step that stores the config in the vault. */
  readonly storeConfig?: LambdaFunction;
  /** Whether a retention policy has `history`. */
  readonly keepsHistory?: boolean;
  /** The step that extends locks. */
  readonly renewLocks?: LambdaFunction;
  /** The step that writes scheduled reports. */
  readonly writeReport?: LambdaFunction;
  /** The retention workflow. */
  readonly retention?: StateMachine;
  /** The queue of starts that EventBridge could not deliver. */
  readonly deadLetters?: IQueue;
  /** The workflow that fills the second vault, if there is one. */
  readonly secondVault?: StateMachine | undefined;
  /** Set in the stack that has the watchdog, which publishes the network-wide metrics. */
  readonly ofNetwork?: { readonly snapshots: boolean };
  /** Set in the delivery stack, which publishes the member metrics. */
  readonly members?: true;
  /** The drilled nodes, drill interval and drill workflow, for the drill alarms. Set only in the drill stack. */
  readonly drills?: {
    readonly nodes: readonly NodeName[];
    /** The nodes whose oldest backup is tested too. */
    readonly oldest?: readonly NodeName[];
    readonly everyDays: number;
    readonly stateMachine: IStateMachine;
  };
  /** Name segments that distinguish this stack's alarms, if the network has several stacks. Default: none. */
  readonly part?: readonly string[];
}

/** What one alarm watches, such as a node or a component, with the metric dimensions that select it. */
interface AlarmSubject {
  /** Parts of the alarm's name, such as node and component. */
  readonly about: readonly string[];
  readonly dimensions: Readonly<Record<string, string>>;
  readonly everySeconds?: number;
  /** Another alarm notifies of the same cause. */
  readonly isSilent?: boolean;
  /** Default: the rule's. */
  readonly gauge?: 'WatchdogRuns';
  /** Default: the rule's. */
  readonly namespace?: string;
}

/** Creates every alarm of `ALARMS` that applies to the given nodes, workflows and network. `scope` has their schedules. */
export class Alarms extends Construct {
  readonly all: readonly IAlarm[];
  /** Those that should wake a person. */
  readonly paging: Alarm[] = [];

  constructor(scope: Construct, id: string, props: AlarmsProps) {
    super(scope, id);
    createSchedulesLast(scope);
    addCauseSources(props);
    this.all = awsAlarms.flatMap((name) =>
      listAlarmSubjects(name, props).flatMap((each) => this.#createAlarms(name, each, props)),
    );
  }

  #createAlarms(name: AwsAlarm, subject: AlarmSubject, { network, topics, watchdogSchedule }: AlarmsProps): Alarm[] {
    const rule = getCloudWatchAlarmRule(name);
    return buildMetrics(rule, subject).map(({ metric, suffix }) => {
      const alarmName = getAlarmName(network, ...subject.about, name, ...suffix);
      const alarm = new Alarm(this, [name, ...subject.about, ...suffix].join('_'), {
        alarmName: alarmName,
        alarmDescription: describeAlarm(name, alarmName, Stack.of(this), topics),
        ...(subject.isSilent && { actionsEnabled: false }),
        metric,
        threshold: computeAlarmThreshold(rule, subject),
        comparisonOperator:
          rule.breaches === 'above'
            ? ComparisonOperator.GREATER_THAN_THRESHOLD
            : ComparisonOperator.LESS_THAN_THRESHOLD,
        evaluationPeriods: rule.periods,
        treatMissingData: MISSING_DATA_TREATMENT[rule.missing],
      });
      if (rule.missing === 'breaching') addWarmUp(alarm);
      if (name === 'WATCHDOG_SILENT' && watchdogSchedule) alarm.node.addDependency(watchdogSchedule);
      // No composite alarm: it notifies only when its own state changes, so one lasting alarm would hide all later ones.
      const actions = rule.pages && topics.pages !== topics.all ? [topics.tell, topics.wake] : [topics.tell];
      alarm.addAlarmAction(...actions);
      // The pager resolves its incident when the alarm ends.
      alarm.addOkAction(...actions);
      if (rule.pages) this.paging.push(alarm);
      return alarm;
    });
  }
}

/** Lets the function that explains alarms read the logs and executions that it cannot find by a fixed name. */
function addCauseSources({ topics: { explainer }, ...watched }: AlarmsProps): void {
  const { retain, storeConfig, renewLocks, writeReport, retention, secondVault } = watched;
  if (retain !== undefined) explainer.addLogs('RETENTION_FAILED', retain);
  if (storeConfig !== undefined) explainer.addLogs('CONFIG_NOT_STORED', storeConfig);
  if (renewLocks !== undefined) explainer.addLogs('LOCKS_NOT_RENEWED', renewLocks);
  // A stack of its own imports from the explainer's, which therefore cannot refer to that log.
  if (writeReport?.stack === Stack.of(explainer)) explainer.addLogs('REPORT_FAILED', writeReport);
  if (retention !== undefined) explainer.addWorkflow(retention);
  if (secondVault !== undefined) explainer.addWorkflow(secondVault);
}

const MISSING_DATA_TREATMENT: Readonly<Record<AwsRule['missing'], TreatMissingData>> = {
  breaching: TreatMissingData.BREACHING,
  notBreaching: TreatMissingData.NOT_BREACHING,
  ignore: TreatMissingData.IGNORE,
};

function computeAlarmThreshold({ threshold }: AwsRule, { everySeconds = 0 }: AlarmSubject): number {
  if (threshold === 'rpo') return everySeconds * RPO_FACTOR;
  return threshold === 'drills' ? everySeconds : threshold;
}

/** Lists what the named alarm rule watches, such as nodes or components. Each gets its own CloudWatch alarm. */
function listAlarmSubjects(name: AwsAlarm, props: AlarmsProps): AlarmSubject[] {
  const { network, nodes, ofNetwork, drills, part: about = [] } = props;
  const { metric, each } = getCloudWatchAlarmRule(name);
  if (each === 'drilled node') {
    const everySeconds = (drills?.everyDays ?? 0) * DAY_SECONDS;
    const tested = name === 'OLDER_TEST_FAILED' ? drills?.oldest : drills?.nodes;
    return (tested ?? []).map((node) => ({
      about: [...about, node],
      dimensions: { network, node },
      everySeconds,
    }));
  }
  const toSubject = ({ node }: WatchedNode): AlarmSubject => ({ about: [node], dimensions: { network, node } });
  if (each === 'machine' || each === 'replica')
    return (props.machines ?? [])
      .filter(({ hasReplica }) => each === 'machine' || hasReplica)
      .map(({ watched }) => ({ ...toSubject(watched), namespace: getMachineNamespace(network, watched.node) }));
  if (each === 'chain') return nodes.filter(({ chain }) => chain !== undefined).map(toSubject);
  if (each === 'replicated node') return nodes.filter(({ replication }) => replication !== undefined).map(toSubject);
  const watched = nodes.filter((node) => {
    const { chain, credentials, identities } = node;
    if (name === 'NODE_WENT_BACK') return chain === undefined;
    if (name === 'IDENTITIES_MISSING') return checksIdentities(node);
    return name !== 'IDENTITY_UNREADABLE' || credentials.length > 0 || identities !== undefined;
  });
  if (each === 'component') {
    return watched.flatMap(({ node, components, everySeconds }) =>
      components.map((component, index) => ({
        // All are in the same backup.
        isSilent: index > 0,
        about: [node, component],
        dimensions: { network, node, component },
        everySeconds,
      })),
    );
  }
  if (each === 'node') return watched.map(toSubject);
  if (metric.namespace !== 'Ledgerhold') {
    const value = findMetricDimensionValue(each, metric, props);
    return value === undefined ? [] : [{ about, dimensions: { [metric.of]: value } }];
  }
  if (each === 'history') return props.keepsHistory === true ? [{ about: [], dimensions: { network } }] : [];
  if (each === 'members') return props.members === true ? [{ about: [], dimensions: { network } }] : [];
  // Each further stack has its own schedule for the watchdog, which can stop by itself.
  if (name === 'WATCHDOG_SILENT' && ofNetwork === undefined && nodes[0] !== undefined)
    return [{ about, dimensions: { network, node: nodes[0].node }, gauge: 'WatchdogRuns' }];
  if (ofNetwork === undefined || (name === 'SNAPSHOT_QUOTA' && !ofNetwork.snapshots)) return [];
  return [{ about: [], dimensions: { network } }];
}

/** Returns the resource that an AWS service metric refers to, or undefined if this stack does not have it. */
function findMetricDimensionValue(
  subjectKind: AwsRule['each'],
  { of }: Exclude<AlarmMetric, { namespace: 'Ledgerhold' }>,
  { workflow, retain, storeConfig, renewLocks, writeReport, retention, deadLetters, secondVault, drills }: AlarmsProps,
): string | undefined {
  if (of === 'QueueName') return deadLetters?.queueName;
  if (subjectKind === 'config') return storeConfig?.functionName;
  if (subjectKind === 'locks') return renewLocks?.functionName;
  if (subjectKind === 'reports') return writeReport?.functionName;
  if (of === 'FunctionName') return (subjectKind === 'workflow' ? workflow?.failRun : retain)?.functionName;
  if (subjectKind === 'drills') return drills?.stateMachine.stateMachineArn;
  return (subjectKind === 'retention' ? retention : secondVault)?.stateMachineArn;
}

/** One alarm for each metric, because an expression over several fails if one has no value. */
function buildMetrics(
  { metric, periodSeconds }: AwsRule,
  { dimensions, gauge, namespace }: AlarmSubject,
): { metric: IMetric; suffix: string[] }[] {
  const common = {
    namespace: namespace ?? metric.namespace,
    dimensionsMap: { ...dimensions },
    period: Duration.seconds(periodSeconds),
  };
  if (metric.namespace === 'Ledgerhold') {
    const statistic = metric.statistic === 'Maximum' ? Stats.MAXIMUM : Stats.MINIMUM;
    // Users' filters may rely on the released pattern `_RUN_FAILED_<metric>`.
    const suffix = metric.name === 'FailedRuns' ? [metric.name] : [];
    return [{ metric: new Metric({ ...common, metricName: gauge ?? metric.name, statistic }), suffix }];
  }
  const statistic = metric.namespace === 'AWS/SQS' ? Stats.MAXIMUM : Stats.SUM;
  return metric.names.map((metricName) => ({
    metric: new Metric({ ...common, metricName, statistic }),
    suffix: metric.names.length > 1 ? [metricName] : [],
  }));
}

/** All that a person who is woken has, besides an empty folder. CloudWatch allows 1,024 characters. */
function describeAlarm(name: AwsAlarm, alarmName: string, stack: Stack, topics: AlarmTopics): string {
  const { region } = stack;
  const home = `https://${region}.console.aws.amazon.com/cloudwatch/home?region=${region}`;
  // The stack of the topics has the config, whichever stack has the alarm.
  const start =
    topics.dashboardName === undefined
      ? `Stack: ${stack.stackName}\nPresent state: ${home}#alarmsV2:alarm/${alarmName}`
      : `First run: AWS_REGION=${region} ledgerhold status --stack ${Stack.of(topics).stackName}\nPresent cause: ${home}#dashboards/dashboard/${topics.dashboardName}`;
  return `${ALARMS[name].means}.\n${start}\nRunbook: ledgerhold status --runbook ${name} (${getRunbookPath(name)})`;
}
