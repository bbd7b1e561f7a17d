import { isNativeError } from 'node:util/types';
import type { S3Client } from '@aws-sdk/client-s3';
import { redactAwsMessage } from './redact.ts';
import { withConnectionTimeout } from './request-handler.ts';

/** Our calls whose IAM action has another name. */
const ACTIONS: Readonly<Record<string, string>> = {
  'lambda:Invoke': 'lambda:InvokeFunction',
  'monitoring:DescribeAlarms': 'cloudwatch:DescribeAlarms',
  'monitoring:GetDashboard': 'cloudwatch:GetDashboard',
  's3:CompleteMultipartUpload': 's3:PutObject',
  's3:CopyObject': 's3:PutObject',
  's3:CreateMultipartUpload': 's3:PutObject',
  's3:GetBucketEncryption': 's3:GetEncryptionConfiguration',
  's3:GetBucketLifecycleConfiguration': 's3:GetLifecycleConfiguration',
  's3:GetObjectLockConfiguration': 's3:GetBucketObjectLockConfiguration',
  's3:HeadBucket': 's3:ListBucket',
  's3:HeadObject': 's3:GetObject',
  's3:ListBuckets': 's3:ListAllMyBuckets',
  's3:ListMultipartUploads': 's3:ListBucketMultipartUploads',
  's3:ListObjectsV2': 's3:ListBucket',
  's3:ListObjectVersions': 's3:ListBucketVersions',
  's3:ListParts': 's3:ListMultipartUploadParts',
  's3:UploadPart': 's3:PutObject',
  's3:UploadPartCopy': 's3:PutObject',
};

function getAction(service: string, commandName: string, request: object): string {
  const call = `${service}:${commandName.replace(/Command$/, '')}`;
  const action = ACTIONS[call] ?? call;

  const isByVersion = /^s3:(Get|Delete)Object$/.test(action) && Reflect.get(request, 'VersionId') !== undefined;
  return isByVersion ? `${action}Version` : action;
}

function redactError(error: Error, request: object): Error {
  const message = redactAwsMessage(error.message, request);
  if (message === error.message) return error;

  // The SDK also keeps the message in the stack, and in the parsed error document.
  const stack = error.stack?.replace(error.message, () => message);
  return Object.assign(error, { message, stack, Error: undefined, Message: undefined });
}

/** A timeout does not say which server was silent. The SDK also gives that name to a connection that was reset. */
function nameSilentEndpoint(error: unknown, service: string, request: unknown): unknown {
  if (!isNativeError(error) || error.name !== 'TimeoutError') return error;
  if ('code' in error && error.code !== 'ETIMEDOUT') return error;

  const { hostname, port } = request as { readonly hostname: string; readonly port?: number };
  const endpoint = port === undefined ? hostname : `${hostname}:${port}`;
  const reason = error.message.replace('@smithy/node-http-handler - ', '') || 'the connection timed out';
  return Object.assign(error, { message: `${service} at ${endpoint} did not answer: ${reason}`, $isUnanswered: true });
}

/**
 * Creates an SDK client with a connection timeout. Its errors have no secret in their message, and know their action,
 * which AWS does not always state. `translateAwsError` makes them ours.
 */
export function createAwsClient<Client extends { readonly middlewareStack: object }, Options extends object>(
  ClientClass: new (options: Options) => Client,
  options: NoInfer<Options> = {} as Options,
): Client {
  const { requestHandler } = options as { readonly requestHandler?: object };
  const client = new ClientClass({ ...options, requestHandler: withConnectionTimeout(requestHandler) });
  // All clients have these two, each with types of its own.
  const { config, middlewareStack } = client as unknown as S3Client;

  // It copies each request and response for a log that nobody reads.
  middlewareStack.remove('loggerMiddleware');
  middlewareStack.add(
    (next, context) => (args) =>
      next(args).catch((error: unknown) => {
        if (!isNativeError(error) || !('$metadata' in error)) throw error;

        const $action = getAction(config.defaultSigningName, context.commandName ?? '', args.input);
        throw Object.assign(redactError(error, args.input), { $action });
      }),
    { step: 'initialize', name: 'describeFailure' },
  );
  middlewareStack.add(
    (next) => (args) =>
      next(args).catch((error: unknown) => {
        throw nameSilentEndpoint(error, config.serviceId, args.request);
      }),
    { step: 'deserialize', name: 'nameSilentEndpoint' },
  );
  return client;
}
