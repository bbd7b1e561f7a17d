import { RDSClient, type RDSClientConfig } from '@aws-sdk/client-rds';
import { requestHandler } from '../request-handler.ts';

/** Creates an RDS client with timeouts and few retries, because the workflow can wait and retry at no cost. */
export const rdsClient = (region?: string, credentials?: RDSClientConfig['credentials']): RDSClient =>
  new RDSClient({
    maxAttempts: 3,
    requestHandler: requestHandler({ connectionTimeout: 5_000, socketTimeout: 20_000 }),
    ...(region === undefined || region === '' ? {} : { region }),
    ...(credentials === undefined ? {} : { credentials }),
  });
