import { S3Client, type S3ClientConfig } from '@aws-sdk/client-s3';
import { retryDuringOutage } from '#io/async/outages.ts';
import { lookUpShared } from '#io/http/shared-lookup.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { REREAD_PROFILES, withRenewedCredentials } from '../clients/renew-credentials.ts';
import { createProxyAwareRequestHandler, needsOwnAgent } from '../clients/request-handler.ts';
import { addEarlierAttempts, isS3Outage } from './errors.ts';
import { classifyAnswers, S3_RETRY_DELAYS, useRetryPolicy } from './retries.ts';

export interface S3Connection {
  readonly region?: string | undefined;
  /** An S3 server other than AWS, such as `https://s3.internal:7070`. */
  readonly endpoint?: string | undefined;
  /** Whether the bucket goes into the URL's path instead of its host name. Default: with `endpoint`. */
  readonly pathStyle?: boolean | undefined;
  readonly credentials?: S3ClientConfig['credentials'] | undefined;
}

/**
 * A delivery makes several hundred calls at once. With the SDK's default of 50 sockets, calls that wait for a socket
 * would time out.
 */
const AGENT = { maxSockets: 512, lookup: lookUpShared } as const;

/** Settings of all our S3 clients, so that no call waits for ever. Times in milliseconds. */
export const S3_LIMITS = {
  maxAttempts: S3_RETRY_DELAYS.length + 1,
  // `socketTimeout` limits idle time, not total duration: a large part may take minutes.
  requestHandler: { socketTimeout: 60_000, httpAgent: AGENT, httpsAgent: AGENT },
} as const satisfies S3ClientConfig;

export function createS3Client(connection: S3Connection): S3Client {
  const client = withRenewedCredentials(createAwsClient(S3Client, buildClientConfig(connection)));
  const nameServer = (input: object) =>
    `s3://${'Bucket' in input ? String(input.Bucket) : ''}${connection.endpoint === undefined ? '' : ` at ${URL.parse(connection.endpoint)?.host}`}`;
  client.middlewareStack.add(
    (next) => (args) => {
      let rounds = 0;
      const send = () =>
        next(args).catch((error: unknown) => {
          addEarlierAttempts(error, rounds++);
          throw error;
        });
      return retryDuringOutage(nameServer(args.input), send, { isOutage: isS3Outage });
    },
    // Runs outside the retries and the renewal of credentials, so that each round repeats both.
    { step: 'initialize', priority: 'high', name: 'waitOutOutages' },
  );
  useRetryPolicy(client, nameServer);
  classifyAnswers(client);
  client.middlewareStack.add(
    (next) => async (args) => {
      const result = await next(args);
      dropChecksumsOfPartialBody((result.response as { headers: Record<string, string> }).headers);
      return result;
    },
    // Runs before the SDK looks at the response.
    { step: 'deserialize', priority: 'low', name: 'partialChecksums' },
  );
  return client;
}

/** If a server sends the whole object's checksum with a part of it, the SDK would reject the correct bytes. */
function dropChecksumsOfPartialBody(headers: Record<string, string>): void {
  const objectSize = headers['content-range']?.split('/')[1];
  if (objectSize === undefined || objectSize === headers['content-length']) return;

  for (const name of Object.keys(headers)) if (name.startsWith('x-amz-checksum-')) delete headers[name];
}

const buildClientConfig = ({ region, endpoint, pathStyle = endpoint !== undefined, credentials }: S3Connection) => ({
  ...S3_LIMITS,
  ...REREAD_PROFILES,
  requestHandler: createProxyAwareRequestHandler(S3_LIMITS.requestHandler),
  // The SDK sends a request with `Expect: 100-continue` through a new agent, without any of our options.
  ...(needsOwnAgent() && { expectContinueHeader: false }),
  ...(region === undefined ? {} : { region }),
  ...(endpoint === undefined ? {} : { endpoint }),
  forcePathStyle: pathStyle,
  ...(credentials === undefined ? {} : { credentials }),
});

/**
 * Creates a client for a member's bucket. SDK retries are off, because the destination must see each attempt. Automatic
 * checksums are off, because they would replace the sealed digest that the destination sends.
 */
export function createMemberS3Client(connection: S3Connection): S3Client {
  const client = createAwsClient(S3Client, {
    ...buildClientConfig(connection),
    maxAttempts: 1,
    requestChecksumCalculation: 'WHEN_REQUIRED',
    logger: SILENT_LOGGER,
  });
  classifyAnswers(client);
  return client;
}

/** Without a logger the SDK prints a warning for each broken body. We report it ourselves. */
const SILENT_LOGGER = { trace: () => {}, debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
