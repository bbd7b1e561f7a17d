import { expect, test } from '@jest/globals';
import { getDrilledNodes } from '#config/aws/drilled-nodes.ts';
import { Config } from '#config/schema.ts';

const node = (name: string, source: object, more: object = {}) => ({
  name,
  protocol: 'canton',
  components: { participant: source },
  ...more,
});
const postgres = { url: 'postgres://db.example.com/participant' };
const vpc = {
  id: 'vpc-0a1b2c3d4e5f67890',
  subnets: ['subnet-0a1b2c3d4e5f67890'],
  securityGroups: ['sg-0a1b2c3d4e5f67890'],
};

/** Names of the nodes that AWS drills. */
const drilled = (drills: object) =>
  getDrilledNodes(
    Config.parse({
      network: 'acme',
      vault: { folder: 'v' },
      encryption: 'none',
      signing: { kms: 'k' },
      aws: { account: '111111111111', region: 'eu-central-1', drills: { every: '30 days', ...drills } },
      nodes: [
        node('in-rds', { rds: 'p' }),
        node('in-tasks', { postgres }, { vpc, fargate: { cpu: 1024, memory: 2048 } }),
        node('from-here', { postgres }),
        node('off', { rds: 'q' }, { enabled: false }),
      ],
    }),
  ).map(({ node: name, restores }) => [name, restores]);

test('AWS runs restore tests for nodes with databases in RDS', () => {
  expect(drilled({})).toEqual([['in-rds', true]]);
});

test('restore tests on AWS also cover database dumps made on ECS, if the config lets them decrypt', () => {
  expect(drilled({ open: true })).toEqual([
    ['in-rds', true],
    ['in-tasks', false],
  ]);
});
