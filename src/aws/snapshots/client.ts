import { RDSClient, type RDSClientConfig } from '@aws-sdk/client-rds';
import { requestHandler } from '../request-handler.ts';

/** An RDS client with timeouts. It retries little, because the workflow can wait longer at no cost. */
export const rdsClient = (region?: string, credentials?: RDSClientConfig['credentials']): RDSClient =>
  new RDSClient({
    maxAttempts: 3,
    requestHandler: requestHandler({ connectionTimeout: 5_000, socketTimeout: 20_000 }),
    ...(region === undefined || region === '' ? {} : { region }),
    ...(credentials === undefined ? {} : { credentials }),
  });
