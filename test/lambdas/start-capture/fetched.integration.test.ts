import { ECSClient } from '@aws-sdk/client-ecs';
import { GetSecretValueCommand } from '@aws-sdk/client-secrets-manager';
import { afterEach, expect, jest, test } from '@jest/globals';
import { createRdsClient } from '#aws/snapshots/client.ts';
import type { CaptureOrder } from '#core/ports.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import type { Http } from '#io/http/http.ts';
import { captureComponentOverHttp } from '#lambdas/start-capture/fetched.ts';
import { createFakeSecretsManager } from '../../fakes/aws/secrets-manager.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { captureRejection } from '../../support/errors.ts';

const password = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:master-rpc-AbCdEf';
const source = {
  protocol: 'multichain',
  at: 'https://node.example.com',
  settings: { blockchain: 'chain-1', user: 'backup' },
  secrets: { password },
};

/** Captures a component of a node that never answers. */
function take(component: string) {
  const secrets = createFakeSecretsManager();
  secrets.mock.on(GetSecretValueCommand).resolves({ SecretString: 'any' });
  const silent: Http = (_, { signal } = {}) =>
    new Promise((_resolve, reject) => {
      signal?.addEventListener('abort', () => reject(signal.reason));
    });
  const reach = {
    vault: new MemoryVault(),
    encryption: noEncryption,
    clock: { now: () => new Date() },
    secrets: secrets.client,
    rds: createRdsClient('eu-central-1'),
    ecs: new ECSClient({ region: 'eu-central-1' }),
    place: undefined,
    http: () => silent,
  };
  const store = () => Promise.reject(new Error('nothing is there to be stored'));
  return captureRejection(
    captureComponentOverHttp(source, reach, store, { node: 'master', component } as CaptureOrder),
  );
}

afterEach(() => void jest.useRealTimers());

test('an unresponsive node fails the backup with a named error before the Lambda times out', async () => {
  jest.useFakeTimers();
  const failure = take('keys');
  await jest.advanceTimersByTimeAsync(5 * 60_000 - 1);
  expect(await failure).toMatchObject({ name: 'CaptureFailed', message: expect.stringContaining('4 minutes') });
});

test('a Lambda refuses to back up data that only the node’s own machine can reach', async () => {
  expect(await take('wallet-file')).toMatchObject({ name: 'NotInLambda' });
});
