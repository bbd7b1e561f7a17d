import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { HeadObjectCommand } from '@aws-sdk/client-s3';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { createS3ClientAndVaultOptions } from '#aws/open.ts';
import { createMemberS3Client, createS3Client } from '#aws/s3/client.ts';

/** As many as sixteen passes of a delivery may ask for together. */
const TOGETHER = 300;

/** Answers nobody before all are there. */
const waiting: ServerResponse[] = [];
const server = createServer((_request, response) => {
  waiting.push(response);
  if (waiting.length === TOGETHER) for (const each of waiting.splice(0)) each.end();
});
beforeEach(() => new Promise<void>((done) => void server.listen(0, '127.0.0.1', done)));
afterEach(async () => {
  server.closeAllConnections();
  await new Promise((done) => server.close(done));
});

test.each([createS3Client, createMemberS3Client])(
  'the S3 client made by %p sends concurrent requests in parallel, without queueing them',
  async (clientOf) => {
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
    const client = clientOf({ endpoint, region: 'eu-central-1', credentials });
    const calls = Array.from({ length: TOGETHER }, () => client.send(new HeadObjectCommand({ Bucket: 'b', Key: 'k' })));
    expect(await Promise.all(calls)).toHaveLength(TOGETHER);
    client.destroy();
  },
);

test.each([
  [{ endpoint: 'http://localhost:7070' }, 'localhost/backups/key'],
  [{ endpoint: 'http://localhost:7070', pathStyle: false }, 'backups.localhost/key'],
  [{}, 'backups.s3.eu-central-1.amazonaws.com/key'],
  [{ pathStyle: true }, 's3.eu-central-1.amazonaws.com/backups/key'],
])('with the S3 settings %j, an object’s URL is %s', async (settings, address) => {
  const { client } = createS3ClientAndVaultOptions({ bucket: 'backups', region: 'eu-central-1', ...settings });
  const { forcePathStyle, endpointProvider } = client.config;
  const parameters = { Bucket: 'backups', Region: 'eu-central-1', ForcePathStyle: forcePathStyle === true };
  const { url } = endpointProvider({ ...parameters, ...('endpoint' in settings && { Endpoint: settings.endpoint }) });
  expect(join(url.hostname, url.pathname, 'key')).toBe(address);
});
