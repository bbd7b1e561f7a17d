import { expect, test } from '@jest/globals';
import { openChainNodes } from '#protocols/ethereum/nodes/open-chain-source.ts';

test('two validator URLs count as one if one has the other’s IP, but not if two hostnames share an IP', async () => {
  const addresses: Readonly<Record<string, string>> = {
    'node-a': '10.0.0.7',
    'node-b': '10.0.0.8',
    'node-c': '10.0.0.8',
  };
  const resolve = async (host: string) => {
    const address = addresses[host];
    if (address === undefined) throw new Error('ENOTFOUND');
    return [{ address, family: 4 }];
  };
  const urls = [
    'http://node-a:8545',
    'http://10.0.0.7:8545/',
    'http://10.0.0.7:8546',
    'http://node-b:8545',
    'http://node-c:8545',
    'http://unknown:8545',
  ];
  const validators = urls.map((url, at) => ({ name: `v${at}`, url }));
  const warnings: string[] = [];
  const chain = { client: 'geth', agreement: 'all', confirmations: 0, blocksPerFile: 1, compression: 'none' } as const;
  const monitor = { name: 'monitor', url: 'http://node-b:8545' };
  const nodes = await openChainNodes({ ...chain, monitor, validators }, (text) => warnings.push(text), resolve);
  expect(nodes.validators.map(({ name }) => name)).toEqual(['v0', 'v2', 'v3', 'v4', 'v5']);
  expect(warnings).toEqual(['v1 has the same address as v0: they count as one validator']);
});
