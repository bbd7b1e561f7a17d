import { expect, test } from '@jest/globals';
import { isBackedUpOnAws } from '#config/aws/capture-sources.ts';
import { canServeTest } from '#config/restore/restore-tests.ts';
import { Config } from '#config/schema.ts';

const URL = 'postgres://db.example.com/participant';

test.each([
  ['a task can reach', { url: URL }, false],
  ['only this machine can reach', { url: URL, sslRootCert: 'ca.pem' }, true],
])('a node with `fargate`, whose database %s, is tested where it is backed up', (_, postgres, isServed) => {
  const config = Config.parse({
    network: 'acme',
    vault: { folder: 'v' },
    encryption: 'none',
    signing: { kms: 'k' },
    aws: { account: '111111111111', region: 'eu-central-1' },
    nodes: [
      {
        name: 'bank',
        protocol: 'canton',
        components: { participant: { postgres } },
        vpc: {
          id: 'vpc-0a1b2c3d4e5f67890',
          subnets: ['subnet-0a1b2c3d4e5f67890'],
          securityGroups: ['sg-0a1b2c3d4e5f67890'],
        },
        fargate: {},
      },
    ],
  });

  expect(config.nodes.map((node) => isBackedUpOnAws(config, node))).toEqual([!isServed]);
  expect(config.nodes.map((node) => canServeTest(config, node))).toEqual([isServed]);
});
