import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, describe, expect, test } from '@jest/globals';
import {
  App,
  CfnParameter,
  CfnResource,
  Duration,
  Fn,
  RemovalPolicies,
  RemovalPolicy,
  SecretValue,
  Stack,
  Token,
} from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import {
  GatewayVpcEndpointAwsService,
  InstanceType,
  InterfaceVpcEndpointAwsService,
  type IVpc,
  SecurityGroup,
  SubnetType,
  Vpc,
} from 'aws-cdk-lib/aws-ec2';
import { ApplicationLoadBalancer, ListenerAction } from 'aws-cdk-lib/aws-elasticloadbalancingv2';
import { AccountRootPrincipal, Role } from 'aws-cdk-lib/aws-iam';
import { Alias, Key, KeySpec, KeyUsage } from 'aws-cdk-lib/aws-kms';
import {
  DatabaseCluster,
  DatabaseInstance,
  DatabaseInstanceEngine,
  DatabaseInstanceReadReplica,
} from 'aws-cdk-lib/aws-rds';
import { Bucket, type IBucket, StorageClass } from 'aws-cdk-lib/aws-s3';
import { type ISecret, Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { type ITopic, Topic, TopicPolicy } from 'aws-cdk-lib/aws-sns';
import { groupNodesIntoStacks } from '#config/aws/node-groups.ts';
import { parseConfig } from '#config/parse.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { createStacks, Ledgerhold, type LedgerholdProps, MemberBucket, type NodeProps } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { renderConstructReference } from '#scripts/document-construct.ts';
import { flattenIntrinsics, listActions, listStatements } from '../../support/second-vault-stacks.ts';

const env = { account: '111111111111', region: 'eu-central-1' };
const secondVault = { bucket: 'acme-second', account: '222222222222', region: 'eu-west-1' };
const { recipient } = await generateAgeIdentity();
const SECRET_ARN = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:client-AbCdEf';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-construct-'));
afterAll(() => rmSync(folder, { recursive: true }));
const createApp = () => new App({ outdir: mkdtempSync(join(folder, 'out-')), context: { [UNBUNDLED]: true } });
const createStack = () => new Stack(createApp(), 'Mine', { env });

const importInstance = (stack: Stack, instanceIdentifier: string) =>
  DatabaseInstance.fromDatabaseInstanceAttributes(stack, instanceIdentifier, {
    instanceIdentifier,
    instanceEndpointAddress: 'db.example.com',
    port: 5432,
    securityGroups: [],
  });
const createNode = (stack: Stack, name = 'one'): NodeProps => ({
  name,
  protocol: 'canton',
  components: { participant: importInstance(stack, `${name}-db`) },
});
const readResources = (stack: Stack) => Template.fromStack(stack).toJSON()['Resources'];
const readPublishedConfig = (template: Template) =>
  JSON.parse(flattenIntrinsics(template.toJSON()['Outputs'].LedgerholdConfig.Value) as string);
const login = { url: 'https://v.example.com/api/validator', tokenUrl: 'https://a.example.com/token', clientId: 'me' };

test('a validator that exports no keys gives its app’s address to the config and to the backup', () => {
  const stack = createStack();
  const identities = { keptElsewhere: 'in the safe', url: login.url };
  const components = { 'validator-app': importInstance(stack, 'app'), participant: importInstance(stack, 'ledger') };
  new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    nodes: [{ name: 'one', protocol: 'splice', identities, components }],
  });
  expect(readPublishedConfig(Template.fromStack(stack)).nodes[0].identities).toEqual(identities);
  expect(JSON.stringify(readResources(stack))).toMatch(/keptIdentities[^}]*v\.example\.com/);
});

