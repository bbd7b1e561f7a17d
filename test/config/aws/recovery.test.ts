import { expect, test } from '@jest/globals';
import { listRecoverySecretArns } from '#config/aws/recovery.ts';
import { parseConfig } from '#config/parse.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';

const { recipient } = await generateAgeIdentity();
const toArn = (name: string) => `arn:aws:secretsmanager:eu-central-1:111111111111:secret:${name}-AbCdEf`;
const toSecret = (name: string) => ({ secretsManager: toArn(name) });

function listArns(node: object): string[] {
  const config = {
    network: 'acme',
    vault: { folder: 'vault' },
    encryption: { recipients: [recipient] },
    signing: { keyFile: 'key.pem' },
    nodes: [{ name: 'one', ...node }],
  };
  return parseConfig('ledgerhold.yaml', JSON.stringify(config)).nodes.flatMap(listRecoverySecretArns);
}

test('the recovery of a node without databases reads the logins of its API, but no validator’s key', () => {
  const chain = {
    protocol: 'ethereum',
    client: 'besu',
    monitor: { rpc: toSecret('monitor') },
    validators: [{ name: 'a', rpc: 'https://a.example.com', auth: { bearer: toSecret('token') } }],
    restore: { keySecrets: [toArn('key')] },
  };
  expect(listArns(chain)).toEqual([toArn('monitor'), toArn('token')]);
});

test('the recovery of a validator reads the secrets of its databases, but not the one that fetches its keys', () => {
  const auth = { tokenUrl: 'https://login.example.com', clientId: 'backup', clientSecret: toSecret('client') };
  const validator = {
    protocol: 'splice',
    identities: { url: 'https://wallet.example.com/api/validator', auth },
    components: { 'validator-app': { rds: 'app' }, participant: { rds: 'ledger', masterSecret: toArn('master') } },
  };
  expect(listArns(validator)).toEqual([toArn('master')]);
});
