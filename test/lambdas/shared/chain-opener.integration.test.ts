import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { describe, expect, test } from '@jest/globals';
import { mockClient } from 'aws-sdk-client-mock';
import { createChainOpener } from '#lambdas/shared/chain-opener.ts';
import type { DeployedChain } from '#lambdas/shared/deployed-chain.ts';
import { startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { buildToyChain } from '../../support/chain/toy-chain.ts';
import { buildBranch } from '../../support/chain/toy-network.ts';
import { readRequestBody, serve } from '../../support/loopback.ts';

const arn = (name: string) => `arn:aws:secretsmanager:eu-central-1:111111111111:secret:${name}`;

describe('a deployed step', () => {
  test('a deployed Lambda calls each chain node with the current credentials from Secrets Manager', async () => {
    await using node = await startFakeEthereumNode({ blocks: (await buildToyChain(buildBranch(3, 1))).blocks });
    const seen = new Set<string | undefined>();
    await using gate = await serve(async (request, response) => {
      seen.add(request.headers.authorization);
      const headers = { 'content-type': 'application/json' };
      const answer = await fetch(node.url, { method: 'POST', headers, body: await readRequestBody(request) });
      response.end(Buffer.from(await answer.arrayBuffer()));
    });
    const secrets = mockClient(SecretsManagerClient);
    for (const [name, SecretString] of Object.entries({ word: 'hush', token: 'ey.J0', place: `${gate.origin}/b` })) {
      secrets.on(GetSecretValueCommand, { SecretId: arn(name) }).resolves({ SecretString });
    }
    const chain: DeployedChain = {
      client: 'geth',
      agreement: 'all',
      confirmations: 0,
      blocksPerFile: 10,
      compression: 'none',
      monitor: { name: 'the monitor', url: gate.origin, auth: { user: 'app', password: { secretArn: arn('word') } } },
      validators: [{ name: 'bank-b', secretArn: arn('place'), auth: { bearer: { secretArn: arn('token') } } }],
    };
    const source = await createChainOpener({ CHAINS: JSON.stringify({ consortium: chain }) })('consortium');
    expect((await source.agree(0, 9)).end.number).toBe(2);
    expect(seen).toEqual(new Set([`Basic ${Buffer.from('app:hush').toString('base64')}`, 'Bearer ey.J0']));
    secrets.restore();
  });
});
