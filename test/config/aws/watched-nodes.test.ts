import { expect, test } from '@jest/globals';
import { toEnabledWatchedNodes } from '#config/aws/watched-nodes.ts';
import { Config } from '#config/schema.ts';
import { getBackupNodes } from '#config/sets/backup-nodes.ts';

const vpc = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };
const dumped = (role: string) => ({
  vpc,
  fargate: { cpu: 1024, memory: 2048 },
  components: { [role]: { postgres: { url: `postgres://db.example.com/${role}` } } },
});

test.each([
  [dumped('participant'), []],
  [{ ...dumped('participant'), ignoreDatabases: ['keys'] }, ['keys']],
  [dumped('mediator'), undefined],
  [{ components: { participant: { rds: 'ledger' } } }, undefined],
])('the watchdog looks for databases with keys only beside a dumped participant (%#)', (node, ignored) => {
  const config = Config.parse({
    network: 'acme',
    vault: { folder: 'v' },
    encryption: 'none',
    signing: { kms: 'k' },
    aws: { account: '111111111111', region: 'eu-central-1' },
    nodes: [{ name: 'bank', protocol: 'canton', ...node }],
  });
  expect(toEnabledWatchedNodes(getBackupNodes(config), {}, 'UTC')[0]?.ignoredDatabases).toEqual(ignored);
});
