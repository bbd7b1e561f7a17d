import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, matchesGlob } from 'node:path';
import { runSimulation } from '@cloud-copilot/iam-simulate';
import { afterAll, describe, expect, test } from '@jest/globals';
import { App, Lazy, Stack } from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import { type IVpc, Vpc } from 'aws-cdk-lib/aws-ec2';
import {
  BaseService,
  Cluster,
  ContainerImage,
  FargateService,
  FargateTaskDefinition,
  type IBaseService,
  type ICluster,
} from 'aws-cdk-lib/aws-ecs';
import { AccountRootPrincipal, Role } from 'aws-cdk-lib/aws-iam';
import {
  AuroraPostgresEngineVersion,
  ClusterInstance,
  DatabaseCluster,
  DatabaseClusterEngine,
  DatabaseInstance,
  DatabaseInstanceEngine,
} from 'aws-cdk-lib/aws-rds';
import { Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { AwsSolutionsChecks } from 'cdk-nag';
import { NetworkName } from '#core/names.ts';
import { getCopyPrefix } from '#core/restore/database-copy.ts';
import { buildRestoredInstanceName } from '#core/restore/plan.ts';
import { RESTORED_NODE_TAG, STACK_TAG } from '#core/restore/rds.ts';
import { buildNewName, buildOldName } from '#core/restore/rds-names.ts';
import { INVOCATION_SECONDS } from '#core/restore/workflow.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { Ledgerhold } from '#lib/cdk.ts';
import { grantOperator } from '#lib/operator/grants.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { Storage } from '#lib/storage/storage.ts';
import { flattenIntrinsics, listActions, listStatements } from '../../support/second-vault-stacks.ts';

const env = { account: '111111111111', region: 'ap-southeast-1' };
const PLACE = `${env.region}:${env.account}`;
const engine = DatabaseInstanceEngine.POSTGRES;

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-grants-'));
afterAll(() => rmSync(outdir, { recursive: true }));

function createStack() {
  const stack = new Stack(new App({ outdir, context: { [UNBUNDLED]: true } }), 'Mine', { env });
  const role = new Role(stack, 'OnCall', { assumedBy: new AccountRootPrincipal() });
  return { stack, role, vpc: new Vpc(stack, 'Vpc') as IVpc };
}

describe('the role of `grantRestore`', () => {
  const { stack, role, vpc } = createStack();
  const databases = {
    bank: new DatabaseInstance(stack, 'Db', { engine, vpc }),
    aurora: new DatabaseCluster(stack, 'Aurora', {
      engine: DatabaseClusterEngine.auroraPostgres({ version: AuroraPostgresEngineVersion.of('16.4', '16') }),
      writer: ClusterInstance.serverlessV2('Writer'),
      readers: [ClusterInstance.serverlessV2('Reader')],
      vpc,
    }),
    listed: DatabaseCluster.fromDatabaseClusterAttributes(stack, 'Listed', {
      clusterIdentifier: 'listed',
      instanceIdentifiers: ['odd'],
    }),
  };
  new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    nodes: Object.entries(databases).map(([name, participant]) => ({
      name,
      protocol: 'canton',
      components: { participant },
    })),
  }).grantRestore(role);
  const template = Template.fromStack(stack);
  const statements = ['AWS::IAM::Policy', 'AWS::IAM::ManagedPolicy']
    .flatMap((type) => listStatements(template, type, /OnCall/))
    .filter((each) => listActions([each]).some((action) => action.startsWith('rds:')));

  test('may ask for the versions, groups and classes that a recovery across an upgrade needs', () => {
    const lists = [
      'DBSnapshots',
      'DBClusterSnapshots',
      'DBParameterGroups',
      'DBClusterParameterGroups',
      'DBEngineVersions',
      'OptionGroups',
      'OrderableDBInstanceOptions',
      'BlueGreenDeployments',
      'Integrations',
    ];
    const unlimited = listActions(statements.filter(({ Resource }) => Resource === '*'));
    expect(unlimited).toEqual(expect.arrayContaining(lists.map((each) => `rds:Describe${each}`)));
  });

  describe.each([16, 45, 63])('where CloudFormation gives names of %i characters', (length) => {
    const deployName = (id: string) => id.toLowerCase().padEnd(length, 'x');
    const Statement = JSON.parse(JSON.stringify(statements).replaceAll(/<(\w+)\w{8}>/g, (_, id) => deployName(id)));
    const db = deployName('Db');
    const describeSource = (source: string) => ({ source, kind: 'instance', engine: 'postgres' }) as const;
    const append = (name: string, label: string) => buildRestoredInstanceName(describeSource(name), label, sha256);
    const toNew = (name: string, network = 'acme') =>
      buildNewName(describeSource(append(name, 'bank-12')), { network, id: '0a1b2c' }, sha256);
    const toOld = (name: string, network = 'acme') =>
      buildOldName(describeSource(name), { network, id: '0a1b2c' }, sha256);
    const tagAsInStack = (id: string, name = 'Mine') => ({ [STACK_TAG]: name, 'aws:cloudformation:logical-id': id });
    const logicalId = String(stack.resolve(databases.bank.instanceIdentifier).Ref);

    async function listAllowed(action: string, names: readonly string[], tags = {}): Promise<string[]> {
      const contextVariables = Object.fromEntries([
        [`aws:RequestTag/${RESTORED_NODE_TAG}`, 'acme/bank'],
        ...Object.entries(tags).map(([key, value]) => [`aws:ResourceTag/${key}`, value]),
      ]);
      const kind = action === 'CopyDBSnapshot' ? 'snapshot' : action.includes('Cluster') ? 'cluster' : 'db';
      const allowed: string[] = [];
      for (const name of names) {
        const resource = { resource: `arn:aws:rds:${PLACE}:${kind}:${name}`, accountId: env.account };
        const principal = `arn:aws:iam::${env.account}:role/on-call`;
        const result = await runSimulation(
          {
            request: { principal, action: `rds:${action}`, resource, contextVariables },
            identityPolicies: [{ name: 'grant', policy: { Version: '2012-10-17', Statement } }],
            serviceControlPolicies: [],
            resourceControlPolicies: [],
          },
          {},
        );
        if (result.resultType === 'error') throw new Error(JSON.stringify(result.errors));
        if (result.overallResult === 'Allowed') allowed.push(name);
      }
      return allowed;
    }

    test('may restore and rename instances and clusters, also from the backup of a lost database', async () => {
      const cluster = deployName('Aurora');
      const reader = deployName('AuroraReader');
      const instances = [db, deployName('AuroraWriter'), reader, 'odd'];
      for (const [action, names] of Object.entries({
        RestoreDBInstanceFromDBSnapshot: [toNew(db), toNew('lost')],
        RestoreDBClusterToPointInTime: [cluster, toNew(cluster)],
        CopyDBSnapshot: [toNew('lost')],
        CreateDBInstance: [`${toNew(cluster)}-1`, reader],
        AddTagsToResource: [toNew(db), `${toNew(cluster)}-1`, reader],
        ModifyDBInstance: [...instances.flatMap((each) => [each, toOld(each)]), toNew(db), `${toNew(cluster)}-2`],
        ModifyDBCluster: [cluster, toOld(cluster), toNew(cluster)],
      }))
        expect([action, await listAllowed(action, names)]).toEqual([action, names]);
    });

    test('may create copies of this network only, and delete none', async () => {
      const toCopy = (network: string) => `${getCopyPrefix(network, sha256)}0a1b2c-1-participant`;
      const copies = [toCopy('acme'), toCopy('acme-test')];
      for (const action of ['RestoreDBInstanceToPointInTime', 'RestoreDBClusterFromSnapshot', 'ModifyDBInstance'])
        expect([action, await listAllowed(action, copies)]).toEqual([action, [toCopy('acme')]]);
      expect(await listAllowed('DeleteDBInstance', copies)).toEqual([]);
    });

    test.each([
      ['ModifyDBInstance', { [RESTORED_NODE_TAG]: 'acme-test/bank' }],
      ['ModifyDBInstance', tagAsInStack('Billing0A1B2C3D')],
      ['ModifyDBInstance', tagAsInStack(logicalId, 'Staging')],
      ['AddTagsToResource', {}],
      ['ModifyDBCluster', {}],
      ['CopyDBSnapshot', {}],
    ])('may not call %s on the databases of others with the tags %j', async (action, tags) => {
      const other = deployName('Other');
      const ofOtherNetwork = [toNew(other, 'acme-test'), toOld(other, 'acme-test')];
      const neighbors = ['billing-postgres-old-backup', `${db}-2`, 'listed-listed-test'];
      expect(await listAllowed(action, [...ofOtherNetwork, ...neighbors], tags)).toEqual([]);
    });
  });
});