describe('the database probe', () => {
  function createProbedStack(changes: (vpc: IVpc, stack: Stack) => Partial<NodeProps> = () => ({})) {
    const stack = createStack();
    const subnetType = SubnetType.PRIVATE_ISOLATED;
    const vpc = new Vpc(stack, 'Vpc', { subnetConfiguration: [{ name: 'db', subnetType }] }) as IVpc;
    const engine = DatabaseInstanceEngine.POSTGRES;
    const participant = new DatabaseInstance(stack, 'Db', {
      engine,
      vpc,
      vpcSubnets: { subnetType },
      databaseName: 'ledger',
    });
    const node = { name: 'one', protocol: 'canton', components: { participant }, probe: {}, ...changes(vpc, stack) };
    const backup = new Ledgerhold(stack, 'Backup', { network: 'acme', nodes: [node], testRestoreEvery: false });
    backup.grantRestore(new Role(stack, 'OnCall', { assumedBy: new AccountRootPrincipal() }));
    return { stack, vpc };
  }

  test('`probe: {}` deploys a Lambda that reaches the database, and that the on-call role may invoke', () => {
    const { stack, vpc } = createProbedStack();
    vpc.addInterfaceEndpoint('Rds', { service: InterfaceVpcEndpointAwsService.RDS });
    vpc.addInterfaceEndpoint('Secrets', { service: InterfaceVpcEndpointAwsService.SECRETS_MANAGER });
    const template = Template.fromStack(stack);
    const inVpc = template.findResources('AWS::Lambda::Function', { Properties: { VpcConfig: {} } });
    expect(Object.values(inVpc)).toMatchObject([{ Properties: { FunctionName: 'ledgerhold-acme_Probe_one' } }]);
    template.hasResourceProperties('AWS::EC2::SecurityGroupIngress', { Description: 'Ledgerhold probes one' });
    template.resourceCountIs('AWS::EC2::VPCEndpoint', 2);
    const policies = Object.entries(template.findResources('AWS::IAM::Policy'));
    const readPolicy = (role: string) => JSON.stringify(policies.find(([id]) => id.includes(role)));
    expect(readPolicy('OnCall')).toContain('function:ledgerhold-acme_Probe_*');
    expect(readPolicy('StartCapture')).toContain('lambda:InvokeFunction');
    expect(
      readPolicy('Probeone')
        .match(/"(s3|kms|rds|secretsmanager):\w+/g)
        ?.sort(),
    ).toEqual(['"rds:DescribeDBClusters', '"rds:DescribeDBInstances', '"secretsmanager:GetSecretValue']);
    Annotations.fromStack(stack).hasNoWarning('*', Match.stringLikeRegexp('probe'));
  });

  test('subnets without a route to the APIs are refused, for the probe and for the step that invokes it', () => {
    const { stack } = createProbedStack((vpc) => ({ vpc }));
    for (const missing of ['rds, secretsmanager', 'lambda'])
      Annotations.fromStack(stack).hasError('*', Match.stringLikeRegexp(`endpoints for ${missing},`));
  });

  test('imported subnets get a warning', () => {
    const attributes = { vpcId: 'vpc-0a1b2c3d', availabilityZones: ['a'], privateSubnetIds: ['subnet-0a1b2c3d'] };
    const { stack } = createProbedStack((_, scope) => ({
      probe: { vpc: Vpc.fromVpcAttributes(scope, 'Other', attributes) },
    }));
    Annotations.fromStack(stack).hasWarning('*', Match.stringLikeRegexp('routes this app does not know'));
  });

  test.each<[string, Parameters<typeof createProbedStack>[0], RegExp]>([
    ['no credentials', (vpc, stack) => ({ ...createNode(stack), probe: { vpc } }), /probe needs credentials/],
    ['no VPC', (_, stack) => createNode(stack), /the probe of one has no `ec2.IVpc`/],
    ['a misspelled prop', () => ({ probe: { subnets: [] } as never }), /probe.subnets` is not a prop/],
    ['the wrong type', () => ({ probe: 'yes' as never }), /probe` has the wrong type/],
  ])('a probe with %s is refused', (_, changes, message) => {
    expect(() => createProbedStack(changes)).toThrow(message);
  });
});

test('a deployment defined in YAML or in CDK props gives the same resources', () => {
  const file = join(folder, 'ledgerhold.yaml');
  writeFileSync(
    file,
    `network: acme
aws: { account: '111111111111', region: eu-central-1, drills: { every: 30 days } }
members: [{ id: bank-a, account: '333333333333' }]
retention: { keepLast: 6 }
encryption: { recipients: [${recipient}] }
secondVault:
  s3: { bucket: acme-second, prefix: acme, account: '222222222222', region: eu-west-1 }
  retention: { keepLast: 3 }
nodes:
  - name: validator-1
    protocol: splice
    every: 2 hours
    identities:
      url: ${login.url}
      auth: { tokenUrl: ${login.tokenUrl}, clientId: me, clientSecret: { secretsManager: '${SECRET_ARN}' } }
    components: { validator-app: { rds: app }, participant: { rdsCluster: participant } }
    vpc: &vpc { id: vpc-0a1b2c3d, subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }
  - name: dumped
    protocol: canton
    components: { participant: { postgres: { url: { secretsManager: '${SECRET_ARN}' } } } }
    vpc: *vpc
    fargate: {}
  - { name: chain, protocol: ethereum, client: besu, enabled: true, monitor: { rpc: https://m.example.com },
      validators: [{ name: bank-a, rpc: https://a.example.com }] }
`,
  );
  const fromFile = createStack();
  const fromProps = createStack();
  const secret = Secret.fromSecretCompleteArn(fromProps, 'Secret', SECRET_ARN);
  const placement = {
    vpc: Vpc.fromVpcAttributes(fromProps, 'Vpc', {
      vpcId: 'vpc-0a1b2c3d',
      availabilityZones: ['eu-central-1a'],
      privateSubnetIds: ['subnet-0a1b2c3d'],
    }),
    securityGroups: [SecurityGroup.fromSecurityGroupId(fromProps, 'Group', 'sg-0a1b2c3d')],
  };
  const secondFromFile = Ledgerhold.fromConfigFile(fromFile, 'Backup', file).secondVaultStack as Stack;
  const { secondVaultStack } = new Ledgerhold(fromProps, 'Backup', {
    network: 'acme',
    testRestoreEvery: Duration.days(30),
    members: [{ id: 'bank-a', account: '333333333333' }],
    retention: { keepLast: 6 },
    recipients: [recipient],
    secondVault: { ...secondVault, retention: { keepLast: 3 } },
    nodes: [
      {
        name: 'validator-1',
        protocol: 'splice',
        every: Duration.hours(2),
        identities: { ...login, clientSecret: secret },
        ...placement,
        components: {
          'validator-app': importInstance(fromProps, 'app'),
          participant: DatabaseCluster.fromDatabaseClusterAttributes(fromProps, 'Cluster', {
            clusterIdentifier: 'participant',
          }),
        },
      },
      { name: 'dumped', protocol: 'canton', components: { participant: { database: secret } }, ...placement },
      {
        name: 'chain',
        protocol: 'ethereum',
        client: 'besu',
        monitor: 'https://m.example.com',
        validators: { 'bank-a': 'https://a.example.com' },
      },
    ],
  });
  // The published configs are spelled differently, and mean the same.
  const [expected, found] = [fromFile, fromProps].map((stack) => {
    const template = Template.fromStack(stack);
    const all = Object.entries(template.toJSON()['Resources']);
    const { vault, ...config } = readPublishedConfig(template);
    return {
      resources: all.filter(([id]) => !/^BackupLedgerBackupConfigSchedule[0-9A-F]{8}$/.test(id)),
      config: parseConfig('', JSON.stringify({ ...config, vault: { s3: { ...vault.s3, bucket: 'made' } } })),
    };
  });
  expect(found).toEqual(expected);
  expect(readResources(secondVaultStack as Stack)).toEqual(readResources(secondFromFile));
  const listTypes = (stacks: readonly Stack[]) =>
    stacks.flatMap((stack) => Object.values<{ Type: string }>(readResources(stack)).map(({ Type }) => Type)).sort();
  const emptyVaultGuards = ['AWS::KMS::Alias', 'AWS::KMS::Alias'];
  const oldLogsRole = ['AWS::IAM::Policy', 'AWS::IAM::Role'];
  expect([...listTypes([fromProps, secondVaultStack as Stack]), ...oldLogsRole].sort()).toEqual(
    [...listTypes(createStacks(createApp(), file)), ...emptyVaultGuards].sort(),
  );
});

describe('with resources that the app defines', () => {
  const stack = createStack();
  const vpc = new Vpc(stack, 'Vpc') as IVpc;
  const createDatabase = (id: string) =>
    new DatabaseInstance(stack, id, {
      engine: DatabaseInstanceEngine.POSTGRES,
      vpc,
      storageEncryptionKey: new Key(stack, `${id}Key`),
      deleteAutomatedBackups: false,
    });
  const app = createDatabase('App');
  const dumped = createDatabase('Dumped');
  const clientSecret = new Secret(stack, 'Client', { encryptionKey: new Key(stack, 'ClientKey') }) as ISecret;
  const address = new Secret(stack, 'Address', { encryptionKey: new Key(stack, 'AddressKey') }) as ISecret;
  const bucket = new Bucket(stack, 'Own', {
    versioned: true,
    objectLockEnabled: true,
    encryptionKey: new Key(stack, 'OwnKey'),
  }) as IBucket;
  const topic = new Topic(stack, 'Topic', { masterKey: new Key(stack, 'TopicKey') }) as ITopic;
  const host = new CfnParameter(stack, 'Host').valueAsString;
  const dumpFrom = {
    url: new Secret(stack, 'Standby', { encryptionKey: new Key(stack, 'StandbyKey') }) as ISecret,
    required: true,
  };
  const backup = new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    bucket,
    alarmTopic: topic,
    pagerTopic: topic,
    recipients: [recipient],
    secondVault: { ...secondVault, retention: { keepLast: 6 } },
    nodes: [
      {
        name: 'validator-1',
        protocol: 'splice',
        identities: { ...login, url: `https://${host}/api/validator`, clientSecret },
        components: { 'validator-app': app, participant: { database: address, dumpFrom } },
        vpc,
        connectsTo: [dumped],
      },
    ],
  });
  const createRole = (id: string) => new Role(stack, id, { assumedBy: new AccountRootPrincipal() });
  backup.grantRead(createRole('Reader'));
  backup.grantRestore(createRole('OnCall'));
  backup.grantMaintenance(createRole('Pipeline'));
  backup.grantHold(createRole('Legal'));
  backup.metricDataLoss('validator-1').createAlarm(stack, 'Loss', { threshold: 3600, evaluationPeriods: 1 });
  const template = Template.fromStack(stack);
  const text = JSON.stringify(flattenIntrinsics(template.toJSON()));
  const listPolicy = (role: RegExp) => listStatements(template, 'AWS::IAM::Policy', role);
  const listDecryptableKeys = (role: RegExp) =>
    listPolicy(role).flatMap(({ Action, Resource }) =>
      [Action].flat().includes('kms:Decrypt') ? [Resource].flat() : [],
    );

  test('values known only at deploy time are filled into Lambda settings, IAM policies and the CLI’s config', () => {
    expect(text + JSON.stringify(readResources(backup.secondVaultStack as Stack))).not.toMatch(/token-\d|-f{16}\d/);
    expect(JSON.stringify(listPolicy(/StartCapture/))).toMatch(/:db:<App[0-9A-F]{8}>/);
    expect(readPublishedConfig(template).nodes[0]).toMatchObject({
      identities: { url: 'https://<Host>/api/validator' },
      components: { 'validator-app': { rds: expect.stringMatching(/^<App/) } },
      vpc: { id: expect.stringMatching(/^<Vpc/) },
    });
  });

  test('a Fargate dump task may read and decrypt the address of its standby', () => {
    const policy = JSON.stringify(listPolicy(/TaskRole/));
    expect(policy).toMatch(/<Standby[0-9A-F]{8}>/);
    expect(listDecryptableKeys(/TaskRole/)).toContain('<StandbyKey>');
    expect(readPublishedConfig(template).nodes[0]).toMatchObject({
      components: { participant: { dumpFrom: { url: { secretsManager: expect.any(String) }, required: true } } },
    });
  });

  test('Fargate dump tasks get the age public keys for encryption', () => {
    const Environment = Match.arrayWith([{ Name: 'ENVELOPE_RECIPIENTS', Value: recipient }]);
    template.hasResourceProperties('AWS::ECS::TaskDefinition', { ContainerDefinitions: [{ Environment }] });
  });

  test('the role that copies snapshots off-site may create the service-linked role of RDS, and no other', () => {
    const statements = listStatements(
      Template.fromStack(backup.secondVaultStack as Stack),
      'AWS::IAM::Policy',
      /Keeper/,
    );
    expect(statements.filter(({ Action }) => String(Action).includes('iam:'))).toMatchObject([
      {
        Action: 'iam:CreateServiceLinkedRole',
        Resource: 'arn:aws:iam::222222222222:role/aws-service-role/rds.amazonaws.com/AWSServiceRoleForRDS',
        Condition: { StringEquals: { 'iam:AWSServiceName': 'rds.amazonaws.com' } },
      },
    ]);
  });

  test('a secret’s KMS key can be used for decryption only by the IAM role that reads that secret', () => {
    expect(listDecryptableKeys(/StartCapture/)).toContain('<ClientKey>');
    expect(listDecryptableKeys(/StartCapture/)).not.toContain('<AddressKey>');
    expect(listDecryptableKeys(/TaskRole/)).toContain('<AddressKey>');
    expect(listDecryptableKeys(/Watchdog/)).toEqual(['<OwnKey>']);
  });

  test('the CDK construct adds the access that backups need to the user’s database and KMS key', () => {
    template.hasResourceProperties('AWS::EC2::SecurityGroupIngress', {
      Description: 'Ledgerhold backs up validator-1',
    });
    expect(listStatements(template, 'AWS::KMS::Key', /^AppKey/).at(-1)?.Condition).toEqual({
      ArnEquals: { 'aws:PrincipalArn': 'arn:aws:iam::222222222222:role/ledgerhold-acme_RdsKeeper' },
    });
    expect(backup.secondVaultStack?.account).toBe('222222222222');
  });

  test('a user’s own bucket can store the backups, with overwrites denied only under their prefix', () => {
    template.resourceCountIs('AWS::S3::Bucket', 1);
    const denied = listStatements(template, 'AWS::S3::BucketPolicy', /^Own/).flatMap(({ Resource }) => Resource);
    expect(denied).toContain('<Own>/acme/*');
    expect(denied).not.toContain('<Own>/*');
  });

  test('each alarm notifies the user’s own SNS topic once, with no warning about missing recipients', () => {
    // The other one is for the watchdog's messages.
    template.resourceCountIs('AWS::SNS::Topic', 2);
    const alarms = Object.entries(template.findResources('AWS::CloudWatch::Alarm')).filter(
      ([id]) => !id.startsWith('Loss'),
    );
    expect(new Set(alarms.map(([, { Properties }]) => Properties.AlarmActions.length))).toEqual(new Set([1]));
    expect(JSON.stringify(listStatements(template, 'AWS::KMS::Key', /^TopicKey/))).toContain(
      'cloudwatch.amazonaws.com',
    );
    Annotations.fromStack(stack).hasNoWarning('*', Match.stringLikeRegexp('ledgerhold:(?!untested)'));
  });

  test('read access to backups does not include decryption, and no grant includes deletion', () => {
    expect(listDecryptableKeys(/^Reader/)).toEqual(['<OwnKey>']);
    expect(listDecryptableKeys(/^OnCall/)).toContain('<BackupLedgerBackupStorageEnvelopeKey>');
    expect(listActions(listPolicy(/^OnCall/)).filter((action) => /Delete/.test(action))).toEqual([]);
  });

  test.each([
    ['grantMaintenance', /^Pipeline/, ['format.json', 'keys/*.pem', 'maintenance/*']],
    ['grantHold', /^Legal/, ['holds/*', 'keys/*.pem', 'ledgers/all/holds/*']],
  ])('the role of `%s` writes only its signed records, and decrypts no backup', (_, role, written) => {
    const writes = listPolicy(role).filter((each) => listActions([each]).includes('s3:PutObject'));
    const keys = writes.flatMap(({ Resource }) => [Resource].flat().map((arn) => String(arn).split('/acme/')[1]));
    expect(keys.toSorted()).toEqual(written);
    expect(listActions(listPolicy(role))).toContain('kms:Sign');
    expect(listDecryptableKeys(role)).toEqual(['<OwnKey>']);
  });

  test('a node’s data loss metric is the time since the oldest of its databases’ latest backups', () => {
    const [alarm] = Object.values(
      template.findResources('AWS::CloudWatch::Alarm', { Properties: { Threshold: 3600, AlarmName: Match.absent() } }),
    );
    expect(JSON.stringify(alarm)).toMatch(/MAX\(.*RpoAge/);
    expect(alarm?.['Properties'].Metrics).toHaveLength(4);
    expect(() => backup.metricDataLoss('validator-2')).toThrow(/has no node validator-2/);
  });
});

