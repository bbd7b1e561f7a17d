import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, globSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { buildWheel, PYTHON_TOOLS } from '#scripts/build-wheel.ts';

const ROOT = join(import.meta.dirname, '../..');
const readJson = (...path: string[]) => JSON.parse(readFileSync(join(...path), 'utf8'));

/** What the example lacks. Both go before its last line, so that each language starts once. */
const MORE_PYTHON = `
import ledgerhold as lh
from aws_cdk import Environment, aws_secretsmanager as secrets
more = Stack(app, "More", env=Environment(account="111111111111", region="eu-central-1"))
address = secrets.Secret(more, "Address")
network = ec2.Vpc(more, "Vpc")
from aws_cdk import aws_ecs, aws_eks, aws_cloudwatch_actions
service = aws_ecs.BaseService.from_service_arn_with_cluster(more, "Node", "arn:aws:ecs:eu-central-1:111111111111:service/ledger/node")
managed = rds.DatabaseInstance.from_database_instance_attributes(more, "Managed", instance_identifier="managed",
    instance_endpoint_address="managed.example.com", port=5432, security_groups=[])
cluster = aws_eks.Cluster.from_cluster_attributes(more, "Cluster", cluster_name="ledger")
wide = lh.Ledgerhold(more, "Backup", network="wide", recovery_workflow=True, role_path="/company/", test_restore_every=Duration.days(30),
    test_restore_in_fargate=lh.TaskSizeProps(disk=50),
    members=[lh.MemberProps(id="bank", account="333333333333")],
    second_vault=lh.SecondVaultProps(bucket="wide-second", account="222222222222", region="eu-west-1"),
    settings={"aws": {"reports": {"every": "month"}, "objectLock": {"records": Duration.days(400)}}},
    nodes=[
        lh.ChainProps(name="chain", protocol="ethereum", client="besu", monitor=address, validators={"a": "https://a.example.com"},
            deployment=lh.DeploymentProps(ecs=lh.EcsDeploymentProps(services=[service]))),
        lh.NodeProps(name="managed", protocol="canton", components={"participant": lh.ComponentProps(database=managed)}, probe=False,
            deployment=lh.DeploymentProps(eks=lh.EksDeploymentProps(cluster=cluster, namespace="managed", deployments=["participant"]))),
        lh.NodeProps(name="dumped", protocol="canton", vpc=network, components={"participant": lh.ComponentProps(database=address)},
            deployment=lh.DeploymentProps(kubernetes={"namespace": "ledger", "deployments": ["participant"]})),
    ])
wallets = Stack(app, "Wallets")
machine = iam.Role(wallets, "Machine", assumed_by=iam.ServicePrincipal("ec2.amazonaws.com"))
lh.Ledgerhold(wallets, "Backup", network="wallets", nodes=[
    lh.NodeProps(name="shop", protocol="lightning", machine=machine, folder="/var/lib/lightning/bitcoin", accept_loss=["channels"]),
    lh.NodeProps(name="master", protocol="multichain", machine=machine, blockchain="chain-1", rpc="http://127.0.0.1:6446", rpc_user="backup",
        rpc_password=secrets.Secret(wallets, "Rpc"), wallet_passphrase=secrets.Secret(wallets, "Passphrase"), wallet_folder="/dev/shm"),
])
for alarm in [wide.alarms[0], wide.paging_alarms[-1]]:
    alarm.add_insufficient_data_action(aws_cloudwatch_actions.SnsAction(wide.alarm_topic))
wide.state_machines[0].metric_throttled().create_alarm(more, "Throttled", threshold=1, evaluation_periods=1)
wide.metric_data_loss("chain").create_alarm(more, "Loss", threshold=3600, evaluation_periods=1)
lh.MemberBucket(Stack(app, "Member"), "Bucket", network="wide", member="bank", operator_account="111111111111", key="new",
    lock=lh.MemberLockProps(mode="GOVERNANCE", days=30), alarm=lh.MemberAlarmProps(notify="ops@example.com"))
try:
    lh.MemberBucket(Stack(App(), "Wrong"), "Bucket", network="wide", member="bank", operator_account="1")
except RuntimeError:
    import traceback
    print(traceback.format_exc())
`;
const MORE_TYPESCRIPT = `
import { Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { MemberBucket } from 'ledgerhold/cdk';
const more = new Stack(stack.node.root, 'More', { env: { account: '111111111111', region: 'eu-central-1' } });
const address = new Secret(more, 'Address');
const network = new Vpc(more, 'Vpc');
import { aws_ecs, aws_eks, aws_rds, aws_cloudwatch_actions } from 'aws-cdk-lib';
const service = aws_ecs.BaseService.fromServiceArnWithCluster(more, 'Node', 'arn:aws:ecs:eu-central-1:111111111111:service/ledger/node');
const managed = aws_rds.DatabaseInstance.fromDatabaseInstanceAttributes(more, 'Managed', { instanceIdentifier: 'managed',
  instanceEndpointAddress: 'managed.example.com', port: 5432, securityGroups: [] });
const cluster = aws_eks.Cluster.fromClusterAttributes(more, 'Cluster', { clusterName: 'ledger' });
const wide = new Ledgerhold(more, 'Backup', { network: 'wide', recoveryWorkflow: true, rolePath: '/company/', testRestoreEvery: Duration.days(30),
  testRestoreInFargate: { disk: 50 },
  members: [{ id: 'bank', account: '333333333333' }],
  secondVault: { bucket: 'wide-second', account: '222222222222', region: 'eu-west-1' },
  settings: { aws: { reports: { every: 'month' }, objectLock: { records: Duration.days(400) } } },
  nodes: [
    { name: 'chain', protocol: 'ethereum', client: 'besu', monitor: address, validators: { a: 'https://a.example.com' },
      deployment: { ecs: { services: [service] } } },
    { name: 'managed', protocol: 'canton', components: { participant: { database: managed } }, probe: false,
      deployment: { eks: { cluster, namespace: 'managed', deployments: ['participant'] } } },
    { name: 'dumped', protocol: 'canton', vpc: network, components: { participant: { database: address } },
      deployment: { kubernetes: { namespace: 'ledger', deployments: ['participant'] } } },
  ] });
import { ServicePrincipal } from 'aws-cdk-lib/aws-iam';
const wallets = new Stack(stack.node.root, 'Wallets');
const machine = new Role(wallets, 'Machine', { assumedBy: new ServicePrincipal('ec2.amazonaws.com') });
new Ledgerhold(wallets, 'Backup', { network: 'wallets', nodes: [
  { name: 'shop', protocol: 'lightning', machine, folder: '/var/lib/lightning/bitcoin', acceptLoss: ['channels'] },
  { name: 'master', protocol: 'multichain', machine, blockchain: 'chain-1', rpc: 'http://127.0.0.1:6446', rpcUser: 'backup',
    rpcPassword: new Secret(wallets, 'Rpc'), walletPassphrase: new Secret(wallets, 'Passphrase'), walletFolder: '/dev/shm' },
] });
for (const alarm of [wide.alarms[0], wide.pagingAlarms.at(-1)])
  alarm.addInsufficientDataAction(new aws_cloudwatch_actions.SnsAction(wide.alarmTopic));
wide.stateMachines[0].metricThrottled().createAlarm(more, 'Throttled', { threshold: 1, evaluationPeriods: 1 });
wide.metricDataLoss('chain').createAlarm(more, 'Loss', { threshold: 3600, evaluationPeriods: 1 });
new MemberBucket(new Stack(stack.node.root, 'Member'), 'Bucket', { network: 'wide', member: 'bank', operatorAccount: '111111111111',
  key: 'new', lock: { mode: 'GOVERNANCE', days: 30 }, alarm: { notify: 'ops@example.com' } });
`;

