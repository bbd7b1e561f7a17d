import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import { expect, test } from '@jest/globals';
import { mockClient } from 'aws-sdk-client-mock';
import { openProbe } from '#aws/deployment/probe.ts';

const credentials = { accessKeyId: 'key', secretAccessKey: 'secret' };
const lambda = new LambdaClient({ region: 'eu-central-1', endpoint: 'http://127.0.0.1:9', credentials });

test('the probe’s client waits until Lambda stops throttling', async () => {
  mockClient(lambda)
    .on(InvokeCommand)
    .rejectsOnce({ name: 'TooManyRequestsException', message: 'Rate exceeded' })
    .resolves({ Payload: Buffer.from('{"answer":[]}') as never });
  const probe = openProbe({ network: 'acme', node: 'bank' }, lambda);
  expect(await probe.openDatabase('participant', 'ledger').listClients()).toEqual([]);
});