describe('with resources that are known only later', () => {
  const stack = createStack();
  const [contact, pager] = ['Contact', 'Pager'].map((id) => new CfnParameter(stack, id).valueAsString);
  const { secondVaultStack } = new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    secondVault,
    nodes: [{ ...createNode(stack), vpc: Vpc.fromLookup(stack, 'Vpc', { vpcName: 'ledger' }) }],
    settings: { notify: { emails: [contact], pager, slack: { url: 'https://chat.example.com/a' } } },
  });
  const second = secondVaultStack as Stack;

  test('the CDK construct synthesizes with a VPC whose lookup is still pending', () => {
    expect((stack.node.root as App).synth().manifest.missing).toMatchObject([{ provider: 'vpc-provider' }]);
  });

  test('`cdk synth` warns that the off-site account cannot alert recipients given as stack parameters', () => {
    const subscriptions = Object.values(Template.fromStack(stack).findResources('AWS::SNS::Subscription'));
    expect(subscriptions.map(({ Properties }) => Properties.Endpoint)).toEqual([{ Ref: 'Contact' }, { Ref: 'Pager' }]);
    Template.fromStack(second).resourceCountIs('AWS::SNS::Subscription', 0);
    Annotations.fromStack(second).hasWarning('*', Match.stringLikeRegexp('second account notifies nobody'));
  });

  test('cdk synth warns of a setting that the deployment does not use', () => {
    Annotations.fromStack(stack).hasWarning('*', Match.stringLikeRegexp('does not use notify.slack;'));
  });
});

