import type { Properties, Resource } from '../deployment/resources.ts';

/**
 * The event that CloudWatch sends to EventBridge when it raises an alarm of a template. Without `values`, the alarm's
 * periods had no data. https://docs.aws.amazon.com/AmazonCloudWatch/latest/monitoring/cloudwatch-and-eventbridge.html
 */
export function buildAlarmEvent(alarm: Properties, time: Date, values: readonly (number | null)[] = []) {
  const toMetric = ({ Namespace, MetricName, Dimensions = [] }: Properties) => {
    const dimensions = Object.fromEntries(Dimensions.map(({ Name, Value }: Properties) => [Name, Value]));
    return { id: 'm1', metricStat: { metric: { namespace: Namespace, name: MetricName, dimensions }, period: 300 } };
  };
  const toQuery = ({ MetricStat, Expression }: Properties) =>
    MetricStat === undefined ? { id: 'e1', expression: Expression } : toMetric(MetricStat.Metric);
  const reasonData = JSON.stringify({ version: '1.0', recentDatapoints: values, threshold: alarm['Threshold'] });

  return {
    version: '0',
    'detail-type': 'CloudWatch Alarm State Change',
    source: 'aws.cloudwatch',
    time: time.toISOString().replace(/\.\d+/, ''),
    detail: {
      alarmName: alarm['AlarmName'],
      state: { value: 'ALARM', reason: 'Threshold Crossed', reasonData },
      previousState: { value: 'OK' },
      configuration: { metrics: alarm['Metrics']?.map(toQuery) ?? [toMetric(alarm)] },
    },
  };
}

/** The function that a rule in the alarm's account and Region calls when that alarm is raised. */
export function findRuleTarget(alarm: Resource, resources: readonly Resource[]): Resource | undefined {
  const matches = ({ type, account, region, properties }: Resource): boolean => {
    if (type !== 'AWS::Events::Rule' || account !== alarm.account || region !== alarm.region) return false;

    const { source, 'detail-type': detailType, detail } = properties['EventPattern'];
    return (
      source.includes('aws.cloudwatch') &&
      detailType.includes('CloudWatch Alarm State Change') &&
      detail.state.value.includes('ALARM') &&
      alarm.properties['AlarmName'].startsWith(detail.alarmName[0].prefix)
    );
  };

  const arn = resources.find(matches)?.properties['Targets'][0].Arn;
  return resources.find((each) => each.arn === arn);
}
