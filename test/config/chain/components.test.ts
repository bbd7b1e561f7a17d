import { expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';

function parse(client: string, component: string): unknown {
  const rpc = 'http://127.0.0.1:1';
  const components = { [component]: { postgres: { url: { env: 'DB' } } } };
  const node = {
    name: 'chain',
    protocol: 'ethereum',
    client,
    monitor: { rpc },
    validators: [{ name: 'a', rpc }],
    components,
  };
  const config = {
    network: 'acme',
    vault: { folder: 'v' },
    encryption: 'none',
    signing: { keyFile: 'k' },
    nodes: [node],
  };
  return parseConfig('ledgerhold.yaml', JSON.stringify(config));
}

test.each([
  ['besu', 'paladin'],
  ['besu', 'database'],
  ['besu', 'tessera'],
  ['quorum', 'paladin'],
])('a %s chain with the component %s is refused once, and told that Paladin has no backup', (client, component) => {
  const problems = [expect.objectContaining({ message: expect.stringContaining('Back up Paladin’s database') })];

  expect(() => parse(client, component)).toThrow(expect.objectContaining({ problems }));
});

test('a misspelled Tessera is still corrected', () => {
  expect(() => parse('quorum', 'tesera')).toThrow('use tessera');
});
