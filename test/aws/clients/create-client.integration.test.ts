import dns from 'node:dns';
import { once } from 'node:events';
import { Agent, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { DescribeKeyCommand, KMSClient } from '@aws-sdk/client-kms';
import { HeadBucketCommand } from '@aws-sdk/client-s3';
import { afterEach, expect, jest, test } from '@jest/globals';
import { createAwsClient } from '#aws/clients/create-client.ts';
import { readAwsFailure } from '#aws/clients/translate-error.ts';
import { createMemberS3Client } from '#aws/s3/client.ts';

const ACCESS = { region: 'eu-central-1', credentials: { accessKeyId: 'dummy', secretAccessKey: 'dummy' } };

afterEach(() => void jest.restoreAllMocks());

/** Never provides a connection, like a subnet without a route. */
class SilentAgent extends Agent {
  override createConnection(): undefined {
    return undefined;
  }
}

/** What Node.js reports if a host has several addresses, and the first is silent and the last has no route. */
class TimedOutAgent extends Agent {
  override createConnection(_: unknown, done?: (error: Error, socket: never) => void): undefined {
    const error = Object.assign(new AggregateError([]), { code: 'ETIMEDOUT' });
    setImmediate(() => done?.(error, undefined as never));
    return undefined;
  }
}

test.each([
  ['its own limit', SilentAgent, /^KMS at 127\.0\.0\.1:1 did not answer: .* 5000 ms/],
  ['that of Node.js', TimedOutAgent, /^KMS at 127\.0\.0\.1:1 did not answer.*ETIMEDOUT/],
])('a Lambda gives up a connection at %s, and names the service and its endpoint', async (_, AgentClass, reason) => {
  jest.replaceProperty(process, 'env', { ...process.env, AWS_LAMBDA_FUNCTION_NAME: 'step' });
  const kms = createAwsClient(KMSClient, {
    endpoint: 'http://127.0.0.1:1',
    ...ACCESS,
    maxAttempts: 1,
    requestHandler: { httpAgent: new AgentClass() },
  });

  const error = await kms.send(new DescribeKeyCommand({ KeyId: 'key' })).catch((thrown: Error) => thrown);

  expect(readAwsFailure(error as Error, { mayQuoteSecrets: true })).toMatchObject({
    isTransient: true,
    reason: expect.stringMatching(reason),
  });
});

test('requests without retries succeed although the first name server is down, and share one look-up', async () => {
  await using server = createServer((_, response) => response.end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const answerLate = (_name: string, _options: object, done: (error: null, addresses: object[]) => void): void =>
    void setTimeout(() => done(null, [{ address: '127.0.0.1', family: 4 }]), 5_200);
  const lookup = jest.spyOn(dns, 'lookup').mockImplementation(answerLate as never);

  const endpoint = `http://localhost:${(server.address() as AddressInfo).port}`;
  const s3 = createMemberS3Client({ ...ACCESS, endpoint });
  const answers = await Promise.all([1, 2, 3].map(() => s3.send(new HeadBucketCommand({ Bucket: 'vault' }))));
  s3.destroy();

  expect(answers.map(({ $metadata }) => $metadata.httpStatusCode)).toEqual([200, 200, 200]);
  expect(lookup).toHaveBeenCalledTimes(1);
});
