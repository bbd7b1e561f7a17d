import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { parse } from 'yaml';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { ALARMS, type Alarm, type AlarmName } from '#core/alarms/alarms.ts';
import type { Message } from '#core/checks/messages.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { AlarmSite, explainAlarm } from '#lambdas/explain-alarm/contract.ts';
import { run } from '#lambdas/explain-alarm/run.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { buildAlarmEvent, findRuleTarget } from '../../support/alarms/alarm-event.ts';
import { parseAlarmKind } from '../../support/alarms/cloudwatch.ts';
import { listDenials, type Need } from '../../support/deployment/policies.ts';
import { listResources, type Resource } from '../../support/deployment/resources.ts';
import { getRoleName } from '../../support/deployment/service-needs.ts';

const NOW = new Date('2026-12-30T12:00:00Z');
const SECOND = '222222222222';
const SECRET = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:client-AbCdEf';
const VPC = '{ id: vpc-0a1b2c3d, subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }';

/** The alarms whose measuring function sends the message. Each is raised, and its message checked, in these tests. */
const MEASURED: Readonly<Record<string, readonly AlarmName[]>> = {
  'watchdog/alarms.long': [
    'RUN_FAILED',
    'ORDER_VIOLATED',
    'SET_UNPROVEN',
    'IDENTITIES_MISSING',
    'SET_DAMAGED',
    'RPO_EXCEEDED',
    'POLICY_SHORTENED',
    'READ_BACK_OVERDUE',
    'SCHEDULE_SILENT',
    'COUNTERPARTY_DISAGREES',
    'IDENTITY_UNREADABLE',
    'KEY_ENDANGERED',
    'KEY_UNCONFIRMED',
    'SNAPSHOT_QUOTA',
    'NODE_WENT_BACK',
    'CHECK_FAILED',
    'WATCHDOG_SILENT',
  ],
  'watchdog/chain.long': ['CONSENSUS_STALLED', 'CHAIN_HALTED', 'BLOCKS_REPLACED'],
  'watchdog/messages': ['REPLICATION_UNSAFE', 'OLDER_TEST_FAILED'],
  'checks/every-check.long': ['HISTORY_GAP', 'DRILL_FAILED'],
  'delivery/messages': ['MEMBER_SUSPENDED', 'MEMBER_JUST_SUSPENDED', 'MEMBER_LAGS', 'BACKFILL_STALLED'],
};

/** These messages say where the error is, because the function cannot read it. */
const UNREAD_CAUSES: Readonly<Partial<Record<AlarmName, RegExp>>> = {
  // Only a person may read the queue. SCHEDULE_SILENT names the node.
  SCHEDULE_UNDELIVERED: /^Concerns: \S.*Cause: .*dead-letter queue.*Remedy: \S/s,
  // Only the machine has the log.
  MACHINE_SILENT: /^Concerns: shop .*Cause: .*Its log has any error.*Remedy: Start the machine/s,
  MACHINE_ALARM: /^Concerns: shop .*Cause: .*log of `serve`.*Remedy: Run `ledgerhold status/s,
  MACHINE_WARNING: /^Concerns: shop .*Cause: .*log of `serve`.*Remedy: Run `ledgerhold status/s,
  REPLICA_FAILING: /^Concerns: shop .*Cause: .*log of `serve`.*Remedy: Run `ledgerhold lightning status/s,
  // The function has a stack of its own here.
  REPORT_FAILED: /^Concerns: acme.*Cause: .*log has the error.*Remedy: Run `ledgerhold report/s,
};

let resources: Resource[];
let alarms: Resource[];

beforeAll(async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'ledgerhold-alarms-'));
  const genesis = join(folder.path, 'genesis.json');
  await writeFile(genesis, '{ "config": {} }');

  const yaml = `
network: acme
notify: { emails: [ops@example.com] }
aws:
  account: '111111111111'
  region: eu-central-1
  drills: { every: 1 day, oldestEvery: 30 days, fargate: {} }
  objectLock: { renew: true }
  reports: { every: day }
encryption: { recipients: [${(await generateAgeIdentity()).recipient}] }
retention: { keepLast: 1, history: 30 days }
secondVault:
  s3: { bucket: second, prefix: acme, region: eu-west-1, account: '${SECOND}' }
  retention: { keepLast: 1, history: 30 days }
  drills: { every: 1 day, identitySecret: 'arn:aws:secretsmanager:eu-west-1:${SECOND}:secret:identity-AbCdEf' }
members: [{ id: bank-a, account: '333333333333' }]
nodes:
  - name: bank
    protocol: canton
    retention: { keepLast: 1 }
    components: { participant: { rds: bank, replication: { mode: asynchronous } } }
  - name: validator
    protocol: splice
    vpc: ${VPC}
    retention: { keepLast: 1 }
    identities:
      url: https://127.0.0.1:9
      auth: { tokenUrl: 'https://127.0.0.1:9', clientId: backup, clientSecret: { secretsManager: '${SECRET}' }, audience: validator }
    components: { validator-app: { rds: app }, participant: { rds: participant } }
  - name: dumped
    protocol: canton
    vpc: ${VPC}
    pruningWindow: 30 days
    components: { participant: { postgres: { url: 'postgres://node@127.0.0.1:9/participant' } } }
  - { name: shop, protocol: lightning, folder: /var/lib/lightning, machine: { role: shop } }
  - { name: chain, protocol: ethereum, client: besu, monitor: { rpc: 'http://127.0.0.1:9' }, validators: [{ name: a, rpc: 'http://127.0.0.1:9' }], vpc: ${VPC}, restore: { image: 'besu:26', genesis: '${genesis}' } }`;
  const app = new App({ context: { [UNBUNDLED]: true } });
  createAllStacks(app, parseConfigForCdkDeploy('ledgerhold.yaml', yaml), parse(yaml));
  resources = listResources(app);
  alarms = resources.filter(({ type }) => type === 'AWS::CloudWatch::Alarm');
});

