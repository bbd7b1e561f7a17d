import { Stack } from 'aws-cdk-lib';
import { CfnLogGroup } from 'aws-cdk-lib/aws-logs';
import type { IConstruct } from 'constructs';
import { getDashboardName, getNamePrefix } from '#core/aws/deployed-names.ts';
import { formatArn } from '../permissions/grants.ts';
import type { Storage } from '../storage/storage.ts';
import type { Permission } from './restore-grants.ts';

/** More could outgrow a policy. The first has the logs of the watchdog and of the recovery workflow. */
const MAX_LOG_PATTERNS = 10;

export const buildAlarmsPermission = (storage: Storage): Permission => [
  ['cloudwatch:DescribeAlarms'],
  [formatArn(storage, 'cloudwatch', `alarm:${getNamePrefix(storage.network)}*`)],
];

/** The dashboard and the logs to which alarms and failed recoveries refer. `parts`: our constructs, in any stack. */
export function listMonitoringPermissions(storage: Storage, parts: readonly IConstruct[]): Permission[] {
  if (parts.length === 0) return [];
  const { partition, account } = Stack.of(storage);
  const dashboard = `arn:${partition}:cloudwatch::${account}:dashboard/${getDashboardName(storage.network, storage.namedRegion)}`;
  const reading = ['StartQuery', 'GetQueryResults', 'FilterLogEvents', 'GetLogEvents', 'DescribeLogStreams'];
  return [
    [['cloudwatch:GetDashboard'], [dashboard]],
    buildAlarmsPermission(storage),
    // These have no narrower resource.
    [['cloudwatch:GetMetricData', 'logs:DescribeLogGroups'], ['*']],
    [reading.map((action) => `logs:${action}`), parts.flatMap(listLogPatterns).slice(0, MAX_LOG_PATTERNS)],
  ];
}

/** A log group's name has those of its stack and its logical id. One ARN for each would not fit into a policy. */
function listLogPatterns(part: IConstruct): string[] {
  const stack = Stack.of(part);
  const groups = part.node.findAll().filter((each) => each instanceof CfnLogGroup);
  const ids = groups.map((each) => stack.getLogicalId(each));
  let [prefix] = ids;
  if (prefix === undefined) return [];
  for (const id of ids) while (!id.startsWith(prefix)) prefix = prefix.slice(0, -1);
  // An app that allocates its own logical ids may leave nothing that tells our logs from its own.
  return prefix === '' ? [] : [formatArn(part, 'logs', `log-group:*${stack.stackName}?${prefix}*`)];
}
