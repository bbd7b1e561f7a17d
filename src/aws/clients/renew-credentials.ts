import type { S3Client } from '@aws-sdk/client-s3';
import { listErrorCodes } from '#io/async/outages.ts';

/** Without this option of a client, the SDK reads the credentials file once for the whole process. */
export const REREAD_PROFILES = { ignoreCache: true } as const;

const REFUSED_LOGIN = /^(40[13]$|ExpiredToken|InvalidToken|TokenRefresh|UnrecognizedClient|InvalidSignature)/;

/**
 * Makes a client read its credentials again when they are refused, and repeat the request if they have changed. Those
 * in a file name no expiry, so the SDK would keep them for ever. No request of the client may have a stream as its body.
 */
export function withRenewedCredentials<Client extends { readonly middlewareStack: object }>(client: Client): Client {
  // All clients have these two, each with types of its own.
  const { config, middlewareStack } = client as unknown as S3Client;
  let renewals = 0;
  const renew = async () => {
    const old = await config.credentials();
    const now = await config.credentials({ forceRefresh: true });
    if (
      old.secretAccessKey !== now.secretAccessKey ||
      old.accessKeyId !== now.accessKeyId ||
      old.sessionToken !== now.sessionToken
    )
      renewals += 1;
  };
  middlewareStack.add(
    (next) => async (args) => {
      const renewalsBefore = renewals;
      try {
        return await next(args);
      } catch (error) {
        if (!listErrorCodes(error).some((code) => REFUSED_LOGIN.test(code))) throw error;
        // The refusal says more than a file that is being replaced.
        await renew().catch(() => {});
        if (renewals === renewalsBefore) throw error;
        return next(args);
      }
    },
    { step: 'initialize', name: 'renewCredentials' },
  );
  return client;
}