test('`grantRestore` may rename any instance, and warns, if a cluster is imported without its instances', () => {
  const { stack, role } = createStack();
  const participant = DatabaseCluster.fromDatabaseClusterAttributes(stack, 'Bare', { clusterIdentifier: 'bare' });
  const nodes = [{ name: 'bank', protocol: 'canton', components: { participant } }];
  new Ledgerhold(stack, 'Backup', { network: 'acme', nodes }).grantRestore(role);
  const template = Template.fromStack(stack);
  const statements = ['AWS::IAM::Policy', 'AWS::IAM::ManagedPolicy'].flatMap((type) =>
    listStatements(template, type, /OnCall/),
  );
  expect(statements).toContainEqual({
    Effect: 'Allow',
    Action: expect.arrayContaining(['rds:ModifyDBInstance', 'rds:CreateDBInstance', 'rds:AddTagsToResource']),
    Resource: expect.arrayContaining([`arn:aws:rds:${PLACE}:db:*`]),
    Condition: { BoolIfExists: { 'rds:PubliclyAccessible': 'false' } },
  });
  const warnings = Annotations.fromStack(stack).findWarning('*', Match.stringLikeRegexp('instanceIdentifiers'));
  expect(warnings.map(({ entry }) => entry.data)).toEqual([expect.stringContaining('Mine/Bare')]);
});

