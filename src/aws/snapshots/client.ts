import { RDSClient, type RDSClientConfig } from '@aws-sdk/client-rds';
import { REREAD_PROFILES, withRenewedCredentials } from '../renew-credentials.ts';
import { buildClientOptions } from '../request-handler.ts';

/** Creates an RDS client with timeouts and few retries, because the workflow can wait and retry at no cost. */
export const createRdsClient = (region?: string, credentials?: RDSClientConfig['credentials']): RDSClient =>
  withRenewedCredentials(
    new RDSClient({
      ...REREAD_PROFILES,
      maxAttempts: 3,
      ...buildClientOptions(region, { socketTimeout: 20_000 }),
      ...(credentials === undefined ? {} : { credentials }),
    }),
  );
