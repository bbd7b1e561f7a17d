import { CloudWatchClient, GetMetricStatisticsCommand } from '@aws-sdk/client-cloudwatch';
import { getMachineNamespace } from '#core/alarms/gauges.ts';
import type { AlarmProperties, Datapoint } from '#test/support/alarms/cloudwatch.ts';
import { listRaisedAlarms, readDeployedAlarms, watchStack } from '#test/support/alarms/watched-network.ts';
import type { Ministack } from '#test/support/emulators/ministack.ts';

/** The emulator has no time in which a metric could go missing, so this evaluates the template's alarms. */
export async function watchEstate(emulator: Ministack) {
  const stack = await watchStack(emulator, 'Ledger');
  const ofWatchdog = await readDeployedAlarms(emulator, 'Ledger');
  const ofMachine = await readDeployedAlarms(emulator, 'Ledger', getMachineNamespace('acme', 'shop'));
  const cloudWatch = new CloudWatchClient(emulator.connection);

  async function readMetric({ Namespace, MetricName, Dimensions }: AlarmProperties, since: Date): Promise<Datapoint[]> {
    const named = Dimensions.map(({ Name, Value }) => ({ Name, Value: String(Value) }));
    const range = { StartTime: since, EndTime: new Date(), Period: 1 };
    const { Datapoints = [] } = await cloudWatch.send(
      new GetMetricStatisticsCommand({ Namespace, MetricName, Dimensions: named, Statistics: ['Maximum'], ...range }),
    );
    const dimensions = Object.fromEntries(named.map(({ Name, Value }) => [Name, Value]));
    return Datapoints.map(({ Maximum = 0 }) => ({
      namespace: Namespace,
      name: MetricName,
      dimensions,
      value: Maximum,
    }));
  }
  const readReports = async (since: Date) =>
    (await Promise.all(ofMachine.map((alarm) => readMetric(alarm, since)))).flat();

  return {
    ...stack,
    readReports,
    /** The alarms that fire if the watchdog's metrics, and the machine's reports from `since` on, stay the same. */
    async listRaised(since: Date): Promise<string[]> {
      const metrics = [...(await stack.measure()), ...(await readReports(since))];
      const raised = listRaisedAlarms([...ofWatchdog, ...ofMachine], metrics);
      // Deliveries emit the first one's metric. The second is raised until the first monthly test.
      return raised.filter((name) => !['MEMBER_LAGS', 'validator-1_DRILL_OVERDUE'].includes(name));
    },
  };
}
