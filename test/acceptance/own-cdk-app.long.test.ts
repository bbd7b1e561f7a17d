import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { IS_LONG_RUN, testInLongRun } from '../support/seeds.ts';

const root = resolve(import.meta.dirname, '../..');

/** The newest release that this was tested with. `python-app.long.test.ts` uses the oldest that the package allows. */
const NEWEST_CDK = 'aws-cdk-lib@2.278.0';
/** What people run their apps with. The second is the last TypeScript that ts-node can load. */
const RUNNERS = ['tsx@4.23.0', 'ts-node@10.9.2', 'typescript5@npm:typescript@5.9.3'];

/** All that docs/aws/set-up.md shows, in one module. */
const STACKS = `
import { App, Aspects, Stack, Tags, Validations } from 'aws-cdk-lib';
import { Vpc } from 'aws-cdk-lib/aws-ec2';
import { ManagedPolicy, PermissionsBoundary } from 'aws-cdk-lib/aws-iam';
import { CfnFunction } from 'aws-cdk-lib/aws-lambda';
import { backupsOf, ChainBackup, chainsOf, Delivery, deliveryOf, LedgerBackup, MemberApi, memberApiOf } from 'ledgerhold/cdk';

export function stacksOf(config: string, app: App = new App()): Stack {
  const stack = new Stack(app, 'Mine');
  for (const id of ['Annotation::ledgerhold:untested', 'Annotation::ledgerhold:untested-copies'])
    Validations.of(stack).acknowledge({ id, reason: 'Tested elsewhere.' });
  const [first] = backupsOf(config);
  const network = new Vpc(stack, 'Vpc', { natGateways: 0, maxAzs: 2 });
  const vpc = { id: network.vpcId, subnets: network.isolatedSubnets.map(({ subnetId }) => subnetId), securityGroups: ['sg-0a1b2c3d'] };
  const { storage, watch } = new LedgerBackup(stack, \`Backup\${first.group}\`, { ...first, vpc });
  for (const props of chainsOf(config)) new ChainBackup(stack, props.chain.node, { ...props, storage, watch });
  const delivery = deliveryOf(config);
  if (delivery !== undefined) new Delivery(stack, 'Delivery', { ...delivery, storage, watch });
  const api = memberApiOf(config);
  if (api !== undefined) new MemberApi(stack, 'MemberApi', { ...api, storage });
  PermissionsBoundary.of(stack).apply(ManagedPolicy.fromManagedPolicyArn(stack, 'Edge', 'arn:aws:iam::111111111111:policy/Edge'));
  Tags.of(stack).add('team', 'ledger');
  Aspects.of(stack).add({
    visit(node) {
      if (node instanceof CfnFunction && node.handler === 'index.handler') node.runtimeManagementConfig = { updateRuntimeOn: 'FunctionUpdate' };
    },
  });
  return stack;
}
`;
const MAIN = `
import { App } from 'aws-cdk-lib';
import { stacksOf } from '../lib/stacks';
const app = new App();
stacksOf(process.env['CONFIG'] ?? 'ledgerhold.yaml', app);
app.synth();
`;
const TEST = `
import { Template } from 'aws-cdk-lib/assertions';
import { stacksOf } from '../lib/stacks';
test('has a vault', () => {
  Template.fromStack(stacksOf('ledgerhold.yaml')).hasResourceProperties('AWS::S3::Bucket', { ObjectLockEnabled: true });
});
`;
const CONFIG = `
network: acme
aws: { account: '111111111111', region: eu-central-1, drills: false }
vault: { folder: ./vault }
secondVault: { s3: { bucket: acme-second, region: eu-west-1, account: '222222222222' }, retention: { keepLast: 12 } }
encryption: none
notify: { emails: [ops@example.com] }
members: [ { id: bank-a, account: '333333333333', bucket: bank-a-files, region: eu-west-1 } ]
signing: { keyFile: ./key.pem }
nodes:
  - name: participant-1
    protocol: canton
    components: { participant: { rds: participant-1 } }
    probe: false
  - name: consortium
    protocol: ethereum
    client: geth
    enabled: true
    monitor: { rpc: https://rpc.example.com }
    validators: [ { name: bank-a, rpc: https://rpc.bank-a.example.com } ]
    restore: { genesis: ./genesis.json }
`;