test('a lifecycle rule that would delete or archive backups fails the synthesis, also if it is added later', () => {
  const stack = createStack();
  const encryptionKey = new Key(stack, 'Key');
  const bucket = new Bucket(stack, 'Own', { versioned: true, objectLockEnabled: true, encryptionKey });
  new Ledgerhold(stack, 'Backup', { network: 'acme', bucket: bucket as IBucket, nodes: [createNode(stack)] });
  for (const prefix of ['logs/', 'ac']) bucket.addLifecycleRule({ prefix, expiration: Duration.days(30) });
  for (const storageClass of [StorageClass.GLACIER_INSTANT_RETRIEVAL, StorageClass.DEEP_ARCHIVE])
    bucket.addLifecycleRule({ transitions: [{ storageClass, transitionAfter: Duration.days(1) }] });
  expect(() => Template.fromStack(stack)).toThrow(
    /errors:\n.*a lifecycle rule of Mine\/Own would delete backups.*\n.*move backups to DEEP_ARCHIVE.*$/,
  );
});

test('`cdk synth` fails if deleting a stack would also delete the backups’ bucket or encryption key', () => {
  const stack = createStack();
  const removalPolicy = RemovalPolicy.DESTROY;
  const createKey = (id: string) => new Key(stack, id, { removalPolicy });
  const bucket = new Bucket(stack, 'Own', {
    versioned: true,
    objectLockEnabled: true,
    encryptionKey: createKey('BucketKey'),
    autoDeleteObjects: true,
    removalPolicy,
  }) as IBucket;
  const signingKey = new Key(stack, 'SigningKey', { keySpec: KeySpec.ECC_NIST_P256, keyUsage: KeyUsage.SIGN_VERIFY });
  const participant = createInstance(stack, { storageEncryptionKey: createKey('DbKey') });
  const nodes = [{ name: 'one', protocol: 'canton', components: { participant } }];
  new Ledgerhold(stack, 'Backup', { network: 'acme', bucket, encryptionKey: createKey('DumpKey'), signingKey, nodes });
  signingKey.applyRemovalPolicy(removalPolicy);
  expect(() => Template.fromStack(stack)).toThrow(
    /BucketKey would be deleted.*DumpKey.*SigningKey.*DbKey.*Own would be emptied/s,
  );
});

