import { Stack } from 'aws-cdk-lib';
import { ALARMS, type AwsAlarm, getRunbookPath } from '../../src/core/alarms/alarms.ts';
import type { AlarmTopics } from './topics.ts';

/** All that a person who is woken has, besides an empty folder. CloudWatch allows 1,024 characters. */
export function describeAlarm(name: AwsAlarm, alarmName: string, stack: Stack, topics: AlarmTopics): string {
  const { region } = stack;
  const home = `https://${region}.console.aws.amazon.com/cloudwatch/home?region=${region}`;
  // The stack of the topics has the config, whichever stack has the alarm.
  const start =
    topics.dashboardName === undefined
      ? `Stack: ${stack.stackName}\nPresent state: ${home}#alarmsV2:alarm/${alarmName}`
      : `First run: AWS_REGION=${region} ledgerhold status --stack ${Stack.of(topics).stackName}\nPresent cause: ${home}#dashboards/dashboard/${topics.dashboardName}`;
  return `${ALARMS[name].means}.\n${start}\nRunbook: ledgerhold status --runbook ${name} (${getRunbookPath(name)})`;
}
