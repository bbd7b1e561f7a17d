import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, CfnOutput, CfnResource, Stack } from 'aws-cdk-lib';
import { AccountRootPrincipal, PolicyStatement, Role } from 'aws-cdk-lib/aws-iam';
import { DatabaseCluster } from 'aws-cdk-lib/aws-rds';
import { Ledgerhold } from '#lib/cdk.ts';
import { buildEcsPermissions } from '#lib/operator/ecs-deployment.ts';
import { shortenToPrefixes } from '#lib/operator/fleet-grants.ts';
import { watchPolicyCount } from '#lib/permissions/policy-limits.ts';
import { enforceTemplateLimits } from '#lib/stacks/template-limits.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-limits-'));
afterAll(() => rmSync(outdir, { recursive: true }));

/** Each item takes 100 bytes, and 6 more with indentation. */
function synthesizeItems(count: number) {
  const app = new App({ outdir });
  const stack = new Stack(app, 'Mine');
  const properties = { Items: Array.from({ length: count }, () => 'x'.repeat(97)) };
  new CfnResource(stack, 'Large', { type: 'Custom::Large', properties });
  enforceTemplateLimits(stack, 'construct');

  const { templateFullPath, messages } = app.synth().getStackByName('Mine');
  return { text: readFileSync(templateFullPath, 'utf8'), levels: messages.map(({ level }) => level) };
}

test('a small template keeps its indentation', () => {
  expect(synthesizeItems(1)).toEqual({ text: expect.stringContaining('\n "Resources"'), levels: [] });
});

test('a template that fits only without indentation is written so, with a note and no warning', () => {
  const { text, levels } = synthesizeItems(9_900);

  expect(text.length).toBeLessThanOrEqual(1_000_000);
  expect(levels).toEqual(['info']);
});

test('a template that cannot fit fails the synthesis, which says what to move', () => {
  expect(() => synthesizeItems(10_000)).toThrow(/Mine has \d+ bytes.*allows 1000000\. Place nodes.*testRestoreStack/);
});

test('synthesis names a stack of databases with too many outputs, and a config that is too large to publish', () => {
  const app = new App({ outdir, context: { [UNBUNDLED]: true } });
  const data = new Stack(app, 'Databases');
  for (let n = 0; n <= 200; n++) new CfnOutput(data, `Output${n}`, { value: 'x' });
  const participant = DatabaseCluster.fromDatabaseClusterAttributes(data, 'Db', { clusterIdentifier: 'db' });
  const program = './'.repeat(70_000);
  const settings = { deployment: { commands: { stop: `${program}stop`, start: `${program}start` } } };
  const nodes = [{ name: 'bank', protocol: 'canton', components: { participant }, settings }];
  new Ledgerhold(new Stack(app, 'Mine'), 'Backup', { network: 'acme', nodes, recoveryWorkflow: true });

  expect(() => app.synth()).toThrow(/Databases has 201 outputs.*between more stacks.*can be published.*two networks/s);
});

test('the stacks of 100 customers are granted by a few prefixes', () => {
  const names = ['Network', ...Array.from({ length: 100 }, (_, n) => `Customer${n}Data`)];

  expect(shortenToPrefixes(names)).toEqual(['Network', 'Customer*']);
});

test('the ECS clusters of 100 customers are granted by their prefix, and each service by its name', () => {
  const nodes = Array.from({ length: 100 }, (_, n) => ({
    deployment: { ecs: { cluster: `customer-${n}`, services: ['participant'], apps: [] } },
  }));

  const permissions = buildEcsPermissions(new Stack(), nodes);

  expect(permissions?.shared[0]?.[2]).toEqual({
    ArnEquals: { 'ecs:cluster': [expect.stringMatching(/\/customer-\*$/)] },
  });
  expect(permissions?.services[1]).toHaveLength(100);
});

test.each([
  [10, 'info', false, /needs 11 managed policies to restore: raise/],
  [10, 'warning', true, /needs 11 managed policies to restore: raise.*enable @aws-cdk\/aws-iam:minimizePolicies/],
  [25, 'warning', false, /needs 26 managed policies to restore: split/],
])(
  '%i managed policies count together with the one that overflows the inline policy (%s)',
  (granted, level, isFleet, text) => {
    const app = new App({ outdir });
    const role = new Role(new Stack(app, 'Mine'), 'OnCall', { assumedBy: new AccountRootPrincipal() });
    for (let n = 0; n < 12; n++)
      role.addToPolicy(
        new PolicyStatement({ actions: ['s3:GetObject'], resources: [`arn:aws:s3:::b${n}/${'x'.repeat(900)}`] }),
      );
    watchPolicyCount(role, role, granted, isFleet);

    expect(app.synth().getStackByName('Mine').messages).toMatchObject([
      { level, entry: { data: expect.stringMatching(text) } },
    ]);
  },
);

test.each([
  // The changelog states the seven more for messages.
  { resources: 130, testRestoreEvery: false, settings: { aws: { objectLock: { renew: false } } } },
  // The changelog also states those for the renewal of locks.
  { resources: 138, testRestoreEvery: false, settings: {} },
  // And those for the default restore test.
  { resources: 181, settings: {} },
])('a stack with one node has room for all but $resources resources, with $settings', ({ resources, ...props }) => {
  const app = new App({ outdir, context: { [UNBUNDLED]: true } });
  const stack = new Stack(app, 'Mine');
  const participant = DatabaseCluster.fromDatabaseClusterAttributes(stack, 'Db', { clusterIdentifier: 'db' });
  new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    nodes: [{ name: 'bank', protocol: 'canton', components: { participant } }],
    ...props,
  });
  for (let n = resources; n < 500; n++) new CfnResource(stack, `Own${n}`, { type: 'Custom::Own' });

  expect(() => app.synth()).not.toThrow();
});