test('`cdk synth` names every key, bucket and secret that a removal policy for the whole app would delete', () => {
  const synthesize = (excludeResourceTypes: string[]) => {
    const stack = createStack();
    const identities = { ...login, clientSecret: Secret.fromSecretCompleteArn(stack, 'Secret', SECRET_ARN) };
    const components = { 'validator-app': importInstance(stack, 'app'), participant: importInstance(stack, 'db') };
    new Ledgerhold(stack, 'Backup', {
      network: 'acme',
      secondVault,
      nodes: [{ name: 'one', protocol: 'splice', identities, components }],
    });
    new MemberBucket(stack, 'Member', { network: 'acme', member: 'bank-a', operatorAccount: env.account, key: 'new' });
    RemovalPolicies.of(stack.node.root).destroy({ excludeResourceTypes });
    Template.fromStack(stack);
    return stack.node.root.node.findAll().filter((each) => CfnResource.isCfnResource(each));
  };
  const types = ['AWS::KMS::Key', 'AWS::S3::Bucket', 'AWS::SecretsManager::Secret'];
  const retained = synthesize(types).filter(({ cfnResourceType }) => types.includes(cfnResourceType));
  expect(new Set(retained.map(({ cfnResourceType }) => cfnResourceType))).toEqual(new Set(types));
  const namesEach = retained.map(({ node }) => `(?=.*${node.scope?.node.path} would be deleted)`).join('');
  expect(() => synthesize([])).toThrow(new RegExp(`^${namesEach}`, 's'));
});

test('a user’s topic keeps the default policy of SNS, or the one policy that the app gives it', () => {
  const stack = createStack();
  const alarmTopic = new Topic(stack, 'Plain') as ITopic;
  const pagerTopic = new Topic(stack, 'Strict') as ITopic;
  new Ledgerhold(stack, 'Backup', { network: 'acme', alarmTopic, pagerTopic, nodes: [createNode(stack)] });
  new TopicPolicy(stack, 'Later', { topics: [pagerTopic], enforceSSL: true });
  const template = Template.fromStack(stack);
  template.resourceCountIs('AWS::SNS::TopicPolicy', 2);
  const alarms = { Action: 'sns:Publish', Principal: { Service: 'cloudwatch.amazonaws.com' } };
  expect(listStatements(template, 'AWS::SNS::TopicPolicy', /^Plain/)).toMatchObject([
    alarms,
    {
      Action: expect.arrayContaining(['sns:Publish']),
      Principal: { AWS: '*' },
      Condition: { StringEquals: { 'AWS:SourceOwner': env.account } },
    },
  ]);
  expect(listStatements(template, 'AWS::SNS::TopicPolicy', /^Later/)).toMatchObject([{ Effect: 'Deny' }, alarms]);
});

