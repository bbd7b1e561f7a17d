import { expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { groupNodesIntoStacks } from '#config/aws/node-groups.ts';
import { Config } from '#config/schema.ts';
import { createBackupStacks } from '#lib/stacks/backup-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { onlyInLongRun } from '../../support/seeds.ts';

/** That CloudFormation takes in one stack. */
const RESOURCES = 500;

function network(nodes: number, components: number) {
  const others = Array.from({ length: components - 1 }, (_, n) => [`m${n}`, { role: 'mediator', rds: `m${n}` }]);
  const own = { participant: { rds: 'p' }, ...Object.fromEntries(others) };
  const parts = { network: 'acme', vault: { folder: 'v' }, encryption: 'none', signing: { kms: 'k' } };
  const all = Array.from({ length: nodes }, (_, n) => ({ name: `node-${n}`, protocol: 'canton', components: own }));
  return Config.parse({ ...parts, nodes: all });
}

// How 1,000 nodes are packed is tested beside the packing; what a full group becomes depends on its components only.
test.each([
  ['many small nodes', 60, 1],
  ...onlyInLongRun(['nodes of 4 components', 50, 4]),
  ['the largest nodes', 10, 31],
])('a deployment with %s is split into stacks of at most 500 resources', (_, count, components) => {
  const config = network(count, components);
  const stacks = createBackupStacks(new App({ context: { [UNBUNDLED]: true } }), config);
  expect(stacks.length).toBeGreaterThan(1);
  expect(stacks.length).toBe(groupNodesIntoStacks(config).length);
  const resources = stacks.map((stack) => Object.keys(Template.fromStack(stack).toJSON()['Resources']).length);
  process.stdout.write(`resources of the stacks: ${resources.join(', ')}\n`);
  for (const each of resources) expect(each).toBeLessThanOrEqual(RESOURCES);
});