const getKind = ({ properties }: Resource) => parseAlarmKind(properties['AlarmName']) as AlarmName;

const isMeasured = (alarm: Resource): boolean =>
  alarm.account !== SECOND && Object.values(MEASURED).flat().includes(getKind(alarm));

/** Raises the alarm in an account where each function and each workflow has failed for the node `bank`. */
async function raise(alarm: Resource, values: readonly number[]) {
  const target = findRuleTarget(alarm, resources);
  if (target === undefined) throw new Error(`no rule matches ${alarm.properties['AlarmName']}`);
  const { ALARM_SITE, MESSAGE_TOPIC } = target.properties['Environment'].Variables;
  const site = AlarmSite.parse(JSON.parse(ALARM_SITE));
  const node = alarm.properties['Dimensions']?.find(({ Name }: { Name: string }) => Name === 'node')?.Value ?? 'bank';

  const needs: Need[] = [];
  const need = (action: string, resource: string) =>
    needs.push({ role: getRoleName(target.properties['Role']), action, resource });
  const findArn = (name: string): string => {
    const found = resources.find((each) => each.name === name && each.account === alarm.account);
    if (found === undefined)
      throw new Error(`${alarm.properties['AlarmName']} looks for ${name}, which does not exist`);
    return found.arn;
  };

  const messages: Message[] = [];
  await run(explainAlarm.input.parse(buildAlarmEvent(alarm.properties, NOW, values)), {
    site,
    journal: { note: () => {}, failure: () => {} },
    topic: { publish: async (message) => void (need('sns:Publish', MESSAGE_TOPIC) && messages.push(message)) },
    readLog: async (group) => {
      need('logs:FilterLogEvents', findArn(group));
      const failure = { name: 'Broken', message: 'the real cause', remedy: 'Mend it.' };
      return group === site.ownLog ? [] : [{ node, failure, text: 'the real cause' }];
    },
    listFailedExecutions: async (workflow) => {
      const id = `${findArn(workflow).replace(':stateMachine:', ':execution:')}:one`;
      need('states:ListExecutions', findArn(workflow));
      need('states:DescribeExecution', id);
      const error = { name: 'Broken', cause: '{"errorMessage":"the real cause"}' };
      const input = workflow.endsWith('_chain') ? { run: { node: 'chain' } } : { asked: { node } };
      return [{ id, status: 'failed', startedAt: NOW, input, output: undefined, error }];
    },
  });

  expect(await listDenials(resources, needs)).toEqual([]);
  const subscribers = resources.find(({ arn }) => arn === MESSAGE_TOPIC)?.properties['Subscription'];
  expect(subscribers).toEqual([{ Protocol: 'email', Endpoint: 'ops@example.com' }]);
  return messages;
}

test('this deployment has every alarm of the table that exists on AWS', () => {
  const isOnAws = ({ aws, serve }: Alarm) => aws !== undefined || !serve;
  const expected = Object.entries<Alarm>(ALARMS).flatMap(([name, alarm]) => (isOnAws(alarm) ? name : []));

  expect([...new Set(alarms.map(getKind))].toSorted()).toEqual(expected.toSorted());
});

test('an alarm whose measuring function sends its message gets no second one', async () => {
  for (const alarm of alarms.filter(isMeasured)) {
    expect(alarm.properties['Namespace']).toBe('Ledgerhold');
    expect(await raise(alarm, Array(alarm.properties['EvaluationPeriods']).fill(1))).toEqual([]);
  }
});

test('SECOND_VAULT_BEHIND has the error’s own remedy in both accounts, which only the logs have', async () => {
  for (const alarm of alarms.filter((each) => getKind(each) === 'SECOND_VAULT_BEHIND'))
    expect(await raise(alarm, [])).toMatchObject([{ text: expect.stringContaining('Remedy: Mend it.') }]);
});

test('every other alarm, and each that missing values raise, has one message with node, cause and remedy', async () => {
  const explained = alarms.filter((each) => !isMeasured(each) || each.properties['TreatMissingData'] === 'breaching');
  expect(explained.filter(({ account }) => account === SECOND)).toHaveLength(8);

  for (const alarm of explained) {
    const kind = getKind(alarm);
    const expected =
      UNREAD_CAUSES[kind] ?? /^Concerns: (bank|validator|dumped|chain) .*Cause: .*the real cause.*Remedy: \S/s;

    expect({ alarm: alarm.properties['AlarmName'], messages: await raise(alarm, []) }).toMatchObject({
      messages: [{ subject: expect.stringContaining(`${kind} in acme`), text: expect.stringMatching(expected) }],
    });
  }
});
