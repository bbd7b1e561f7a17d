import { expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';
import { listNodesCopiedHere } from '#features/prune/second-vault.ts';

const inPostgres = (name: string) => ({ participant: { postgres: { url: `postgres://u@127.0.0.1:1/${name}` } } });

test('a machine leaves the copies of a stack’s nodes to the second account', () => {
  const config = {
    network: 'acme',
    aws: { account: '111111111111', region: 'eu-central-1' },
    vault: { s3: { bucket: 'acme-first', region: 'eu-central-1' } },
    secondVault: { s3: { bucket: 'acme-second', region: 'eu-west-1', account: '222222222222' } },
    encryption: 'none',
    signing: { keyFile: 'key.pem' },
    nodes: [
      { name: 'bank', protocol: 'canton', components: { participant: { rds: 'bank' } } },
      { name: 'shop', protocol: 'canton', components: inPostgres('shop') },
      { name: 'miner', protocol: 'canton', components: inPostgres('miner'), machine: { role: 'miner-role' } },
    ],
  };

  expect(listNodesCopiedHere(parseConfig('', JSON.stringify(config)))).toEqual(['shop']);
});
