import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from '@jest/globals';
import { App, Duration, Stack } from 'aws-cdk-lib';
import { type IVpc, Vpc } from 'aws-cdk-lib/aws-ec2';
import { DatabaseInstance, DatabaseInstanceEngine } from 'aws-cdk-lib/aws-rds';
import { parse } from 'yaml';
import { parseConfig } from '#config/parse.ts';
import { Ledgerhold, MemberBucket } from '#lib/cdk.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { getReleasedExample } from '../../support/released.ts';

interface Resource {
  readonly Type: string;
  readonly DeletionPolicy?: string;
  readonly DependsOn?: readonly string[];
  readonly Properties?: {
    readonly Target?: { readonly RoleArn: { readonly 'Fn::GetAtt': readonly string[] } };
    readonly Roles?: readonly { readonly Ref: string }[];
    readonly TreatMissingData?: string;
    readonly Period?: number;
    readonly Metrics?: readonly { readonly MetricStat?: { readonly Period: number } }[];
    readonly EvaluationPeriods?: number;
    readonly WarmUpConfiguration?: { readonly WarmUpPeriodDurationInMinutes: number };
  };
}

const SCHEDULE = 'AWS::Scheduler::Schedule';

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-first-'));
afterAll(() => rmSync(outdir, { recursive: true }));

/** The stacks of a config with every kind of node, of the construct, and of a member. */
function synthesize() {
  const app = new App({ outdir, context: { [UNBUNDLED]: true } });
  const text = readFileSync(getReleasedExample('on-aws.yaml'), 'utf8');
  createAllStacks(app, parseConfig('ledgerhold.yaml', text), parse(text));

  const own = new Stack(app, 'Own');
  const engine = DatabaseInstanceEngine.POSTGRES;
  const database = new DatabaseInstance(new Stack(app, 'Data'), 'Database', {
    engine,
    vpc: new Vpc(new Stack(app, 'Network'), 'Vpc') as IVpc,
  });
  new Ledgerhold(own, 'Backup', {
    network: 'acme',
    testRestoreEvery: Duration.days(30),
    nodes: [
      { name: 'bank', protocol: 'canton', components: { participant: { database } } },
      {
        name: 'chain',
        protocol: 'ethereum',
        client: 'besu',
        monitor: 'https://rpc.example.com',
        validators: { a: 'https://a.example.com' },
      },
    ],
  });
  const member = { network: 'acme', member: 'bank-c', operatorAccount: '111111111111', key: 'new' } as const;
  new MemberBucket(new Stack(app, 'Member'), 'Bucket', { ...member, alarm: { notify: 'ops@example.com' } });
  return app.synth().stacks.filter(({ stackName }) => !['Data', 'Network'].includes(stackName));
}

/** The resources that CloudFormation creates before `id`. */
function collectPredecessors(resources: Record<string, Resource>, id: string, found = new Set<string>()): Set<string> {
  const { Properties = {}, DependsOn = [] } = resources[id] ?? {};
  const references = [...JSON.stringify(Properties).matchAll(/"(?:Ref":|Fn::GetAtt":\[)"(\w+)"/g)];
  for (const other of [...DependsOn, ...references.map(([, name = '']) => name)])
    if (other in resources && !found.has(other)) collectPredecessors(resources, other, found.add(other));
  return found;
}

const resources = synthesize().flatMap(({ stackName, template }) => {
  const all: Record<string, Resource> = template.Resources;
  const hasBucket = Object.values(all).some(({ Type }) => Type === 'AWS::S3::Bucket');
  return Object.entries(all).map(([id, resource]) => {
    const listByOrder = (isBefore: boolean) => {
      const before = collectPredecessors(all, id);
      return Object.entries(all).flatMap(([other, each]) =>
        before.has(other) === isBefore ? [{ ...each, path: `${stackName}/${other}` }] : [],
      );
    };
    return {
      ...resource,
      path: `${stackName}/${id}`,
      hasBucket,
      listExisting: () => listByOrder(true),
      /** The resources of its stack that may not exist yet when it is created. */
      listPending: () => listByOrder(false),
    };
  });
});
const schedules = resources.filter(({ Type }) => Type === SCHEDULE);

test('a schedule, which runs at once, waits for the policy of its role and not for itself', () => {
  expect(schedules.length).toBeGreaterThan(10);
  for (const { path, Properties, listPending } of schedules) {
    const [role] = Properties?.Target?.RoleArn['Fn::GetAtt'] ?? [];
    const pending = listPending();
    const policies = pending.filter((each) => each.Properties?.Roles?.some(({ Ref }) => Ref === role));
    expect(policies.map((each) => each.path)).toEqual([]);
    expect(pending.map((each) => each.path)).toContain(path);
  }
});

describe('a deployment that was rolled back can be repeated', () => {
  test('a rollback keeps no resource with a fixed name', () => {
    // The name of an inline policy is local to its role.
    const named = resources.filter(
      ({ Type, Properties = {} }) =>
        Type !== 'AWS::IAM::Policy' && Object.keys(Properties).some((key) => /Name(Prefix)?$/.test(key)),
    );
    expect(named.filter(({ DeletionPolicy }) => DeletionPolicy === 'Retain').map(({ path }) => path)).toEqual([]);
  });

  test('buckets, keys, secrets and named log groups still outlive their stack', () => {
    const stateful = resources.filter(
      ({ Type, Properties = {} }) =>
        /::(Bucket|Key|Secret)$/.test(Type) || (Type === 'AWS::Logs::LogGroup' && 'LogGroupName' in Properties),
    );
    expect(new Set(stateful.map(({ Type }) => Type)).size).toBe(4);
    expect(new Set(stateful.map(({ DeletionPolicy }) => DeletionPolicy))).toEqual(new Set(['RetainExceptOnCreate']));
  });

  test('in a vault’s stack, no schedule can write locked records before all but alarms and dashboards exist', () => {
    const pending = schedules.filter(({ hasBucket }) => hasBucket).flatMap((each) => each.listPending());
    const late = pending.filter(({ Type }) => Type !== SCHEDULE && !Type.startsWith('AWS::CloudWatch::'));
    expect([...new Set(late.map(({ path, Type }) => `${Type} ${path}`))]).toEqual([]);
  });
});

describe('an alarm on missing data', () => {
  const alarms = resources.filter(({ Properties }) => Properties?.TreatMissingData === 'breaching');

  test('is created after its schedule, and after all schedules of a vault’s stack', () => {
    const hasSchedule = (some: readonly Resource[]) => some.some(({ Type }) => Type === SCHEDULE);
    const early = alarms.filter((each) =>
      each.hasBucket ? hasSchedule(each.listPending()) : !hasSchedule(each.listExisting()),
    );
    expect(alarms.length).toBeGreaterThan(10);
    expect(early.map(({ path }) => path)).toEqual([]);
  });

  test('waits until its metric can fill its periods', () => {
    const tooShort = alarms.filter(({ path, Properties = {} }) => {
      const { Period, Metrics = [], EvaluationPeriods = 1, WarmUpConfiguration } = Properties;
      const period = Period ?? Math.max(...Metrics.map(({ MetricStat }) => MetricStat?.Period ?? 0));
      // The first delivery to a member comes within about an hour, and ends its alarm's long window.
      const neededSeconds = path.startsWith('Member/') ? 7200 : period * EvaluationPeriods;
      return (WarmUpConfiguration?.WarmUpPeriodDurationInMinutes ?? 0) * 60 < neededSeconds;
    });
    expect(tooShort.map(({ path }) => path)).toEqual([]);
  });
});
