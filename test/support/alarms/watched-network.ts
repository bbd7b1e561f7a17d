import { execFile } from 'node:child_process';
import { chmod, mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import { changeSchedule, listSchedules, type Scheduled } from '#scripts/emulator/scheduler.ts';
import { PROGRAM } from '../cli/fixture.ts';
import { COMMON_CONFIG, type DeployedNetwork, STACK } from '../emulators/deployed-network.ts';
import { BIN, findEmulatorBin } from '../emulators/emulator.ts';
import type { Ministack } from '../emulators/ministack.ts';
import { type AlarmProperties, type Datapoint, evaluateAlarm, parseEmbeddedMetrics } from './cloudwatch.ts';
import type { RunbookReader } from './runbook.ts';

const run = promisify(execFile);

/** A deployed network, as its watchdog sees it and as its operator does. */
export interface WatchedNetwork {
  /**
   * Invokes the deployed watchdog as its schedule does. Resolves to the alarms that fire if its metrics stay the same.
   */
  raised(): Promise<string[]>;
  /** The same call. Resolves to the metrics. */
  measure(): Promise<Datapoint[]>;
  /** All messages in the log of a step, by a part of its name, such as `RetainNode`. */
  outputOf(step: string): Promise<string[]>;
  /** `aws …`, with the answer as JSON. */
  aws<T>(...args: readonly string[]): Promise<T>;
  schedules(): Promise<Scheduled[]>;
  /** Disables or enables a schedule, as an operator would in the AWS console. */
  setSchedule(schedule: Scheduled, State: 'ENABLED' | 'DISABLED'): Promise<void>;
  /** The watchdog's environment variables, such as the ARNs of the keys. */
  readonly watched: Readonly<Record<string, string>>;
  readonly reader: Pick<RunbookReader, 'env' | 'cwd'>;
}

/** `nodes` is the deployed config's list of nodes, for the operator's commands that need one. */
export async function createWatchedNetwork(network: DeployedNetwork, nodes = ''): Promise<WatchedNetwork> {
  return { ...(await watchStack(network.ministack, STACK)), reader: await setUpOperatorShell(network, nodes) };
}

export async function watchStack(ministack: Ministack, stack: string): Promise<Omit<WatchedNetwork, 'reader'>> {
  const aws = createAwsCli(ministack);
  const schedules = () => listSchedules(ministack);
  const alarms = await readDeployedAlarms(ministack, stack);
  // Each group of nodes, and each chain, has its own schedule for the one watchdog.
  const watches = (await schedules()).filter(({ ScheduleExpression }) => ScheduleExpression === 'rate(5 minutes)');
  const [watchdog] = watches;
  if (watchdog === undefined) throw new Error('nothing is scheduled every five minutes');
  const { LoggingConfig, Environment } = await aws<FunctionConfiguration>(
    'lambda',
    'get-function-configuration',
    '--function-name',
    watchdog.Target.Arn,
  );
  const measure = async () => {
    const since = Date.now();
    for (const { Target } of watches) await invoke(ministack, Target);
    return parseEmbeddedMetrics(await fetchLogLines(aws, LoggingConfig.LogGroup, since));
  };
  return {
    aws,
    schedules,
    watched: Environment.Variables,
    measure,
    raised: async () => listRaisedAlarms(alarms, await measure()),
    outputOf: async (step) => {
      const { logGroups } = await aws<{ logGroups: { logGroupName: string }[] }>(
        'logs',
        'describe-log-groups',
        '--log-group-name-pattern',
        step,
      );
      const lines = await fetchLogLines(aws, logGroups[0]?.logGroupName ?? step, 0);
      return lines.map((line) => (JSON.parse(line) as { message: string }).message);
    },
    setSchedule: (schedule, State) => changeSchedule(ministack, schedule, { State }),
  };
}

/** Runs the AWS CLI that is installed with the emulators. */
export const createAwsCli =
  ({ env, home, endpoint }: Ministack): WatchedNetwork['aws'] =>
  async (...args) => {
    const environment = { ...env, HOME: home, AWS_EC2_METADATA_DISABLED: 'true' };
    // For SQS, the AWS CLI ignores the endpoint in the environment.
    const options = ['--endpoint-url', endpoint, '--output', 'json'];
    const { stdout } = await run(join(findEmulatorBin('aws-cli') ?? '', 'aws'), [...args, ...options], {
      env: environment,
    });
    return stdout.trim() === '' ? undefined : JSON.parse(stdout);
  };

/** Sets up a config with the stack's outputs (docs/aws/set-up.md), and a PATH with the programs that runbooks use. */
async function setUpOperatorShell(
  { ministack, app }: DeployedNetwork,
  nodes: string,
): Promise<WatchedNetwork['reader']> {
  const cwd = join(ministack.home, 'operator');
  const bin = join(ministack.home, 'operator/bin');
  await mkdir(bin, { recursive: true });
  const [bucket, prefix] = (await app.output('Vault')).replace('s3://', '').split('/');
  const config = COMMON_CONFIG.replace(
    '{ folder: ./vault }',
    `{ s3: { bucket: ${bucket}, prefix: ${prefix} } }`,
  ).replace('{ keyFile: ./signing-key.pem }', `{ kms: '${await app.output('SigningKey')}' }`);
  await writeFile(join(cwd, 'ledgerhold.yaml'), `${config}nodes:\n${nodes}`);
  await writeFile(join(bin, 'ledgerhold'), `#!/bin/sh\nexec '${process.execPath}' '${PROGRAM}' "$@"\n`);
  await chmod(join(bin, 'ledgerhold'), 0o755);
  await symlink(join(findEmulatorBin('aws-cli') ?? '', 'aws'), join(bin, 'aws'));
  const PATH = [bin, BIN, process.env['PATH']].join(delimiter);
  return { cwd, env: { ...ministack.env, PATH, HOME: ministack.home, AWS_EC2_METADATA_DISABLED: 'true' } };
}

/** Invokes the function of a schedule. Rejects with its error. */
export async function invoke({ connection }: Ministack, { Arn, Input }: Scheduled['Target']): Promise<void> {
  const lambda = new LambdaClient(connection);
  try {
    const answer = await lambda.send(new InvokeCommand({ FunctionName: Arn, Payload: Buffer.from(Input) }));
    if (answer.FunctionError !== undefined) throw new Error(Buffer.from(answer.Payload ?? '').toString());
  } finally {
    lambda.destroy();
  }
}

interface FunctionConfiguration {
  readonly LoggingConfig: { readonly LogGroup: string };
  readonly Environment: { readonly Variables: Readonly<Record<string, string>> };
}

/** Fetches the JSON lines of a log group. */
async function fetchLogLines(aws: WatchedNetwork['aws'], group: string, since: number): Promise<string[]> {
  const { events } = await aws<{ events: { message: string }[] }>(
    'logs',
    'filter-log-events',
    '--log-group-name',
    group,
    '--start-time',
    String(since),
  );
  return events.flatMap(({ message }) => message.split('\n')).filter((line) => line.startsWith('{'));
}

/** The deployed template's alarms on the metrics of a namespace. */
export async function readDeployedAlarms(
  ministack: Ministack,
  stack: string,
  namespace = 'Ledgerhold',
): Promise<AlarmProperties[]> {
  const template = await readFile(join(ministack.home, 'cdk.out', `${stack}.template.json`), 'utf8');
  const { Resources } = JSON.parse(template) as { Resources: Record<string, { Type: string; Properties: unknown }> };
  return Object.values(Resources)
    .filter(({ Type }) => Type === 'AWS::CloudWatch::Alarm')
    .map(({ Properties }) => Properties as AlarmProperties)
    .filter(({ Namespace }) => Namespace === namespace);
}

/** The alarms that fire if these metrics stay the same. */
export const listRaisedAlarms = (alarms: readonly AlarmProperties[], metrics: readonly Datapoint[]): string[] =>
  alarms
    .filter((alarm) => evaluateAlarm(alarm, Array(alarm.EvaluationPeriods).fill(metrics)) === 'ALARM')
    .map(({ AlarmName }) => AlarmName.replace('ledgerhold-acme_', ''))
    .toSorted();
