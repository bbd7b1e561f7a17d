import { RDSClient, type RDSClientConfig } from '@aws-sdk/client-rds';
import { createAwsClient } from '../clients/create-client.ts';
import { REREAD_PROFILES, withRenewedCredentials } from '../clients/renew-credentials.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { isThrottled } from '../clients/translate-error.ts';

/** Creates an RDS client with timeouts and few retries, because the workflow can wait and retry at no cost. */
export const createWorkflowRdsClient = (region?: string, credentials?: RDSClientConfig['credentials']): RDSClient =>
  withRenewedCredentials(
    createAwsClient(RDSClient, {
      ...REREAD_PROFILES,
      maxAttempts: 3,
      ...buildClientOptions(region, { socketTimeout: 20_000 }),
      ...(credentials === undefined ? {} : { credentials }),
    }),
  );

/** Creates an RDS client for a caller that no workflow repeats, such as the watchdog or a command. */
export function createRdsClient(region?: string, credentials?: RDSClientConfig['credentials']): RDSClient {
  const client = createWorkflowRdsClient(region, credentials);
  client.middlewareStack.add((next) => (args) => retryThrottled(() => next(args)), {
    step: 'initialize',
    name: 'retryThrottled',
  });
  return client;
}

/** At most 23 s, or about 30 s with the SDK's own pauses, so that the watchdog still ends within its 280 s. */
const THROTTLING_PAUSES_MS = [1000, 2000, 4000, 8000, 8000];

/** RDS does not carry out a call that it throttles, so every such call is safe to repeat. */
export async function retryThrottled<Output>(call: () => Promise<Output>): Promise<Output> {
  for (const pauseMs of THROTTLING_PAUSES_MS) {
    try {
      return await call();
    } catch (error) {
      if (!isThrottled(error)) throw error;
    }

    // Callers that were throttled together must not return together.
    await new Promise((resolve) => setTimeout(resolve, (pauseMs * (1 + Math.random())) / 2));
  }
  return call();
}
