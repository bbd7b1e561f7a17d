import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CloudFormationClient, DescribeStacksCommand } from '@aws-sdk/client-cloudformation';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import type { CloudAssembly } from 'aws-cdk-lib/cx-api';
import { mockClient } from 'aws-sdk-client-mock';
import { groupNodesIntoStacks } from '#config/aws/node-groups.ts';
import { listRecoverySecretArns } from '#config/aws/recovery.ts';
import { isSetNode } from '#config/order.ts';
import { parseConfig } from '#config/parse.ts';
import type { Config } from '#config/schema.ts';
import { CONFIG_OUTPUT, getBackupMachineName } from '#core/aws/deployed-names.ts';
import { buildNewName, buildOldName } from '#core/restore/rds-names.ts';
import { fetchStackConfig } from '#features/shared/aws/stack-config.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { storeDeployedConfig } from '#lambdas/store-config/contract.ts';
import { watchdog } from '#lambdas/watchdog/contract.ts';
import { createStacks } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { createFleetApp } from '../../support/fleet/apps.ts';
import { listUsages } from '../../support/fleet/aws-limits.ts';
import { buildFleetDocument, FLEET_ENV, formatSecretArn, listValidatorNames } from '../../support/fleet/config.ts';
import { type DeployedStack, resolveStacks } from '../../support/fleet/deployed-stacks.ts';
import { onlyInLongRun, testInLongRun } from '../../support/seeds.ts';

const ROOT = join(import.meta.dirname, '../../..');
const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-fleet-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** What the `cdk` command adds to each template. */
const METADATA = { 'aws:cdk:enable-path-metadata': true, 'aws:cdk:enable-asset-metadata': true };
const FLAGS = {
  'of `cdk init`': {
    ...JSON.parse(readFileSync(join(ROOT, 'node_modules/aws-cdk-lib/recommended-feature-flags.json'), 'utf8')),
    // Synthesis refuses a weak reference to a database.
    '@aws-cdk/core:defaultCrossStackReferences': 'strong',
  },
  'for compact policies': { '@aws-cdk/aws-iam:minimizePolicies': true, '@aws-cdk/core:enablePartitionLiterals': true },
  unset: {},
};

const createApp = (flags: object = {}): App =>
  new App({
    outdir: mkdtempSync(join(folder, 'out-')),
    context: { ...flags, ...METADATA, [UNBUNDLED]: true },
    stackTraces: false,
    treeMetadata: false,
  });

function createStacksFromText(app: App, text: string): void {
  const file = join(app.outdir, 'ledgerhold.yaml');
  writeFileSync(file, text);
  createStacks(app, file);
}

const LAYOUTS = {
  'a config file': (app: App, count: number) => createStacksFromText(app, JSON.stringify(buildFleetDocument(count))),
  'the construct': createFleetApp,
  'the construct in one stack': (app: App, count: number) => createFleetApp(app, count, 'one stack'),
};

const listExceeded = (stacks: readonly DeployedStack[]) => listUsages(stacks).filter(({ used, limit }) => used > limit);

/** As `--stack` reads it. */
async function readPublishedConfig(stacks: readonly DeployedStack[]): Promise<Config> {
  const Outputs = stacks
    .flatMap(({ outputs }) => outputs[CONFIG_OUTPUT] ?? [])
    .map(({ Value }) => ({ OutputKey: CONFIG_OUTPUT, OutputValue: Value }));
  const stack = { StackId: 'stack/Fleet/1', StackName: 'Fleet', CreationTime: new Date(0), Outputs };
  const cloudFormation = mockClient(CloudFormationClient);
  cloudFormation.on(DescribeStacksCommand).resolves({ Stacks: [{ ...stack, StackStatus: 'CREATE_COMPLETE' }] });

  const file = await fetchStackConfig('Fleet', { cwd: folder, env: { HOME: folder, XDG_STATE_HOME: folder } });
  cloudFormation.restore();
  return parseConfig(file, readFileSync(file, 'utf8'));
}

type Row = [count: number, layout: keyof typeof LAYOUTS, flags: keyof typeof FLAGS];