describe('the genesis of a chain', () => {
  const genesis = relative('.', join(import.meta.dirname, '../../fixtures/besu/qbft/genesis.json'));
  const chain = {
    protocol: 'ethereum',
    client: 'besu',
    monitor: 'https://m.example.com',
    validators: { a: 'https://a.example.com' },
  } as const;

  test('synthesis warns only of a chain without one, and publishes no path of the app for `--stack`', () => {
    const stack = createStack();
    const nodes = [
      { ...chain, name: 'none' },
      { ...chain, name: 'prop', genesis },
      { ...chain, name: 'setting', settings: { restore: { genesis } } },
    ];
    new Ledgerhold(stack, 'Backup', { network: 'acme', nodes });
    expect(Annotations.fromStack(stack).findWarning('*', Match.stringLikeRegexp('ledgerhold:genesis'))).toMatchObject([
      { id: expect.stringMatching(/none/i) },
    ]);
    expect(JSON.stringify(readPublishedConfig(Template.fromStack(stack)))).not.toContain('genesis');
  });

  test('synthesis warns of restore tests and retention for a chain, and of a setting that is no genesis', () => {
    const stack = createStack();
    const nodes = [{ ...chain, name: 'one', settings: { restore: { genesis: 'package.json' } } }];
    new Ledgerhold(stack, 'Backup', {
      network: 'acme',
      nodes,
      testRestoreEvery: Duration.days(7),
      retention: { daily: 7 },
    });
    const warnings = JSON.stringify(
      stack.node.findAll().flatMap(({ node }) => node.metadata.filter(({ type }) => type === 'aws:cdk:warning')),
    );
    for (const text of ['leave out one', '`retention` does nothing', 'has no `config`'])
      expect(warnings).toContain(text);
  });

  test.each(['nowhere.json', 'package.json'])('the file %s is refused', (file) => {
    const nodes = [{ ...chain, name: 'one', genesis: file }];
    expect(() => new Ledgerhold(createStack(), 'Backup', { network: 'acme', nodes })).toThrow(/`genesis` of one/);
  });
});

describe('with an imported bucket, and only a pager topic under an imported key', () => {
  const stack = createStack();
  const key = Key.fromKeyArn(stack, 'Key', 'arn:aws:kms:eu-central-1:111111111111:key/a');
  new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    bucket: Bucket.fromBucketAttributes(stack, 'Own', { bucketName: 'own', encryptionKey: key }),
    pagerTopic: new Topic(stack, 'Pager', { masterKey: key }) as ITopic,
    nodes: [createNode(stack)],
  });
  const warnings = stack.node
    .findAll()
    .flatMap(({ node }) => node.metadata)
    .flatMap(({ type, data }) => (type === 'aws:cdk:warning' ? [data] : []))
    .join('\n');
  const readStatement = (id: string) => JSON.parse(new RegExp(`${id} is imported.*?({.*})`).exec(warnings)?.[1] ?? '');

  test('`cdk synth` warns that non-urgent alarms reach nobody if only a pager topic is given', () => {
    expect(warnings).toContain('notifies nobody of alarms that are not urgent');
  });

  test('synthesis prints the key policy that CloudWatch needs for an imported SNS topic’s KMS key', () => {
    expect(readStatement('Key')).toEqual({
      Effect: 'Allow',
      Principal: { Service: 'cloudwatch.amazonaws.com' },
      Action: ['kms:Decrypt', 'kms:GenerateDataKey*'],
      Resource: '*',
      Condition: { StringEquals: { 'aws:SourceAccount': env.account } },
    });
  });

  test('the bucket policy that `cdk synth` prints for an existing bucket contains no placeholders', () => {
    expect(readStatement('Own')).toMatchObject({ Resource: 'arn:aws:s3:::own/acme/*' });
    expect(warnings).not.toMatch(/Token|YOUR-VALUE/);
  });
});

describe('deployed again, with its database, VPC and on-call role in another stack', () => {
  const stack = createStack();
  const data = new Stack(stack.node.root as App, 'Data', { env });
  const subnetType = SubnetType.PRIVATE_ISOLATED;
  const vpc = new Vpc(data, 'Vpc', { subnetConfiguration: [{ name: 'shut', subnetType }] }) as IVpc;
  const engine = DatabaseInstanceEngine.POSTGRES;
  const participant = new DatabaseInstance(data, 'Db', { engine, vpc, vpcSubnets: { subnetType } });
  const balancer = new ApplicationLoadBalancer(data, 'Balancer', { vpc });
  balancer.addListener('Api', { port: 8080, open: false, defaultAction: ListenerAction.fixedResponse(200) });
  const key = `arn:aws:kms:${env.region}:${env.account}:key/`;
  const earlier = ['a'.repeat(64)];
  new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    earlierKeys: earlier,
    encryptionKey: Key.fromKeyArn(stack, 'Own', `${key}c`),
    retained: { bucket: 'left', keys: { vault: `${key}a`, signing: `${key}b` } },
    nodes: [
      {
        name: 'one',
        protocol: 'canton',
        components: { participant },
        pruningWindow: Duration.days(7),
        vpc,
        connectsTo: [balancer],
      },
    ],
  }).grantRestore(new Role(data, 'OnCall', { assumedBy: new AccountRootPrincipal() }));
  vpc.addGatewayEndpoint('S3', { service: GatewayVpcEndpointAwsService.S3 });
  const template = Template.fromStack(stack);

  test('the stack uses the retained vault and key, trusts the earlier key, and tags its new key', () => {
    template.resourceCountIs('AWS::S3::Bucket', 0);
    template.allResourcesProperties('AWS::KMS::Key', { Tags: Match.arrayWith([{ Key: 'network', Value: 'acme' }]) });
    expect(readPublishedConfig(template)).toMatchObject({
      vault: { s3: { bucket: 'left' } },
      signing: { kms: `${key}b`, earlier },
      nodes: [{ pruningWindow: '7 days' }],
    });
  });

  test('the on-call role may read the template of the database’s stack, to see whether that retains it', () => {
    const reading = listStatements(template, 'AWS::IAM::Policy', /Grants/)
      .map((statement) => JSON.stringify(statement))
      .filter((text) => text.includes('cloudformation:GetTemplate'));
    expect(reading).toEqual([expect.stringContaining(':stack/Data/*')]);
  });

  test('positions come from the database’s secret, which the on-call role may read without a cycle of stacks', () => {
    const Resource = { 'Fn::ImportValue': expect.stringContaining('DbSecret') };
    expect(JSON.stringify(template.toJSON()['Outputs'].LedgerholdConfig)).toMatch(/positions.{0,99}DbSecret/);
    expect(listStatements(template, 'AWS::IAM::Policy', /Grants/)).toContainEqual({
      Effect: 'Allow',
      Action: 'secretsmanager:GetSecretValue',
      Resource,
    });
  });

  test('a load balancer admits the backup at the port of its listener', () => {
    template.hasResourceProperties('AWS::EC2::SecurityGroupIngress', { FromPort: 8080 });
  });

  test('synthesis names the endpoints that isolated subnets lack, and a prop that does nothing', () => {
    Annotations.fromStack(stack).hasError('*', Match.stringLikeRegexp('no VPC endpoint for kms, secretsmanager, rds:'));
    Annotations.fromStack(stack).hasWarning('*', Match.stringLikeRegexp('`encryptionKey` does nothing'));
  });
});

