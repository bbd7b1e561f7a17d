import { expect, test } from '@jest/globals';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { type ConfigInvalid, parseConfig } from '#config/parse.ts';

const NODE = 'nodes: [{ name: p-1, protocol: canton, components: { participant: { rds: a }, mediator: { rds: b } } }]';

test('a config may omit vault, signing and encryption for `cdk deploy`, but not for the CLI', () => {
  const text = `network: acme\n${NODE}\n`;
  expect(parseConfigForCdkDeploy('ledgerhold.yaml', text)).toMatchObject({ network: 'acme' });
  const problems = (): readonly string[] => {
    try {
      parseConfig('ledgerhold.yaml', text);
      return [];
    } catch (error) {
      return (error as ConfigInvalid).problems.map(({ path, message }) => `${path} ${message}`);
    }
  };
  expect(problems().toSorted()).toEqual(['encryption is missing', 'signing is missing', 'vault is missing']);
});

test('`cdk deploy` rejects an invalid encryption setting, even though it is optional', () => {
  const text = `network: acme\nencryption: nine\n${NODE}\n`;
  expect(() => parseConfigForCdkDeploy('ledgerhold.yaml', text)).toThrow(/ledgerhold.yaml:2:13 encryption: /);
});

test.each(['', 'a text', '[1, 2]'])('a file with "%s" is refused as an invalid config', (text) => {
  expect(() => parseConfigForCdkDeploy('ledgerhold.yaml', text)).toThrow(
    expect.objectContaining({ name: 'ConfigInvalid' }),
  );
});

test('a consortium member’s config may omit the bucket, but a bucket needs a Region', () => {
  const member = (more: string) =>
    `network: acme\n${NODE}\nmembers: [{ id: bank-a, account: '222222222222'${more} }]\n`;
  expect(parseConfigForCdkDeploy('ledgerhold.yaml', member('')).members).toHaveLength(1);
  expect(() => parseConfigForCdkDeploy('ledgerhold.yaml', member(', bucket: bank-a-files'))).toThrow(
    'write both bucket and region, or neither',
  );
});

test('a backup interval that EventBridge cannot schedule is refused for AWS, but works for `serve`', () => {
  const text = `network: acme
vault: { folder: vault }
signing: { keyFile: key.pem }
encryption: none
nodes:
  - { name: p-1, protocol: canton, components: { participant: { rds: a } } }
  - { name: p-2, protocol: canton, every: 90 minutes, components: { participant: { rds: b } } }
`;
  expect(parseConfig('ledgerhold.yaml', text).nodes).toHaveLength(2);
  expect(() => parseConfigForCdkDeploy('ledgerhold.yaml', text)).toThrow(
    /ledgerhold.yaml:7:43 nodes\[1\].every: .* one schedule of EventBridge.*\(it says "90 minutes"\)/,
  );
});
