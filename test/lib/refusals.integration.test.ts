import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from '@jest/globals';
import { App, Duration, Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import {
  GatewayVpcEndpointAwsService,
  InterfaceVpcEndpointAwsService,
  type IVpc,
  SubnetType,
  Vpc,
} from 'aws-cdk-lib/aws-ec2';
import { AccountRootPrincipal, Role } from 'aws-cdk-lib/aws-iam';
import { Key } from 'aws-cdk-lib/aws-kms';
import { DatabaseInstance, DatabaseInstanceEngine, type DatabaseInstanceProps } from 'aws-cdk-lib/aws-rds';
import { type ISecret, Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { toRecoveryMark } from '#config/aws/recovery-mark.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { createSecondStack, Ledgerhold, type LedgerholdProps, type NodeProps } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const env = { account: '111111111111', region: 'eu-central-1' };
const secondVault = { bucket: 'acme-second', account: '222222222222', region: 'eu-west-1' };
const { recipient } = await generateAgeIdentity();

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-refusals-'));
afterAll(() => rmSync(folder, { recursive: true }));

const createApp = () => new App({ outdir: mkdtempSync(join(folder, 'out-')), context: { [UNBUNDLED]: true } });

function createStack() {
  const app = createApp();
  const stack = new Stack(app, 'Ledger', { env });
  const vpc = new Vpc(stack, 'Vpc') as IVpc;
  const storageEncryptionKey = new Key(stack, 'Key');
  const createDatabase = (id: string, props: Partial<DatabaseInstanceProps>) =>
    new DatabaseInstance(stack, id, { engine: DatabaseInstanceEngine.POSTGRES, vpc, storageEncryptionKey, ...props });
  return { app, stack, vpc, createDatabase };
}

interface Lines {
  readonly network?: Partial<LedgerholdProps>;
  readonly inRds?: Partial<NodeProps>;
  readonly dumped?: Partial<NodeProps>;
  readonly database?: Partial<DatabaseInstanceProps>;
}

/** Two nodes on two instances each, a dumped node and a second account, with only the required props and `lines`. */
function defineNetwork(lines: Lines = {}): App {
  const { app, stack, vpc, createDatabase } = createStack();
  const inRds = ['bank', 'broker'].map((name): NodeProps => {
    const create = (component: string) => createDatabase(`${name}-${component}`, lines.database ?? {});
    const components = { participant: create('participant'), app: create('app') };
    return { name, protocol: 'canton', components, ...lines.inRds };
  });
  const components = { participant: { database: new Secret(stack, 'Url') as ISecret } };
  const dumped: NodeProps = { name: 'dumped', protocol: 'canton', vpc, components, ...lines.dumped };

  new Ledgerhold(stack, 'Backup', { network: 'acme', secondVault, nodes: [...inRds, dumped], ...lines.network });
  return app;
}

/** The messages of a stack at one level, by their id. */
function readMessages(app: App, level: 'error' | 'warning', stackName = 'Ledger'): Record<string, string> {
  const messages = app.synth().getStackByName(stackName).messages;
  const texts = messages.filter((each) => each.level === level).map(({ entry }) => entry.data as string);
  return Object.fromEntries(texts.map((text) => [/ledgerhold:([\w-]+)\]$/.exec(text)?.[1] ?? text, text]));
}

const REFUSALS = ['instance-copy-quota', 'instance-snapshot-quota', 'no-recipients', 'transaction-log', 'verify-tls'];

describe('a network with only the required props', () => {
  const errors = readMessages(defineNetwork(), 'error');

  test('gets all its refusals at once', () => {
    expect(Object.keys(errors).toSorted()).toEqual(REFUSALS);
  });

  test('is told the quota first, and then a policy for only the nodes with snapshots, with what that deletes', () => {
    expect(errors['instance-snapshot-quota']).toMatch(
      /--desired-value 161 .*`snapshotQuota: 161`.* each of the nodes bank, broker .*`retention: { keepLast: 6, daily: 7 }`.* deletes all .* except the newest 6, and the last of each of 7 days/,
    );
  });

  test.each([
    ['no-recipients', /prop `recipients: \['age1…'\]`.*key `encryption: { recipients: \[age1…\] }`/],
    [
      'instance-copy-quota',
      /`retention: { keepLast: 12, daily: 7, weekly: 2 }` to the prop or config key `secondVault`/,
    ],
    ['transaction-log', /`deleteAutomatedBackups: false` or `deletionProtection: true`.*pending modifications/],
    ['verify-tls', /prop `settings: { fargate: { verifyTls: true } }`.*key `fargate: { verifyTls: true }`/],
  ])('is told the line that ends %s', (id, line) => {
    expect(errors[id]).toMatch(line);
  });
});

test('the printed lines end every refusal, in both accounts', () => {
  const app = defineNetwork({
    network: {
      recipients: [recipient],
      secondVault: { ...secondVault, retention: { keepLast: 12, daily: 7, weekly: 2 } },
    },
    inRds: { retention: { keepLast: 6, daily: 7 } },
    dumped: { settings: { fargate: { verifyTls: true } } },
    database: { deleteAutomatedBackups: false },
  });

  expect(readMessages(app, 'error')).toEqual({});
  expect(readMessages(app, 'error', 'Ledgerhold-acme-Second')).toEqual({});
});

test('a retained vault is refused with the mark of a recovery, and with that mark only gets warnings, in both accounts', () => {
  const retained = { bucket: 'acme-kept', keys: { vault: `arn:aws:kms:${env.region}:${env.account}:key/a` } };
  const errors = readMessages(defineNetwork({ network: { retained } }), 'error');
  const marks = Object.values(errors).map((text) => /`settings: { recoveryStarted: '(.+?)' }`/.exec(text)?.[1]);
  expect(marks).toEqual(REFUSALS.map(() => expect.any(String)));

  const app = defineNetwork({ network: { retained, settings: { recoveryStarted: marks[0] } } });

  expect(readMessages(app, 'error')).toEqual({});
  expect(readMessages(app, 'error', 'Ledgerhold-acme-Second')).toEqual({});
  expect(Object.keys(readMessages(app, 'warning'))).toEqual(expect.arrayContaining(REFUSALS));
});

test('the take-over of a lost account only gets warnings, but an earlier signing key alone is no recovery', () => {
  const earlierKeys = ['a'.repeat(64)];
  const adoptedVault = {
    bucket: secondVault.bucket,
    key: `arn:aws:kms:${env.region}:${env.account}:key/a`,
    earlierKeys,
    recoveryStarted: toRecoveryMark(new Date()),
  };
  const app = defineNetwork({ network: { adoptedVault } });

  expect(readMessages(app, 'error')).toEqual({});
  const { Outputs, Resources } = app.synth().getStackByName('Ledger').template;
  expect(JSON.stringify(Outputs)).toContain('recoveryStarted');
  expect(JSON.stringify(Resources)).not.toContain('recoveryStarted');
  expect(Object.keys(readMessages(defineNetwork({ network: { earlierKeys } }), 'error')).toSorted()).toEqual(REFUSALS);
});

describe('a dumped node in isolated subnets', () => {
  const OF_DUMPS = ['kms', 'secretsmanager', 'ecs', 'ecr.api', 'ecr.dkr', 'logs'];

  test.each([
    ['is refused without an endpoint that it calls', OF_DUMPS.slice(1), false, 'error'],
    ['is refused without the endpoint for its secret', OF_DUMPS.toSpliced(1, 1), false, 'error'],
    ['only gets a warning without the endpoint of RDS, which it does not call', OF_DUMPS, false, 'warning'],
    ['only gets a warning if a VPN gateway propagates its routes', [], true, 'warning'],
  ] as const)('%s', (_, services, vpnGateway, level) => {
    const app = createApp();
    const stack = new Stack(app, 'Ledger', { env });
    const subnetConfiguration = [{ name: 'nodes', subnetType: SubnetType.PRIVATE_ISOLATED }];
    const vpc = new Vpc(stack, 'Vpc', { subnetConfiguration, vpnGateway }) as IVpc;
    vpc.addGatewayEndpoint('S3', { service: GatewayVpcEndpointAwsService.S3 });
    for (const name of services) vpc.addInterfaceEndpoint(name, { service: new InterfaceVpcEndpointAwsService(name) });

    const components = { participant: { database: new Secret(stack, 'Url') as ISecret } };
    const settings = { fargate: { verifyTls: true } };
    new Ledgerhold(stack, 'Backup', {
      network: 'acme',
      nodes: [{ name: 'dumped', protocol: 'canton', vpc, components, settings }],
    });

    expect(readMessages(app, level)).toHaveProperty('no-way-out');
    expect(Object.keys(readMessages(app, 'error'))).toEqual(level === 'error' ? ['no-way-out'] : []);
  });
});

test('a mistyped recipient does not count as one', () => {
  const app = defineNetwork({ network: { recipients: [recipient.slice(0, -1)] } });
  expect(readMessages(app, 'error')['recipient']).toContain('will open no backup');
});

test.each([
  [{ deletionProtection: false }, true],
  [{ deletionProtection: true }, false],
  [{ deleteAutomatedBackups: true }, false],
])('a database with %j is refused: %s', (props, isRefused) => {
  const { app, stack, createDatabase } = createStack();
  const components = { participant: createDatabase('Db', props) };
  new Ledgerhold(stack, 'Backup', { network: 'acme', nodes: [{ name: 'bank', protocol: 'canton', components }] });

  expect(Object.keys(readMessages(app, 'error'))).toEqual(isRefused ? ['transaction-log'] : []);
});

test('an archive that will not know the name of its database is refused', () => {
  const { app, stack, createDatabase } = createStack();
  const components = { participant: createDatabase('Db', { deletionProtection: true }) };
  const node = { name: 'bank', protocol: 'canton', components, archive: { every: Duration.days(3) } } as const;
  new Ledgerhold(stack, 'Backup', { network: 'acme', nodes: [node] });

  expect(Object.keys(readMessages(app, 'error'))).toEqual(['database-name']);
});

function writeConfig(document: object): string {
  const file = join(mkdtempSync(join(folder, 'config-')), 'ledgerhold.yaml');
  writeFileSync(file, JSON.stringify({ network: 'acme', aws: env, ...document }));
  return file;
}

test('the second account’s own app is refused without a retention', () => {
  const app = createApp();
  const nodes = [{ name: 'bank', protocol: 'canton', components: { participant: { rds: 'bank' } } }];
  createSecondStack(app, writeConfig({ secondVault: { s3: secondVault }, nodes }));

  expect(Object.keys(readMessages(app, 'error', 'Ledgerhold-acme-Second'))).toEqual(['instance-copy-quota']);
});

describe('`grantRestore` and dumped databases', () => {
  /** The statements of the roles whose logical ids start with `prefix`, for one action. */
  function readStatements(stack: Stack, prefix: RegExp, action: string): string {
    const template = Template.fromStack(stack);
    const policies = ['Policy', 'ManagedPolicy'].flatMap((type) =>
      Object.entries(template.findResources(`AWS::IAM::${type}`)),
    );
    const own = policies.filter(([id]) => prefix.test(id));
    const statements: { Action: string | string[] }[] = own.flatMap(
      ([, each]) => each['Properties'].PolicyDocument.Statement,
    );
    return JSON.stringify(statements.filter(({ Action }) => [Action].flat().includes(action)));
  }
  const createRole = (stack: Stack, id: string) => new Role(stack, id, { assumedBy: new AccountRootPrincipal() });

  test('it reads and decrypts the secret with the URL, unlike other grants and the recovery workflow', () => {
    const { stack, vpc, createDatabase } = createStack();
    const database = new Secret(stack, 'DumpedUrl', { encryptionKey: new Key(stack, 'UrlKey') }) as ISecret;
    const backup = new Ledgerhold(stack, 'Backup', {
      network: 'acme',
      recoveryWorkflow: true,
      nodes: [
        { name: 'bank', protocol: 'canton', components: { participant: createDatabase('Db', {}) } },
        { name: 'dumped', protocol: 'canton', vpc, components: { participant: { database } } },
      ],
    });
    backup.grantRestore(createRole(stack, 'OnCall'));
    backup.grantBackup(createRole(stack, 'Operator'));

    expect(readStatements(stack, /^OnCall/, 'secretsmanager:GetSecretValue')).toContain('DumpedUrl');
    expect(readStatements(stack, /^OnCall/, 'kms:Decrypt')).toContain('UrlKey');
    const ofOthers = readStatements(stack, /^Operator|RecoveryLoop/, 'secretsmanager:GetSecretValue');
    expect(ofOthers).toContain('DbSecret');
    expect(ofOthers).not.toContain('DumpedUrl');
  });

  test('it has every login that a config file names for a restore', () => {
    const { stack } = createStack();
    const toArn = (name: string) => `arn:aws:secretsmanager:${env.region}:${env.account}:secret:${name}-AbCdEf`;
    const url = 'postgres://backup@db.example.com/ledger';
    const components = {
      participant: {
        postgres: { url: { secretsManager: toArn('url') }, superuser: { secretsManager: toArn('root') } },
      },
      mediator: { postgres: { url: `${url}-1`, password: { secretsManager: toArn('password') } } },
      sequencer: { postgres: { url: `${url}-2`, password: { rdsIam: true } } },
    };
    const vpc = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };
    const nodes = [
      { name: 'dumped', protocol: 'canton', vpc, fargate: {}, components },
      {
        name: 'bank',
        protocol: 'canton',
        vpc,
        components: { participant: { rds: 'bank', masterSecret: toArn('master') } },
      },
    ];
    Ledgerhold.fromConfigFile(stack, 'Backup', writeConfig({ nodes })).grantRestore(createRole(stack, 'OnCall'));

    const reading = readStatements(stack, /^OnCall/, 'secretsmanager:GetSecretValue');
    for (const name of ['url', 'root', 'password', 'master']) expect(reading).toContain(toArn(name));
    expect(readStatements(stack, /^OnCall/, 'rds-db:connect')).toContain('dbuser:*/backup');
  });
});