describe('past the limit of a stack', () => {
  test('cdk synth fails above CloudFormation’s 500 resources, and advises moving nodes to another stack', () => {
    const stack = createStack();
    for (let n = 0; n < 400; n++) new CfnResource(stack, `Other${n}`, { type: 'AWS::SQS::Queue' });
    new Ledgerhold(stack, 'Backup', { network: 'acme', nodes: [createNode(stack)] });
    expect(() => Template.fromStack(stack)).toThrow(/CloudFormation allows 500\. Place nodes/);
  });

  test('a node assigned to a second CDK stack gets its backup workflow there, under the name that the CLI uses', () => {
    const stack = new Stack(createApp(), 'WithoutEnv');
    const more = new Stack(stack.node.root as App, 'More');
    new Ledgerhold(stack, 'Backup', {
      network: 'acme',
      nodes: [createNode(stack), { ...createNode(stack, 'two'), stack: more }],
    });
    Template.fromStack(more).hasResourceProperties('AWS::StepFunctions::StateMachine', {
      StateMachineName: 'ledgerhold-acme_Group2_Backup',
    });
    const published = { ...readPublishedConfig(Template.fromStack(stack)), aws: env, vault: { folder: '.' } };
    const groups = groupNodesIntoStacks(parseConfig('', JSON.stringify(published)));
    expect(groups.map(({ captures }) => Object.keys(captures))).toEqual([['one'], ['two']]);
  });
});

const withNode = (more: (stack: Stack) => object) => (stack: Stack) => ({
  nodes: [{ ...createNode(stack, 'two'), ...more(stack) }],
});
const createInstance = (stack: Stack, more: object = {}) =>
  new DatabaseInstance(stack, 'Db', {
    engine: DatabaseInstanceEngine.POSTGRES,
    vpc: new Vpc(stack, 'V') as IVpc,
    ...more,
  });
const withDatabase =
  (create: (stack: Stack) => object, more: object = {}) =>
  (stack: Stack) => ({
    ...more,
    ...withNode(() => ({ components: { participant: create(stack) } }))(stack),
  });
const createParameter = (stack: Stack) => new CfnParameter(stack, 'Given').valueAsString;

