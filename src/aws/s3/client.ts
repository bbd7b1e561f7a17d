import { S3Client, type S3ClientConfig } from '@aws-sdk/client-s3';
import { requestHandler } from '../request-handler.ts';
import { isCalled } from './errors.ts';

export interface S3Connection {
  readonly region?: string;
  /** An S3 server other than AWS, such as `https://s3.internal:7070`. The path then names the bucket. */
  readonly endpoint?: string;
  readonly credentials?: NonNullable<S3ClientConfig['credentials']>;
}

/**
 * A delivery makes several hundred calls at once. With the SDK's default of 50 sockets, calls that wait for a socket
 * would time out.
 */
const AGENT = { maxSockets: 512 } as const;

/** Settings of all our S3 clients, so that no call waits for ever. Times in milliseconds. */
export const S3_LIMITS = {
  // The SDK waits four times, at most 0.75 s in all, or 15 s if S3 asks to slow down.
  maxAttempts: 5,
  retryMode: 'standard',
  // This limits silence, not duration: a large part may take minutes.
  requestHandler: { connectionTimeout: 5_000, socketTimeout: 60_000, httpAgent: AGENT, httpsAgent: AGENT },
} as const satisfies S3ClientConfig;

export function s3Client(connection: S3Connection): S3Client {
  const client = new S3Client(settingsOf(connection));
  client.middlewareStack.add(
    (next) => (args) =>
      next(args).catch((error: unknown) => {
        throw isCalled(error, ...RETRIED_TOO) ? Object.assign(error as Error, { $retryable: {} }) : error;
      }),
    // The SDK's own retries go around this.
    { step: 'finalizeRequest', priority: 'low', name: 'retriedToo' },
  );
  return client;
}

/** What the SDK does not retry by itself: a race for a key, and bytes that were damaged on the way. */
const RETRIED_TOO: readonly string[] = ['ConditionalRequestConflict', 'OperationAborted', 'BadDigest'];

const settingsOf = ({ region, endpoint, credentials }: S3Connection) => ({
  ...S3_LIMITS,
  requestHandler: requestHandler(S3_LIMITS.requestHandler),
  ...(region === undefined ? {} : { region }),
  ...(endpoint === undefined ? {} : { endpoint, forcePathStyle: true }),
  ...(credentials === undefined ? {} : { credentials }),
});

/**
 * For a member's bucket. The destination itself retries, because it must know of each try. It also sends the sealed
 * digest as checksum, which the SDK would replace by one of its own.
 */
export const memberClient = (connection: S3Connection): S3Client =>
  new S3Client({
    ...settingsOf(connection),
    maxAttempts: 1,
    requestChecksumCalculation: 'WHEN_REQUIRED',
    logger: SILENT,
  });

/** Without a logger the SDK prints a warning for each broken body. We report it ourselves. */
const SILENT = { trace: () => {}, debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