describe('a node in ECS', () => {
  const importService = (stack: Stack, path: string) =>
    BaseService.fromServiceArnWithCluster(stack, path, `arn:aws:ecs:${PLACE}:service/${path}`);
  function createBackup(stack: Stack, services: IBaseService[], apps: IBaseService[] = []) {
    const participant = DatabaseCluster.fromDatabaseClusterAttributes(stack, 'Db', { clusterIdentifier: 'db' });
    const node = {
      name: 'bank',
      protocol: 'canton',
      components: { participant },
      deployment: { ecs: { services, apps } },
    };
    return new Ledgerhold(stack, 'Backup', { network: 'acme', nodes: [node] });
  }

  test('has its services in the stack’s config, and `grantRestore` may change only those', async () => {
    const { stack, role, vpc } = createStack();
    const cluster = new Cluster(stack, 'Cluster', { vpc }) as ICluster;
    const taskDefinition = new FargateTaskDefinition(stack, 'Task');
    taskDefinition.addContainer('Main', { image: ContainerImage.fromRegistry('node') });
    const createService = (id: string) =>
      new FargateService(stack, id, { cluster, taskDefinition, minHealthyPercent: 0 });
    createBackup(stack, [createService('Node')], [createService('App')]).grantRestore(role);
    const template = Template.fromStack(stack);
    const deployNames = (value: unknown) => JSON.stringify(value).replaceAll(/<(\w+?)(?:[0-9A-F]{8})?>/g, '$1');
    expect(deployNames(flattenIntrinsics(template.findOutputs('*'))).replaceAll('\\"', '')).toContain(
      'ecs:{cluster:Cluster,services:[NodeService],apps:[AppService]}',
    );

    const Statement = JSON.parse(deployNames(listStatements(template, 'AWS::IAM::ManagedPolicy', /OnCall/)));
    const isAllowed = async (action: string, service: string, contextVariables = {}) => {
      const arn = service.startsWith('arn:') ? service : `arn:aws:ecs:${PLACE}:service/Cluster/${service}`;
      const resource = { resource: arn, accountId: env.account };
      const request = { principal: `arn:aws:iam::${env.account}:role/on-call`, action, resource, contextVariables };
      const identityPolicies = [{ name: 'grant', policy: { Version: '2012-10-17', Statement } }];
      const result = await runSimulation(
        { request, identityPolicies, serviceControlPolicies: [], resourceControlPolicies: [] },
        {},
      );
      if (result.resultType === 'error') throw new Error(JSON.stringify(result.errors));
      return result.overallResult === 'Allowed';
    };
    expect(await isAllowed('ecs:UpdateService', 'AppService')).toBe(true);
    expect(await isAllowed('ecs:TagResource', 'NodeService', { 'aws:TagKeys': ['ledgerhold:before-recovery'] })).toBe(
      true,
    );
    expect(await isAllowed('ecs:TagResource', 'NodeService', { 'aws:TagKeys': ['team'] })).toBe(false);
    expect(await isAllowed('ecs:UpdateService', 'AppService', { 'ecs:enable-execute-command': 'true' })).toBe(false);
    expect(await isAllowed('ecs:UpdateService', 'Billing')).toBe(false);
    expect(await isAllowed('ecs:DeleteService', 'NodeService')).toBe(false);
    // Application Auto Scaling refuses to suspend scaling unless the caller passes its test of these.
    const alarm = `arn:aws:cloudwatch:${PLACE}:alarm:any`;
    const viaScaling = { 'aws:CalledViaLast': 'application-autoscaling.amazonaws.com' };
    for (const action of ['DescribeAlarms', 'PutMetricAlarm', 'DeleteAlarms']) {
      expect(await isAllowed(`cloudwatch:${action}`, alarm, viaScaling)).toBe(true);
      expect(await isAllowed(`cloudwatch:${action}`, alarm)).toBe(false);
    }
  });

  test.each([
    ['no service', () => [], /needs ECS services/],
    ['a name', () => ['participant' as never], /needs ECS services/],
    [
      'two clusters',
      (stack: Stack) => ['a/node', 'b/app'].map((path) => importService(stack, path)),
      /several clusters/,
    ],
  ])('is refused with %s', (_, listServices, message) => {
    const { stack } = createStack();
    expect(() => createBackup(stack, listServices(stack))).toThrow(message);
  });
});