test('the tools of the wheel have the oldest CDK that the package allows', () => {
  const { peerDependencies } = readJson(ROOT, 'package.json');
  for (const name of ['aws-cdk-lib', 'constructs']) {
    const oldest = peerDependencies[name].replace('^', '');
    expect(readJson(ROOT, 'python/package.json').devDependencies[name]).toBe(oldest);
    expect(readFileSync(join(ROOT, 'python/requirements.txt'), 'utf8')).toContain(`${name}==${oldest}\n`);
  }
});

const isWanted = existsSync(join(PYTHON_TOOLS, 'installed')) || process.env['CI'] !== undefined;

(isWanted ? describe : describe.skip)('with the oldest CDK (needs scripts/install-python-tools.sh)', () => {
  let folder = '';
  let printed = '';

  function synthesize(program: string, app: string, more: Record<string, string> = {}): string {
    const env = { ...process.env, CDK_OUTDIR: `${app}.out`, ...more };
    const { status, stdout, stderr } = spawnSync(program, [app], { cwd: folder, env, encoding: 'utf8' });
    if (status !== 0) throw new Error(stderr);
    return stdout;
  }

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-python-'));
    const readExample = (name: string) => readFileSync(join(ROOT, 'examples/cdk-app', name), 'utf8');
    writeFileSync(join(folder, 'app.py'), readExample('app.py').replace('app.synth()', `${MORE_PYTHON}app.synth()`));
    writeFileSync(join(folder, 'app.mts'), readExample('app.ts') + MORE_TYPESCRIPT);

    buildWheel(folder);
    // The tools' environment has all that the wheel requires, or this fails.
    const install = ['install', '--quiet', '--no-index', '--prefix', 'python', ...globSync('*.whl', { cwd: folder })];
    execFileSync(join(PYTHON_TOOLS, 'bin/pip'), install, { cwd: folder });
    printed = synthesize(join(PYTHON_TOOLS, 'bin/python'), 'app.py', {
      PYTHONPATH: globSync(join(folder, 'python/lib/*/site-packages')).join(),
      // Compiling the CDK's modules takes most of a start.
      PYTHONDONTWRITEBYTECODE: '',
      JSII_NODE: process.execPath,
      JSII_RUNTIME_PACKAGE_CACHE: 'disabled',
    });

    for (const each of ['dist', 'package.json'])
      cpSync(join(ROOT, each), join(folder, 'node_modules/ledgerhold', each), { recursive: true });
    for (const name of ['aws-cdk-lib', 'constructs'])
      symlinkSync(join(PYTHON_TOOLS, 'node_modules', name), join(folder, 'node_modules', name));
    synthesize(process.execPath, 'app.mts');
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  test('the wheel requires the Python that it is tested on', () => {
    const [metadata = ''] = globSync(join(folder, 'python/lib/*/site-packages/ledgerhold-*.dist-info/METADATA'));
    const version = readFileSync(join(ROOT, '.python-version'), 'utf8').trim();
    expect(readFileSync(metadata, 'utf8').split('\n')).toContain(`Requires-Python: >=${version}`);
  });

  test.each([
    ['Ledger', 'ledgerhold-acme_Probe_canton-1'],
    ['Ledger', 'drills of canton-1'],
    ['More', 'AWS::ECS::TaskDefinition'],
    ['More', 'AWS::EKS::AccessEntry'],
    ['More', 'ledgerhold-wide-Recovery'],
    ['Wallets', '/var/lib/lightning/bitcoin'],
    ['Wallets', 'walletPassphrase'],
    ['Ledgerhold-wide-Second', 'AWS::S3::Bucket'],
    ['Member', 'account-regional'],
  ])('Python, with the installed wheel, synthesizes the same resources as TypeScript: %s', (stack, expected) => {
    const [python, typescript] = ['app.py', 'app.mts'].map(
      (app) => readJson(folder, `${app}.out`, `${stack}.template.json`).Resources,
    );
    expect(JSON.stringify(python)).toContain(expected);
    expect(python).toEqual(typescript);
  });

  test('a wrong prop in Python raises an error with its remedy', () => {
    expect(printed).toMatch(/operatorAccount: an account has 12 digits\s+Correct them/);
  });
});

test('the package’s declarations import nothing but the CDK', () => {
  const text = globSync(join(ROOT, 'dist/types/**/*.d.ts')).map((file) => readFileSync(file, 'utf8'));
  const imported = [...text.join('').matchAll(/(?:^(?:import|export) .* from |import\()['"]([^.'"][^'"/]*)/gm)];
  expect(new Set(imported.map(([, name]) => name))).toEqual(new Set(['aws-cdk-lib', 'constructs']));
});
