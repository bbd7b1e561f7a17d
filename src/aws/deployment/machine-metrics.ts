import {
  CloudWatchClient,
  DescribeAlarmsCommand,
  PutMetricDataCommand,
  type StateValue,
} from '@aws-sdk/client-cloudwatch';
import { type GaugeName, getMachineNamespace } from '#core/alarms/gauges.ts';
import { defineError, type LedgerholdError } from '#core/errors.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { callAws } from '../clients/translate-error.ts';

/** The next round of checks follows within minutes, and must not wait for this one's report. */
const TIMEOUT_MS = 20_000;

export interface MachineReport {
  readonly region: string;
  readonly network: string;
  readonly node: string;
  readonly values: Readonly<Partial<Record<GaugeName, number>>>;
}

/** Publishes a node's metrics in its own namespace. Rejects with the result of `toError`. */
export async function publishMachineMetrics(
  { region, network, node, values }: MachineReport,
  toError: (failure: { readonly reason: string }) => LedgerholdError,
): Promise<void> {
  const Dimensions = Object.entries({ network, node }).map(([Name, Value]) => ({ Name, Value }));
  const command = new PutMetricDataCommand({
    Namespace: getMachineNamespace(network, node),
    MetricData: Object.entries(values).map(([MetricName, Value]) => ({ MetricName, Value, Dimensions })),
  });

  const client = createAwsClient(CloudWatchClient, buildClientOptions(region));
  const send = () => client.send(command, { abortSignal: AbortSignal.timeout(TIMEOUT_MS) });
  await callAws({ toError }, send).finally(() => client.destroy());
}

export const AlarmUnknown = defineError('AlarmUnknown', 'external');

/** Resolves to undefined if there is no such alarm. Rejects with `AlarmUnknown`. */
export async function fetchAlarmState(region: string | undefined, name: string): Promise<StateValue | undefined> {
  const toError = ({ reason }: { readonly reason: string }) =>
    new AlarmUnknown(`CloudWatch does not say whether ${name} is raised: ${reason}`, 'Run again.');

  const client = createAwsClient(CloudWatchClient, buildClientOptions(region));
  const command = new DescribeAlarmsCommand({ AlarmNames: [name] });
  const send = () => client.send(command, { abortSignal: AbortSignal.timeout(TIMEOUT_MS) });
  const { MetricAlarms = [] } = await callAws({ toError }, send).finally(() => client.destroy());

  return MetricAlarms[0]?.StateValue;
}
