import { setTimeout as sleep } from 'node:timers/promises';
import { EC2Client, type EC2ClientConfig } from '@aws-sdk/client-ec2';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';

/** The EC2 clients for one Region. */
export interface Ec2Deps {
  readonly region: string;
  readonly ec2: EC2Client;
  /** A client without retries: retrying CreateSnapshot could create a second snapshot. */
  readonly ec2WithoutRetries: EC2Client;
  /** Sleeps for `seconds`. Rejects with the signal's reason if `signal` aborts first. */
  pause(seconds: number, signal: AbortSignal): Promise<void>;
}

/** The SDK's default chain supplies credentials. `overrides` is for tests. */
export function createEc2Deps(region: string, overrides: EC2ClientConfig = {}): Ec2Deps {
  const options = buildClientOptions(region);
  const createClient = (maxAttempts: number) => createAwsClient(EC2Client, { ...options, maxAttempts, ...overrides });
  return {
    region,
    ec2: createClient(5),
    ec2WithoutRetries: createClient(1),
    pause: async (seconds, signal) => {
      await sleep(seconds * 1000, undefined, { signal }).catch(() => signal.throwIfAborted());
    },
  };
}
