import { expect, test } from '@jest/globals';
import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { Config } from '#config/schema.ts';
import { buildBackupProps } from '#lib/stacks/backup-props.ts';
import { multichainLedger } from '#protocols/multichain/ledger.ts';
import { multichain } from '#protocols/multichain/multichain.ts';
import { parseMultisigScript } from '#protocols/multichain/multisig.ts';
import { MultiChainNode } from '#protocols/multichain/schema.ts';
import { behavesLikeAProtocol } from '../../conformance/behaves-like-a-protocol.ts';

behavesLikeAProtocol(multichain, {});

const node = {
  name: 'master',
  protocol: 'multichain',
  blockchain: 'chain-1',
  rpc: 'http://127.0.0.1:6446',
  auth: { password: { env: 'PASSWORD' } },
};

const ARN = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:master-rpc-AbCdEf';
const deployable = { ...node, rpc: 'https://node.example.com', auth: { password: { secretsManager: ARN } } };
const vpc = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };
const configOf = (of: object) => ({
  network: 'acme',
  vault: { s3: { bucket: 'my-backups', region: 'eu-central-1' } },
  encryption: 'none',
  signing: { keyFile: './key.pem' },
  nodes: [of],
});
const onAws = { account: '111111111111', region: 'eu-central-1' };

test.each([
  ['whose password is on this machine', { auth: node.auth }, 'ARN'],
  ['without TLS at a public address', { rpc: 'http://node.example.com:6446' }, 'https'],
  ['whose wallet file is backed up too', { walletFolder: '/dev/shm' }, 'wallet-file and wallet-dump'],
])('config validation and the CDK stack both refuse a MultiChain node %s on AWS', (_, changes, result) => {
  const config = configOf({ ...deployable, ...changes });
  expect(() => buildBackupProps(Config.parse(config))).toThrow(
    expect.objectContaining({ name: 'NotOnAws', message: expect.stringContaining(result) }),
  );
  expect(Config.safeParse({ ...config, aws: onAws }).error?.issues).toMatchObject([
    { path: ['nodes', 0, 'protocol'], message: expect.stringContaining(result) },
  ]);
});

test('a Lambda fetches MultiChain keys over TLS or a private network, with no secret in its input', () => {
  const sources = (changes: object) =>
    getCaptureSources(Config.parse({ ...configOf({ ...deployable, ...changes }), aws: onAws }))['master'];
  const source = { settings: { blockchain: 'chain-1', user: 'multichainrpc' }, secrets: { password: ARN } };
  const fetched = { protocol: 'multichain', at: 'https://node.example.com', ...source };
  expect(sources({})).toEqual({ keys: { fetched } });
  const rpc = 'http://10.0.0.5:6446';
  expect(sources({ rpc, vpc })).toEqual({ keys: { fetched: { ...fetched, at: rpc, private: true } } });
});

test.each([
  ['http://127.0.0.1:6446', 0],
  ['http://[::1]:6446', 0],
  ['https://node.example.com', 0],
  ['http://node.example.com:6446', 1],
])('the MultiChain RPC URL %s gets %s warnings about sending keys in cleartext', (rpc, count) => {
  expect(multichainLedger.warnings?.(MultiChainNode.parse({ ...node, rpc }))).toHaveLength(count);
});

test('a MultiChain multi-signature script is parsed into its keys, and other scripts are rejected', () => {
  const key = `02${'ab'.repeat(32)}`;
  expect(parseMultisigScript(`5121${key}21${key}52ae`)).toEqual({ signatures: 1, keys: [key, key] });
  for (const other of [
    `5121${key}21${key}53ae`,
    `5121${key}51ac`,
    `76a914${'00'.repeat(20)}88ac`,
    '51',
    `5121${key}`,
  ]) {
    expect(parseMultisigScript(other)).toBeUndefined();
  }
});
