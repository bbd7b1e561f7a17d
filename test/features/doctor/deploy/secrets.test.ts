import { expect, test } from '@jest/globals';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { SecretsUnavailable } from '#core/sets/identities-secret.ts';
import type { DeployContext } from '#features/doctor/deploy/check.ts';
import type { AccountNames } from '#features/doctor/deploy/names.ts';
import { createReferencedSecretsExistCheck } from '#features/doctor/deploy/secrets.ts';

const arn = (name: string, { region = 'eu-central-1', account = '1' } = {}) =>
  `arn:aws:secretsmanager:${region}:${account.repeat(12)}:secret:${name}-AbCdEf`;

/** The findings for a database and a validator's RPC whose addresses are these secrets. */
async function runCheck(database: string, rpc: string, secret: AccountNames['secret']) {
  const text = `network: acme
aws: { account: '111111111111', region: eu-central-1 }
nodes:
  - { name: p-1, protocol: canton, components: { participant: { postgres: { url: { secretsManager: '${database}' } } } } }
  - name: consortium
    protocol: ethereum
    client: geth
    monitor: { rpc: 'https://rpc.example.com' }
    validators: [{ name: a, rpc: { secretsManager: '${rpc}' } }]
`;
  const config = parseConfigForCdkDeploy('ledgerhold.yaml', text);
  const findings = await createReferencedSecretsExistCheck(async () => ({ secret })).run({
    config,
    nodes: [],
  } as unknown as DeployContext);
  return findings.map(({ level, text: found }) => `${level} ${found}`);
}

test('doctor confirms that each configured secret exists with one lookup', async () => {
  const asked: string[] = [];
  const found = await runCheck(arn('db'), arn('rpc'), async (id) => {
    asked.push(id);
    return 'exists';
  });
  expect(found).toEqual(['ok all 2 exist']);
  expect(asked).toEqual([arn('db'), arn('rpc')]);
});

test('doctor names the config key of a secret that is missing or pending deletion', async () => {
  const found = await runCheck(arn('db'), arn('rpc'), async (id) => (id === arn('db') ? 'none' : 'being deleted'));
  expect(found).toEqual([
    `fail nodes[0].components.participant.postgres.url: there is no secret ${arn('db')}`,
    `fail nodes[1].validators[0].rpc: the secret ${arn('rpc')} is being deleted`,
  ]);
});

test('doctor refuses a secret in another Region or account without calling AWS', async () => {
  const found = await runCheck(arn('db', { region: 'us-east-1' }), arn('rpc', { account: '2' }), () => {
    throw new Error('asked');
  });
  expect(found).toEqual([
    expect.stringMatching(/^fail nodes\[0\].* is in us-east-1 of account 1{12}, and the steps run in eu-central-1/),
    expect.stringMatching(/^fail nodes\[1\].* is in eu-central-1 of account 2{12}, /),
  ]);
});

test('doctor only warns if Secrets Manager denies access', async () => {
  const found = await runCheck(arn('db'), arn('rpc'), async (id) => {
    throw Object.assign(new SecretsUnavailable(id, 'AccessDeniedException'), { denial: { isExplicit: false } });
  });
  expect(found).toEqual([expect.stringMatching(/^warn not checked/), expect.stringMatching(/^warn not checked/)]);
});
