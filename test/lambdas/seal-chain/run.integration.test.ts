import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, jest, test } from '@jest/globals';
import { createLambdaExecutionsClient, STEP_LIMITS } from '#aws/deployment/executions.ts';
import { createHistoryFixture } from '../../support/chain/toy-history.ts';

const MACHINE = 'arn:aws:states:eu-central-1:111111111111:stateMachine:ledgerhold-acme_Deliveries';
const access = { region: 'eu-central-1', credentials: { accessKeyId: 'key', secretAccessKey: 'secret' } };

/** Takes every request and answers none. */
async function silentServer() {
  const asked: string[] = [];
  const server = createServer(({ url }) => void asked.push(String(url)));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    asked,
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.asyncDispose]: async () => {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}

test('a chain backup finishes even if Step Functions hangs on starting uploads to consortium members', async () => {
  await using server = await silentServer();
  const it = await createHistoryFixture(3);
  const failure = jest.fn();
  // A tenth of the waits that are deployed.
  const { connectionTimeout, socketTimeout } = STEP_LIMITS.requestHandler;
  const requestHandler = { connectionTimeout: connectionTimeout / 10, socketTimeout: socketTimeout / 10 };
  const deliveries = createLambdaExecutionsClient(MACHINE, { ...access, endpoint: server.endpoint, requestHandler });
  Object.assign(it.ports, { deliveries, journal: { note: () => {}, failure } });
  expect((await it.run('one')).sealChain).toMatchObject({ seq: 1, head: 2 });
  expect(server.asked).toHaveLength(STEP_LIMITS.maxAttempts);
  expect(failure).toHaveBeenCalledTimes(1);
  expect(String(failure.mock.calls[0]?.[2])).toContain('Step Functions gave no answer');
});

test('a Lambda waits at most 15 s for Step Functions, including retries', () => {
  const { requestHandler, maxAttempts } = STEP_LIMITS;
  const each = requestHandler.connectionTimeout + requestHandler.socketTimeout;
  expect(each * maxAttempts).toBeLessThanOrEqual(15_000);
});