describe.each<Row>([
  [7, 'a config file', 'unset'],
  [100, 'the construct', 'of `cdk init`'],
  ...onlyInLongRun<Row>(
    [11, 'the construct in one stack', 'of `cdk init`'],
    // The largest templates before each change of their layout.
    [40, 'the construct', 'of `cdk init`'],
    [70, 'the construct', 'of `cdk init`'],
    [70, 'a config file', 'unset'],
    [100, 'a config file', 'unset'],
    [100, 'the construct', 'for compact policies'],
  ),
])('%i validators from %s, with the feature flags %s', (count, layout, flags) => {
  const names = listValidatorNames(count);
  let assembly: CloudAssembly;
  let stacks: DeployedStack[];
  let config: Config;

  beforeAll(async () => {
    const app = createApp(FLAGS[flags]);
    LAYOUTS[layout](app, count);
    // With its newer flags, CDK prints the warnings that a test below reads.
    const printed = jest.spyOn(console, 'error').mockReturnValue();
    assembly = app.synth();
    printed.mockRestore();
    stacks = resolveStacks(assembly);
    config = await readPublishedConfig(stacks);
  });

  const listProperties = (type: string, id = /./) =>
    stacks
      .flatMap(({ resources }) => resources)
      .filter((each) => each.type.startsWith(type) && id.test(each.id))
      .map(({ properties }) => Object(properties));
  const listScheduledTargets = (key: string) =>
    listProperties('AWS::Scheduler::Schedule')
      .map(({ Target }) => ({ arn: String(Target.Arn), input: JSON.parse(Target.Input) }))
      .filter(({ input }) => key in input);

  /** Whether a statement of the role allows it, apart from those that ask for the resource's tags. */
  function createPermissionCheck(role: RegExp, action: string): (arn: string) => boolean {
    const patterns = listProperties('AWS::IAM::', role)
      .flatMap(({ PolicyDocument }) => PolicyDocument?.Statement ?? [])
      .filter(({ Action, Condition }) => [Action].flat().includes(action) && Condition?.StringLike === undefined)
      .flatMap(({ Resource }) => Resource)
      .map((pattern: string) => new RegExp(`^${pattern.replaceAll('?', '.').replaceAll('*', '.*')}$`));
    return (arn) => patterns.some((pattern) => pattern.test(arn));
  }

  test('stay within the limits of AWS, and get no warning about one', () => {
    const warnings = assembly.stacks
      .flatMap(({ messages }) => messages)
      .filter(({ level }) => String(level) !== 'info')
      .map(({ entry }) => JSON.stringify(entry.data));

    expect(listExceeded(stacks)).toEqual([]);
    expect(warnings.filter((text) => /ack: \S*(policy|size|too-large)/i.test(text))).toEqual([]);
  });

  test('have no circular dependency', () => {
    for (const { template } of stacks) expect(() => Template.fromJSON(template)).not.toThrow();
  });

  test('publish a config from which the command line finds the workflow of each node', () => {
    const found = groupNodesIntoStacks(config).flatMap(({ nodes }, index) =>
      nodes.map(({ run }) => `${run.node} ${getBackupMachineName(config.network, index + 1)}`),
    );
    const scheduled = listScheduledTargets('run').map(({ arn, input }) => `${input.run.node} ${arn.split(':').at(-1)}`);

    expect(found).toHaveLength(count);
    expect(found.toSorted()).toEqual(scheduled.toSorted());
  });

  test('have the same config stored in the vault', () => {
    const stored = listScheduledTargets('config').map(({ input }) => storeDeployedConfig.input.parse(input).config);

    expect(stored.map((each) => parseConfig('', JSON.stringify(each)).nodes)).toEqual([config.nodes]);
  });

  test('are all watched, with their secrets, and have restore tests', () => {
    const watched = listScheduledTargets('ofNetwork').flatMap(({ input }) => watchdog.input.parse(input).nodes);
    const tested: string[] = listScheduledTargets('asked').map(({ input }) => input.asked.node);
    const mayDescribe = createPermissionCheck(/WatchdogRole/, 'secretsmanager:DescribeSecret');

    expect(watched.map(({ node }) => node).toSorted()).toEqual(names);
    expect(watched.flatMap(({ credentials }) => credentials).filter((arn) => !mayDescribe(arn))).toEqual([]);
    expect(tested.toSorted()).toEqual(names);
  });

  test('can be recovered by the workflow, which reaches no other live database and no other secret', () => {
    const mayModify = createPermissionCheck(/RecoveryLoopRole/, 'rds:ModifyDBInstance');
    const mayRead = createPermissionCheck(/RecoveryLoopRole/, 'secretsmanager:GetSecretValue');
    const toArn = (id: string) => `arn:aws:rds:${FLEET_ENV.region}:${FLEET_ENV.account}:db:${id}`;
    const components = config.nodes.filter(isSetNode).flatMap((node) => Object.values(node.components));
    const live = components.map(({ rds }) => String(rds));
    const renamed = live.flatMap((source) =>
      [buildNewName, buildOldName].map((build) =>
        build({ source, kind: 'instance', engine: 'postgres' }, { network: config.network, id: '0a1b2c' }, sha256),
      ),
    );

    expect([...live, ...renamed].map(toArn).filter(mayModify)).toHaveLength(6 * count);
    expect(new Set(config.nodes.flatMap(listRecoverySecretArns).filter(mayRead)).size).toBe(2 * count);
    expect(['billing', `${live[0]}-test`].map(toArn).filter(mayModify)).toEqual([]);
    expect(mayRead(formatSecretArn('billing'))).toBe(false);
  });
});

testInLongRun('without feature flags, 100 validators exceed one quota, and a warning names the flags', () => {
  const app = createApp();
  createFleetApp(app, 100);

  const assembly = app.synth();
  const warnings = assembly.stacks
    .flatMap(({ messages }) => messages)
    .filter(({ level }) => String(level) === 'warning');

  expect(listExceeded(resolveStacks(assembly))).toMatchObject([{ what: 'managed policies', used: 11 }]);
  for (const text of ['needs 11 managed policies', ...Object.keys(FLAGS['for compact policies'])])
    expect(warnings.map(({ entry }) => entry.data)).toContainEqual(expect.stringContaining(text));
});

test('the example of a super validator synthesizes within the limits of AWS, once it is filled in', () => {
  const app = createApp();
  const example = readFileSync(join(ROOT, 'examples/splice-sv/aws.yaml'), 'utf8');
  createStacksFromText(app, example.replaceAll(/put-your-([\w-]+?)-here/g, '$1'));

  const stacks = resolveStacks(app.synth());

  expect(stacks.flatMap(({ resources }) => resources.map(({ type }) => type))).toContain('AWS::ECS::TaskDefinition');
  expect(listExceeded(stacks)).toEqual([]);
});
