import type { S3Client } from '@aws-sdk/client-s3';

/** Recreates Node's own errors in Jest's realm. Otherwise they fail the SDK's `instanceof Error` check. */
export function withSameRealmErrors(client: S3Client): S3Client {
  client.middlewareStack.add(
    (next) => (args) =>
      next(args).catch((error: unknown) => {
        if (error instanceof Error) throw error;
        const { name, message } = error as { name: string; message: string };
        throw Object.assign(new Error(message), error, { name });
      }),
    { step: 'deserialize', priority: 'high', name: 'ofThisRealm' },
  );
  return client;
}
