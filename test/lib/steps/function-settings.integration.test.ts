import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, CfnParameter, Stack } from 'aws-cdk-lib';
import type { CfnFunction } from 'aws-cdk-lib/aws-lambda';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { buildBackupProps, type GroupProps } from '#lib/stacks/backup-props.ts';
import { GroupBackup } from '#lib/stacks/group-backup.ts';
import { buildSettingsVariable } from '#lib/steps/settings-variable.ts';
import { StepLambda, UNBUNDLED } from '#lib/steps/step-lambda.ts';

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-function-settings-'));
afterAll(() => rmSync(outdir, { recursive: true }));

const aws = { account: '111111111111', region: 'eu-central-1' };

/** Builds the first group of a network in which each node has a policy of its own. Returns a lookup of its functions. */
function build(count: number, override: (stack: Stack, props: GroupProps) => Partial<GroupProps> = () => ({})) {
  const nodes = Array.from({ length: count }, (_, index) => ({
    name: `validator-${index}`,
    protocol: 'canton',
    enabled: index === 0,
    components: { participant: { rds: `db-${index}` } },
    retention: { keepLast: index + 1 },
    pruningWindow: `${index + 2} days`,
  }));
  const config = parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify({ network: 'acme', aws, nodes }));
  const [props] = buildBackupProps(config);

  const stack = new Stack(new App({ outdir, context: { [UNBUNDLED]: true } }), 'Mine', { env: aws });
  new GroupBackup(stack, 'Backup', { ...props, ...override(stack, props) });

  return (name: string) => {
    const found = stack.node.findAll().find((each) => each instanceof StepLambda && each.step.name === name);
    if (!(found instanceof StepLambda)) throw new Error(`the stack has no ${name}`);

    const { variables } = stack.resolve((found.lambda.node.defaultChild as CfnFunction).environment);
    return { settings: Object(found.settings), variables };
  };
}

test('a hundred nodes have policies of their own', () => {
  const find = build(100);
  const retention = find('retain-node');
  const readBack = find('read-back');

  expect(retention.settings.own).toHaveLength(100);
  expect(retention.settings.own.at(-1)).toEqual({ nodes: ['validator-99'], keep: { keepLast: 100 } });
  expect(readBack.settings.retention.own).toEqual(retention.settings.own);
  // With a longer window, an upgrade would delete what 0.11.0 has kept.
  expect(retention.settings.pruningWindows).toEqual({ '*': 48 });
});

test('settings without a token are only bundled', () => {
  const find = build(2);

  expect(find('retain-node').settings.pruningWindows).toEqual({ 'validator-0': 48, 'validator-1': 72 });
  expect(find('retain-node').variables).not.toHaveProperty('RETENTION');
  expect(find('read-back').variables).not.toHaveProperty('READ_BACK');
});

test('a setting without a prop reaches only its own function', () => {
  const find = build(1, () => ({ functionSettings: { 'retain-node': { added: true } } }));

  expect(find('retain-node').settings.added).toBe(true);
  expect(find('read-back').settings).not.toHaveProperty('added');
});

test('the released props override the config', () => {
  const find = build(1, () => ({ ownRetentions: undefined, pruningWindows: { other: 1 }, readBackBytesPerDay: 7 }));

  expect(find('retain-node').settings).toMatchObject({ own: undefined, pruningWindows: { other: 1 } });
  expect(find('read-back').settings.bytesPerDay).toBe(7);
});

test('a token in a released prop is still resolved by CloudFormation', () => {
  const find = build(1, (stack) => ({
    secondVault: { ...aws, bucket: new CfnParameter(stack, 'SecondBucket').valueAsString, prefix: '' },
    secondRetention: { yearly: 7 },
  }));

  expect(JSON.stringify(find('retain-node').variables.RETENTION)).toContain('{"Ref":"SecondBucket"}');
  expect(JSON.stringify(find('read-back').variables.READ_BACK)).toContain('{"Ref":"SecondBucket"}');
});

test('a number that CloudFormation resolves reaches the function by its variable, and not by its code', () => {
  const stack = new Stack();
  const keepLast = new CfnParameter(stack, 'Count', { type: 'Number' }).valueAsNumber;

  const variable = buildSettingsVariable(stack, 'retain-node', { keep: { keepLast } });

  expect(stack.resolve(variable)).toEqual({
    name: 'RETENTION',
    value: { 'Fn::Join': ['', ['{"keep":{"keepLast":', { Ref: 'Count' }, '}}']] },
  });
});
