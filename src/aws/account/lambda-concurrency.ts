import { GetAccountSettingsCommand, LambdaClient } from '@aws-sdk/client-lambda';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { readAwsFailure } from '../clients/translate-error.ts';

/** How many Lambda invocations an account may run at once in a Region. */
export interface LambdaConcurrency {
  readonly quota: number;
  /** The part that no function has reserved. Our functions share it. */
  readonly unreserved: number;
}

/** Resolves to the reason if Lambda does not tell, and never rejects. */
export async function fetchLambdaConcurrency(region?: string): Promise<LambdaConcurrency | string> {
  const client = createAwsClient(LambdaClient, buildClientOptions(region, { socketTimeout: 10_000 }));
  try {
    const { AccountLimit: limits } = await client.send(new GetAccountSettingsCommand({}));
    const unreserved = limits?.UnreservedConcurrentExecutions ?? limits?.ConcurrentExecutions;
    if (unreserved === undefined) return 'the answer has no limit';

    return { quota: limits?.ConcurrentExecutions ?? unreserved, unreserved };
  } catch (error) {
    return readAwsFailure(error as Error).reason;
  } finally {
    client.destroy();
  }
}
