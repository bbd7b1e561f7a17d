import {
  CloudWatchClient,
  DescribeAlarmsCommand,
  type MetricAlarm,
  PutMetricDataCommand,
  SetAlarmStateCommand,
} from '@aws-sdk/client-cloudwatch';
import { CloudWatchLogsClient, paginateFilterLogEvents } from '@aws-sdk/client-cloudwatch-logs';
import { DisableKeyCommand, EnableKeyCommand, KMSClient } from '@aws-sdk/client-kms';
import { getAlarmName } from '#core/aws/deployed-names.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { formatCount } from '#core/text/format-count.ts';
import { TRIAL_NETWORK, TRIAL_STACK } from '#lib/trial/names.ts';
import type { Ministack } from '../emulator/ministack.ts';
import { runWatchdog } from './check-permissions.ts';
import { DemoStepFailed } from './errors.ts';
import { listStackResources } from './remove.ts';
import { runLedgerhold, type Target } from './target.ts';

const ALARM = 'KEY_ENDANGERED';
const AlarmName = getAlarmName(TRIAL_NETWORK, ALARM);

type Emulated = Target & Pick<Ministack, 'connection'>;

/** What one run of the watchdog has found. */
interface Watch {
  readonly nodes: number;
  readonly keysEndangered: number;
  readonly findings: readonly string[];
}

interface LogLine {
  readonly KeysEndangered?: number;
  readonly alarm?: string;
  readonly text?: string;
}

/**
 * Disables the vault's key on the emulator, shows the alarm and its runbook, and enables the key again. Resolves to the
 * number of nodes that the watchdog then sees.
 */
export async function showAlarm(target: Emulated): Promise<number> {
  const { connection, report } = target;
  const kms = new KMSClient(connection);
  const cloudWatch = new CloudWatchClient(connection);
  const { KeyId, logGroup } = await findResources(target);

  await kms.send(new DisableKeyCommand({ KeyId }));
  const endangered = await watch(target, logGroup);
  const alarm = await evaluateAlarm(cloudWatch, endangered.keysEndangered);
  if (alarm.StateValue !== 'ALARM') throw new DemoStepFailed(`${AlarmName} is ${alarm.StateValue} with a disabled key`);

  const state = `${AlarmName} is in the state ${alarm.StateValue}`;
  report('alarm', 'disabled the vault’s key, and the watchdog raised an alarm', [state, ...endangered.findings]);
  report('runbook', `ledgerhold status --runbook ${ALARM}`, await readRunbookSteps(target));

  await kms.send(new EnableKeyCommand({ KeyId }));
  const { nodes, keysEndangered, findings } = await watch(target, logGroup);
  if (keysEndangered > 0) throw new DemoStepFailed(`the watchdog still reports: ${findings.join('; ')}`);

  // Unlike CloudWatch, the emulator would keep the alarm until all its periods have passed.
  await cloudWatch.send(new SetAlarmStateCommand({ AlarmName, StateValue: 'OK', StateReason: 'The key is enabled.' }));
  report('repair', `enabled the key; the watchdog finds ${formatCount(keysEndangered, 'key')} in danger`);
  return nodes;
}

async function findResources(target: Target): Promise<Record<'KeyId' | 'logGroup', string>> {
  const resources = await listStackResources(target, TRIAL_STACK);
  const requireId = (type: string, name: string): string => {
    const found = resources.find((each) => each.ResourceType === type && each.LogicalResourceId?.includes(name));
    if (found?.PhysicalResourceId === undefined) throw new DemoStepFailed(`the stack has no ${type} ${name}`);
    return found.PhysicalResourceId;
  };
  return { KeyId: requireId('AWS::KMS::Key', 'Envelope'), logGroup: requireId('AWS::Logs::LogGroup', 'Watchdog') };
}

async function watch(target: Emulated, logGroupName: string): Promise<Watch> {
  const startTime = Date.now();
  const nodes = await runWatchdog(target);

  const client = new CloudWatchLogsClient(target.connection);
  const pages = await Array.fromAsync(paginateFilterLogEvents({ client }, { logGroupName, startTime }));
  const lines = pages
    .flatMap(({ events = [] }) => events)
    .map(({ message = '' }): LogLine => Object(tryParseJson(message)));

  const keysEndangered = lines.flatMap(({ KeysEndangered }) => KeysEndangered ?? []).at(-1);
  if (keysEndangered === undefined) throw new DemoStepFailed('the watchdog has not checked the keys');

  const findings = lines.filter(({ alarm }) => alarm === ALARM).flatMap(({ text }) => text ?? []);
  return { nodes, keysEndangered, findings: [...new Set(findings)] };
}

/** CloudWatch takes the watchdog's metrics from its log. The emulator does not, so this passes the value on. */
async function evaluateAlarm(cloudWatch: CloudWatchClient, Value: number): Promise<MetricAlarm> {
  const readAlarm = async (): Promise<MetricAlarm> => {
    const { MetricAlarms: [alarm] = [] } = await cloudWatch.send(
      new DescribeAlarmsCommand({ AlarmNames: [AlarmName] }),
    );
    if (alarm === undefined) throw new DemoStepFailed(`the stack has no alarm ${AlarmName}`);
    return alarm;
  };

  const { Namespace, Dimensions } = await readAlarm();
  const MetricData = [{ MetricName: 'KeysEndangered', Dimensions, Value }];
  await cloudWatch.send(new PutMetricDataCommand({ Namespace, MetricData }));
  return readAlarm();
}

/** The runbook's section "Do", up to the end of its commands. */
async function readRunbookSteps(target: Target): Promise<string[]> {
  const { markdown } = await runLedgerhold<{ markdown: string }>(target, ['status', '--runbook', ALARM]);
  const [, advice, commands] = /^## Do\n(.+?)\s+```sh\n(.+?)\n```/ms.exec(markdown) ?? [];
  if (advice === undefined || commands === undefined) throw new DemoStepFailed(`the runbook of ${ALARM} has no steps`);

  return [advice, ...commands.split('\n').map((command) => `  ${command}`)];
}