interface Resource {
  readonly Type: string;
  readonly Properties: {
    readonly ScheduleExpression?: string;
    readonly Runtime?: string;
    readonly PermissionsBoundary?: string;
    readonly VpcConfig?: object;
    readonly DashboardBody?: object;
  };
}

describe('the project that `cdk init` writes, with the package as it is published', () => {
  let folder: string;
  const env = { ...process.env, AWS_EC2_METADATA_DISABLED: 'true', CDK_DISABLE_CLI_TELEMETRY: '1' };
  const run = (program: string, args: readonly string[], more: Record<string, string> = {}) =>
    execFileSync(program, args, { cwd: folder, encoding: 'utf8', stdio: 'pipe', env: { ...env, ...more } });
  const bin = (name: string, args: readonly string[], more: Record<string, string> = {}) =>
    run(process.execPath, [join(folder, 'node_modules', name), ...args], more);
  const cdk = join(root, 'node_modules/aws-cdk/bin/cdk');
  /** What a command prints before it fails. */
  const failing = (command: () => string): string => {
    try {
      command();
    } catch (error) {
      const { stdout, stderr } = error as { stdout: string; stderr: string };
      return stdout + stderr;
    }
    throw new Error('it did not fail');
  };
  const template = (): Resource[] =>
    Object.values(JSON.parse(readFileSync(join(folder, 'cdk.out/Mine.template.json'), 'utf8')).Resources);

  beforeAll(() => {
    folder = join(mkdtempSync(join(tmpdir(), 'ledgerhold-own-app-')), 'my');
    const packing = ['pack', '--ignore-scripts', '--silent', '--pack-destination', join(folder, '..')];
    const packed = execFileSync('npm', packing, { cwd: root, encoding: 'utf8' }).trim();
    mkdirSync(folder);
    run(process.execPath, [cdk, 'init', 'app', '--language', 'typescript', '--generate-only']);
    const wanted = [join(folder, '..', packed), NEWEST_CDK, ...RUNNERS];
    run('npm', ['install', '--no-fund', '--no-audit', '--ignore-scripts', '--prefer-offline', ...wanted]);
    for (const [name, text] of Object.entries({
      'ledgerhold.yaml': CONFIG,
      'genesis.json': JSON.stringify({ config: { chainId: 1337 }, gasLimit: '0x1c9c380', alloc: {} }),
      'lib/stacks.ts': STACKS,
      'bin/my.ts': MAIN,
      'test/my.test.ts': TEST,
    })) {
      writeFileSync(join(folder, name), text);
    }
    rmSync(join(folder, 'lib/my-stack.ts'));
  });
  afterAll(() => rmSync(join(folder, '..'), { recursive: true, force: true }));

  test('a user’s CDK app compiles against the package’s types, but not with a misspelled property', () => {
    if (IS_LONG_RUN) bin('typescript/bin/tsc', ['--skipLibCheck', 'false']);
    // As older releases of `cdk init` wrote it.
    bin('typescript/bin/tsc', ['--skipLibCheck', 'false', '--lib', 'es2020']);
    writeFileSync(join(folder, 'lib/wrong.ts'), STACKS.replace('first.group', 'first.grupp'));
    expect(failing(() => bin('typescript/bin/tsc', []))).toContain("Property 'grupp' does not exist");
    rmSync(join(folder, 'lib/wrong.ts'));
  });

  test('a user’s own CDK app with the Ledgerhold construct passes `cdk synth --strict`, Lambda code included', () => {
    run(process.execPath, [cdk, 'synth', '--quiet', '--strict', '--app', 'npx tsx bin/my.ts']);
    const ofType = (type: string) => template().filter(({ Type }) => Type === type);
    expect(ofType('AWS::Scheduler::Schedule').map(({ Properties }) => Properties.ScheduleExpression)).toContain(
      'cron(0 0,4,8,12,16,20 * * ? *)',
    );
    const out = join(folder, 'cdk.out');
    const assets = readdirSync(out).filter((name) => name.startsWith('asset.') && !name.includes('.zip'));
    const ours = assets.filter((name) => readdirSync(join(out, name)).includes('index.mjs'));
    // This app has no drills, probe, recovery workflow, EKS, reports or key secrets, and not the second account's stack.
    const exported = readdirSync(join(root, 'dist/lambdas')).filter(
      (name) => !/^(drill-|probe|recovery|control-eks|write-report|prune-copies|watch-copies|store-keys)/.test(name),
    );
    expect(ours).toHaveLength(exported.length);
    // Three have the member, two the genesis, two the retention, and one the settings of captures.
    expect(ours.filter((name) => readdirSync(join(out, name)).includes('settings.json'))).toHaveLength(8);
    for (const name of ours) expect(statSync(join(out, name, 'index.mjs')).size).toBeGreaterThan(1000);
    const functions = ofType('AWS::Lambda::Function').map(({ Properties }) => Properties);
    expect(functions.filter((each) => 'RuntimeManagementConfig' in each).length).toBeGreaterThanOrEqual(ours.length);
    expect(functions.filter(({ VpcConfig }) => VpcConfig !== undefined)).toMatchObject([
      { VpcConfig: { SubnetIds: [{ Ref: expect.stringMatching(/^VpcIsolated/) }, expect.anything()] } },
    ]);
    for (const { Properties } of ofType('AWS::IAM::Role'))
      expect(Properties.PermissionsBoundary).toBe('arn:aws:iam::111111111111:policy/Edge');
    expect(JSON.stringify(ofType('AWS::CloudWatch::Dashboard'))).toContain('Are all members served?');
  });

  testInLongRun('`cdk synth` warns of a database that the deployed stack could not back up', () => {
    const elsewhere = CONFIG.replace('{ rds: participant-1 }', '{ postgres: { url: postgres://db.example.com/p } }');
    writeFileSync(join(folder, 'elsewhere.yaml'), elsewhere);
    const synth = [cdk, 'synth', '--quiet', '--strict', '--app', 'npx tsx bin/my.ts'];
    const result = failing(() => run(process.execPath, synth, { CONFIG: 'elsewhere.yaml' }));
    expect(result).toContain('no Lambda can back up participant of participant-1');
  });

  test('a user’s CDK app reports each config mistake without a stack trace', () => {
    writeFileSync(join(folder, 'wrong.yaml'), CONFIG.replace('protocol: canton', 'protocol: cantn'));
    const result = failing(() => bin('tsx/dist/cli.mjs', ['bin/my.ts'], { CONFIG: 'wrong.yaml' }));
    expect(result).toContain('wrong.yaml:12:');
    expect(result).toContain('Correct these lines. Nothing was called or changed.');
    expect(result).not.toMatch(/^\s+at /m);
    expect(result.split('\n').length).toBeLessThan(15);
  });

  test('a user’s CDK app passes its own Jest tests', () => {
    expect(() => bin('jest/bin/jest.js', ['--silent'])).not.toThrow();
  });

  test('a user’s CDK app runs with ts-node, as an ES module and in JavaScript', () => {
    const options = ['--compiler', 'typescript5', '--transpileOnly'];
    bin('ts-node/dist/bin.js', [...options, 'bin/my.ts']);
    const imported = `import { backupsOf } from 'ledgerhold/cdk'; backupsOf('ledgerhold.yaml')[0].group;`;
    run(process.execPath, ['--input-type=module', '--eval', imported]);
    run(process.execPath, ['--eval', `require('ledgerhold/cdk').backupsOf('ledgerhold.yaml')[0].group`]);
  });
});