test('`grantRestore` fits into a role with 100 databases of the longest names', () => {
  const { stack, role, vpc } = createStack();
  const defer = (value: string) => Lazy.string({ produce: () => value });
  const databases = Array.from({ length: 100 }, (_, n) => ({
    node: `validator-${n}`.padEnd(24, 'x'),
    kind: 'instance' as const,
    id: defer(`db${n}`.padEnd(63, 'x')),
    construct: new DatabaseInstance(stack, `Db${n}`, { engine, vpc, securityGroups: [] }),
  }));
  const logins = new Set(
    databases.map((_, n) => {
      const arn = `arn:aws:secretsmanager:${PLACE}:secret:${`s${n}`.padEnd(50, 'x')}-AbCdEf`;
      return Secret.fromSecretCompleteArn(stack, `Login${n}`, defer(arn));
    }),
  );
  const storage = new Storage(stack, 'Storage', NetworkName.parse('acme'));
  grantOperator(role, storage, 'restore', { databases, logins, used: [] });
  const template = Template.fromStack(stack);
  const listSizes = (type: string) =>
    Object.values(template.findResources(type)).map(
      ({ Properties }) => JSON.stringify(flattenIntrinsics(Properties.PolicyDocument)).length,
    );
  const managed = listSizes('AWS::IAM::ManagedPolicy');
  expect(managed.length).toBeGreaterThan(1);
  expect(managed.length).toBeLessThanOrEqual(10);
  expect(Math.max(...managed)).toBeLessThanOrEqual(6144);
  expect(Math.max(...listSizes('AWS::IAM::Policy'))).toBeLessThanOrEqual(10_240);
});