test.each<[string, (stack: Stack) => object, RegExp]>([
  ['no nodes', () => ({ nodes: undefined }), /`nodes` is missing/],
  ['an empty entry in the list of nodes', () => ({ nodes: [undefined] }), /nodes\[0\] is not a node/],
  ['a misspelt prop', () => ({ secondvault: secondVault }), /`secondvault` is not a prop.*"secondVault"/s],
  ['a misspelt prop of a node', withNode(() => ({ evry: Duration.hours(1) })), /`nodes\[0\]\.evry`.*"every"/s],
  ['null as settings', () => ({ settings: null }), /`settings` has the wrong type/],
  ['null as a node’s settings', withNode(() => ({ settings: null })), /`nodes\[0\]\.settings` has the wrong type/],
  [
    'a token as the off-site bucket',
    (stack) => ({ secondVault: { ...secondVault, bucket: createParameter(stack) } }),
    /`bucket` of the second vault cannot be a token/,
  ],
  ['a name as a bucket', () => ({ bucket: 'acme-vault' }), /`bucket` is not an `s3\.IBucket`/],
  ['a key as a topic', (stack) => ({ alarmTopic: new Key(stack, 'K') }), /`alarmTopic` is not an `sns\.ITopic`/],
  ['a name as a stack', withNode(() => ({ stack: 'More' })), /`stack` of two is not a Stack/],
  ['an address as identities', withNode(() => ({ protocol: 'splice', identities: login.url })), /identities/],
  [
    'ids as security groups',
    withNode((stack) => ({ vpc: new Vpc(stack, 'V'), securityGroups: ['sg-0a1b2c3d'] })),
    /not a list of constructs/,
  ],
  ['a token as a name', (stack) => ({ network: createParameter(stack) }), /network: must be known at synthesis/],
  [
    'a token as a member’s account',
    (stack) => ({ members: [{ id: 'a', account: createParameter(stack) }] }),
    /members\[0\].*cannot be a token/,
  ],
  [
    'a token as an interval',
    withNode(() => ({ every: Duration.hours(Token.asNumber(Fn.ref('Hours'))) })),
    /nodes\[0\]\.every is a token/,
  ],
  ['an interval that cannot be scheduled', withNode(() => ({ every: Duration.minutes(7) })), /nodes\[0\]\.every: /],
  ['an unknown ledger', withNode(() => ({ protocol: 'kanton' })), /did you mean canton/],
  [
    'a bucket as a database',
    withNode((stack) => ({ components: { participant: new Bucket(stack, 'B') } })),
    /cannot be a Bucket/,
  ],
  ['no database', withNode(() => ({ components: { participant: undefined } })), /components\.participant/],
  ['ids as a VPC', withNode(() => ({ vpc: { id: 'vpc-0a1b2c3d' } })), /has no `ec2\.IVpc`/],
  [
    'public subnets',
    withNode((stack) => ({ vpc: new Vpc(stack, 'V'), vpcSubnets: { subnetType: SubnetType.PUBLIC } })),
    /public subnets/,
  ],
  [
    'a secret without its full ARN',
    withNode((stack) => ({ components: { participant: { database: Secret.fromSecretNameV2(stack, 'S', 'db') } } })),
    /fromSecretCompleteArn/,
  ],
  [
    'a bucket without versioning',
    (stack) => ({ bucket: new Bucket(stack, 'B') }),
    /B cannot be a vault.*versioned: true/s,
  ],
  ['a signing key of another kind', (stack) => ({ signingKey: new Key(stack, 'K') }), /ECC_NIST_P256/],
  [
    'a key of another Region',
    (stack) => ({ encryptionKey: Key.fromKeyArn(stack, 'K', 'arn:aws:kms:eu-west-1:111111111111:key/a') }),
    /region eu-west-1/,
  ],
  [
    'a bucket whose key is in another Region',
    (stack) => {
      const encryptionKey = Key.fromKeyArn(stack, 'K', 'arn:aws:kms:eu-west-1:111111111111:key/a');
      return { bucket: Bucket.fromBucketAttributes(stack, 'B', { bucketName: 'own', encryptionKey }) };
    },
    /K is in the region eu-west-1/,
  ],
  [
    'a database of another Region',
    withNode((stack) => ({
      components: {
        participant: importInstance(
          new Stack(stack.node.root as App, 'Far', { env: { ...env, region: 'us-east-1' } }),
          'far',
        ),
      },
    })),
    /Far\/far is in the region us-east-1/,
  ],
  [
    'a database with the default key and a second account',
    withDatabase((stack) => createInstance(stack, { storageEncrypted: true }), { secondVault }),
    /Db has no KMS key of its own/,
  ],
  [
    'a database under aws/rds with a second account',
    withDatabase(
      (stack) => createInstance(stack, { storageEncryptionKey: Alias.fromAliasName(stack, 'K', 'alias/aws/rds') }),
      { secondVault },
    ),
    /Db has no KMS key of its own/,
  ],
  [
    'a read replica',
    withDatabase((stack) => {
      const sourceDatabaseInstance = createInstance(stack);
      const props = {
        sourceDatabaseInstance,
        vpc: sourceDatabaseInstance.vpc,
        instanceType: new InstanceType('t3.micro'),
      };
      return new DatabaseInstanceReadReplica(stack, 'Replica', props);
    }),
    /Replica is a replica/,
  ],
  ['an RDS-generated secret', withDatabase((stack) => ({ database: createInstance(stack).secret })), /JSON secret/],
  [
    'the value of a secret',
    () => ({ settings: { notify: { emails: [SecretValue.secretsManager('a').unsafeUnwrap()] } } }),
    /`emails` has the value of a secret/,
  ],
  ['an earlier key that is none', () => ({ earlierKeys: ['package.json'] }), /earlierKeys\[0\]/],
  ['a retained bucket without its key', () => ({ retained: { bucket: 'left' } }), /keys\.vault/],
  [
    'positions without a secret',
    withDatabase((stack) => ({ database: importInstance(stack, 'a'), positions: {} })),
    /have no secret/,
  ],
  [
    'subnets that the VPC lacks',
    withNode((stack) => ({ vpc: new Vpc(stack, 'V'), vpcSubnets: { subnetGroupName: 'a' } })),
    /select nothing/,
  ],
  [
    'a peer without a port',
    withNode((stack) => ({
      vpc: new Vpc(stack, 'V'),
      connectsTo: [SecurityGroup.fromSecurityGroupId(stack, 'G', 'sg-1')],
    })),
    /has no port/,
  ],
  ['an alias as a key', (stack) => ({ encryptionKey: Alias.fromAliasName(stack, 'K', 'alias/a') }), /K is an alias/],
  ['a FIFO topic', (stack) => ({ pagerTopic: new Topic(stack, 'T', { fifo: true }) }), /cannot publish to Mine\/T/],
  [
    'a topic under aws/sns',
    (stack) => ({ alarmTopic: new Topic(stack, 'T', { masterKey: Alias.fromAliasName(stack, 'K', 'alias/aws/sns') }) }),
    /cannot publish to Mine\/T/,
  ],
  [
    'a second construct of the same network',
    (stack) => {
      void new Ledgerhold(stack, 'Other', { network: 'acme', nodes: [createNode(stack, 'two')] });
      return {};
    },
    /has the network acme twice/,
  ],
])('the CDK construct rejects %s as invalid props', (_, getProps, message) => {
  const stack = createStack();
  const props = { network: 'acme', nodes: [createNode(stack)], ...getProps(stack) } as LedgerholdProps;
  expect(() => new Ledgerhold(stack, 'Backup', props)).toThrow(
    expect.objectContaining({ name: 'PropsInvalid', stack: expect.stringMatching(message) }),
  );
});

test('the CDK construct’s reference page matches its types (npm run generate), and gives each optional setting’s default', () => {
  const reference = renderConstructReference();
  expect(readFileSync(join(import.meta.dirname, '../../../spec/construct.md'), 'utf8')).toBe(reference);
  const types = readFileSync(join(import.meta.dirname, '../../../lib/props.ts'), 'utf8');
  expect(reference.match(/(?<=^\| `)\w+\??(?=` )/gm)).toEqual(types.match(/(?<=^ +readonly )\w+\??/gm));
  expect(reference).not.toMatch(/^\| `\w+\?`.*\| \|$/m);
});
