import { beforeAll, describe, expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { createTopologyReader } from '#aws/snapshots/replication-topology.ts';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import type { Gauges } from '#core/ports.ts';
import { watchdog } from '#lambdas/watchdog/contract.ts';
import { emitRdsReplicationFaultCount } from '#lambdas/watchdog/watch-replication.ts';
import { createBackupStacks } from '#lib/stacks/backup-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import { createFakeRds, type FakeRds } from '../../fakes/snapshots/rds.ts';
import { type AlarmProperties, type Datapoint, evaluateAlarm } from '../../support/alarms/cloudwatch.ts';

const configWith = (sequencer: string, participant = '') => `
network: acme
aws: { account: '111111111111', region: eu-central-1 }
nodes:
  - name: sync
    protocol: canton
    components:
      mediator: { rdsCluster: mediator-db }
      sequencer: { rds: sequencer-db${sequencer} }
  - name: bank
    protocol: canton
    components:
      participant: { rds: participant-db${participant} }
`;

type Resources = Readonly<Record<string, { readonly Type: string; readonly Properties: Record<string, unknown> }>>;

function deployed(text: string): Resources {
  const app = new App({ context: { [UNBUNDLED]: true } });
  const [stack] = createBackupStacks(app, parseConfigForCdkDeploy('ledgerhold.yaml', text));
  return Template.fromStack(stack).toJSON()['Resources'] as Resources;
}

/** What the schedule hands to the watchdog. References to other resources are left out. */
function watchedIn(resources: Resources) {
  const [schedule] = Object.values(resources).filter(
    ({ Type, Properties }) =>
      Type === 'AWS::Scheduler::Schedule' && Properties['ScheduleExpression'] === 'rate(5 minutes)',
  );
  const target = schedule?.Properties['Target'] as { Input: string | { 'Fn::Join': [string, unknown[]] } } | undefined;
  const input = target?.Input ?? '';
  const parts = typeof input === 'string' ? [input] : input['Fn::Join'][1];
  const text = parts.map((part) => (typeof part === 'string' ? part : 'reference')).join('');
  return watchdog.input.parse(JSON.parse(text)).nodes;
}

const alarmsIn = (resources: Resources): AlarmProperties[] =>
  Object.values(resources)
    .filter(({ Type }) => Type === 'AWS::CloudWatch::Alarm')
    .map(({ Properties }) => Properties as unknown as AlarmProperties)
    .filter(({ AlarmName }) => AlarmName.endsWith('REPLICATION_UNSAFE'));

const SYNCHRONOUS = ', replication: { mode: synchronous }';

describe('the alarm for RDS replication that differs from the config', () => {
  let undeclared: Resources;
  let declared: Resources;
  beforeAll(() => {
    undeclared = deployed(configWith(''));
    declared = deployed(configWith(SYNCHRONOUS, ', replication: { mode: asynchronous }'));
  });

  /** The states of the deployed alarms after three turns of the watchdog, by node. */
  async function states(resources: Resources, rds: FakeRds): Promise<Record<string, string>> {
    const points: Datapoint[] = [];
    const notes: string[] = [];
    const gauges: Gauges = {
      set: (name, value, dimensions) => void points.push({ namespace: 'Ledgerhold', name, value, dimensions }),
    };
    const journal = { note: (what: string) => void notes.push(what), failure: () => {} };
    const fetchRdsReplicationInfo = createTopologyReader(rds.client({ maxAttempts: 1 }));
    for (const node of watchedIn(resources)) {
      await emitRdsReplicationFaultCount('acme', node, {
        gauges,
        journal,
        lookupProtocol: getProtocol,
        fetchRdsReplicationInfo,
      }).catch(() => {});
    }
    expect(notes).toHaveLength(points.reduce((sum, { value }) => sum + value, 0));
    const alarms = alarmsIn(resources);
    return Object.fromEntries(alarms.map((each) => [each.AlarmName, evaluateAlarm(each, [points, points, points])]));
  }

  const databases = (sequencer: object, participant: object): FakeRds => {
    const rds = createFakeRds({ now: () => new Date() });
    rds.addInstance('sequencer-db', sequencer);
    rds.addInstance('participant-db', participant);
    return rds;
  };
  const SYNC = 'ledgerhold-acme_sync_REPLICATION_UNSAFE';
  const BANK = 'ledgerhold-acme_bank_REPLICATION_UNSAFE';
  const replica = { MultiAZ: false, ReadReplicaDBInstanceIdentifiers: ['standby'] };

  test('the replication alarm fires if a database lacks the kind of standby that the config requires', async () => {
    expect(await states(declared, databases({ MultiAZ: true }, replica))).toEqual({ [SYNC]: 'OK', [BANK]: 'OK' });
    expect(await states(declared, databases({ MultiAZ: false }, replica))).toEqual({ [SYNC]: 'ALARM', [BANK]: 'OK' });
    expect(await states(declared, databases(replica, { MultiAZ: true }))).toEqual({ [SYNC]: 'ALARM', [BANK]: 'ALARM' });
  });

  test('the replication alarm is left to CHECK_FAILED if RDS does not report how a database is replicated', async () => {
    const rds = databases({ MultiAZ: true }, replica);
    rds.onCall(({ params }) =>
      params['DBInstanceIdentifier'] === 'sequencer-db' ? { code: 'AccessDenied', status: 403 } : undefined,
    );
    expect(await states(declared, rds)).toEqual({ [SYNC]: 'OK', [BANK]: 'OK' });
  });

  test('configuring replication for a node adds its alarms, and replaces no stack resource', () => {
    expect(alarmsIn(undeclared)).toEqual([]);
    expect(watchedIn(undeclared).map(({ replication }) => replication)).toEqual([undefined, undefined]);
    const added = Object.keys(declared).filter((id) => !(id in undeclared));
    expect(added.map((id) => declared[id]?.Type)).toEqual(['AWS::CloudWatch::Alarm', 'AWS::CloudWatch::Alarm']);
    const changed = Object.entries(undeclared).filter(
      ([id, resource]) => JSON.stringify(declared[id]) !== JSON.stringify(resource),
    );
    expect(new Set(changed.map(([, { Type }]) => Type))).toEqual(
      new Set(['AWS::CloudWatch::Dashboard', 'AWS::Scheduler::Schedule']),
    );
  });
});