describe('the recovery workflow', () => {
  function synthesize(recoveryWorkflow: boolean) {
    const { stack, role, vpc } = createStack();
    const participant = new DatabaseInstance(stack, 'Db', { engine, vpc });
    const nodes = [{ name: 'bank', protocol: 'canton', components: { participant }, probe: { vpc } } as const];
    const backup = new Ledgerhold(stack, 'Backup', { network: 'acme', nodes, recoveryWorkflow });
    backup.grantRestore(role);
    backup.grantBackup(new Role(stack, 'Operator', { assumedBy: new AccountRootPrincipal() }));
    return { backup, stack, template: Template.fromStack(stack) };
  }
  const { backup, stack, template } = synthesize(true);
  const listTypes = (of: Template): [string, string][] =>
    Object.entries<{ Type: string }>(of.toJSON()['Resources']).map(([id, { Type }]) => [id, Type]);

  test('is opt-in, and adds only resources of which none costs money while idle', () => {
    const before = new Map(listTypes(synthesize(false).template));
    const added = listTypes(template).filter(([id]) => !before.has(id));
    expect(added.map(([, type]) => type.replace('AWS::', '')).toSorted()).toEqual([
      'Events::Rule',
      'Events::Rule',
      ...Array.from({ length: 6 }, () => 'IAM::Policy'),
      ...Array.from({ length: 6 }, () => 'IAM::Role'),
      'Lambda::Function',
      ...Array.from({ length: 4 }, () => 'Logs::LogGroup'),
      'Scheduler::Schedule',
      ...Array.from({ length: 3 }, () => 'StepFunctions::StateMachine'),
    ]);
    expect(backup.stateMachines.map(({ node }) => node.scope?.node.id)).toContain('Recovery');
  });

  test('only the role of `grantRestore` may start it', () => {
    const arn = `arn:aws:states:${PLACE}:stateMachine:ledgerhold-acme-Recovery`;
    const starters = listTypes(template).filter(
      ([id, type]) =>
        /^AWS::IAM::.*Policy$/.test(type) &&
        listStatements(template, type, new RegExp(id))
          .filter((each) => listActions([each]).includes('states:StartExecution'))
          .flatMap(({ Resource }) => Resource)
          .some(
            (pattern) =>
              /^<.*Recovery(?!.*(Aborted|Weekly))/.test(String(pattern)) || matchesGlob(arn, String(pattern)),
          ),
    );
    expect(starters.map(([id]) => id)).toEqual([expect.stringMatching(/^OnCall/)]);
  });

  test('its schedule may start only a state machine that ignores its input, and calls the entry that checks', () => {
    const ofSchedule = listStatements(template, 'AWS::IAM::Policy', /RecoveryWeeklyScheduleRole/);
    expect(ofSchedule).toMatchObject([
      { Action: 'states:StartExecution', Resource: expect.stringContaining('RecoveryWeeklyStateMachine') },
    ]);

    const machines = Object.entries(template.findResources('AWS::StepFunctions::StateMachine'));
    const [, machine] = machines.find(([id]) => id.includes('RecoveryWeekly')) ?? [];
    const { StartAt, States } = JSON.parse(String(flattenIntrinsics(machine?.['Properties'].DefinitionString)));
    expect(States[StartAt]).toEqual({ Type: 'Pass', Result: { after: '' }, Next: 'CheckNextNode' });
    expect(States.CheckNextNode.Parameters).toEqual({ 'execution.$': '$$.Execution.Id', 'after.$': '$.after' });
    expect(States.Notify.Parameters.TopicArn).not.toMatch(/Pages/);
  });

  test('twelve hours of the shortest cycles take under half of the history’s 25,000 events', () => {
    const [machine] = Object.values(
      template.findResources('AWS::StepFunctions::StateMachine', {
        Properties: { StateMachineName: 'ledgerhold-acme-Recovery' },
      }),
    );
    const { States } = JSON.parse(String(flattenIntrinsics(machine?.['Properties'].DefinitionString)));
    let events = 0;
    let name = 'Advance';
    do {
      const { Type, Next, Choices } = States[name];
      events += Type === 'Task' ? 5 : 2;
      name = Next ?? Choices[0].Next;
    } while (name !== 'Advance');
    expect(((12 * 3600) / INVOCATION_SECONDS) * events).toBe(6_480);
  });

  test('is refused in a stack with two networks, whose config it could not find', () => {
    const { stack: shared, vpc } = createStack();
    const participant = new DatabaseInstance(shared, 'Db', { engine, vpc });
    const nodes = [{ name: 'bank', protocol: 'canton', components: { participant } } as const];
    new Ledgerhold(shared, 'One', { network: 'one', nodes, recoveryWorkflow: true });
    new Ledgerhold(shared, 'Two', { network: 'two', nodes });
    expect(() => Template.fromStack(shared)).toThrow('exactly one config');
  });

  test('cdk-nag accepts it', () => {
    const findings = new AwsSolutionsChecks().validateScope(stack).violations.map((each) => JSON.stringify(each));
    expect(findings.join()).toContain('Mine/Db');
    expect(findings.filter((each) => /Recovery|OnCall|Operator/.test(each))).toEqual([]);
  });

  test('the dashboard links to it', () => {
    expect(JSON.stringify(template.findResources('AWS::CloudWatch::Dashboard'))).toContain(
      `#/statemachines/view/arn:aws:states:${PLACE}:stateMachine:ledgerhold-acme-Recovery`,
    );
  });
});
