import { setTimeout as sleep } from 'node:timers/promises';
import { EC2Client, type EC2ClientConfig } from '@aws-sdk/client-ec2';
import { requestHandler } from '../request-handler.ts';

/** EC2 in one Region. */
export interface Ec2Reach {
  readonly region: string;
  readonly ec2: EC2Client;
  /** Never repeats a call: a repeated one would make a second snapshot. */
  readonly once: EC2Client;
  /** Rejects with the signal's reason. */
  pause(seconds: number, signal: AbortSignal): Promise<void>;
}

/** Credentials come from where the SDK finds them. `given`: for tests. */
export function reachEc2(region: string, given: EC2ClientConfig = {}): Ec2Reach {
  const handler = requestHandler({ connectionTimeout: 5_000, socketTimeout: 60_000 });
  const client = (maxAttempts: number) => new EC2Client({ region, maxAttempts, requestHandler: handler, ...given });
  return {
    ...{ region, ec2: client(5), once: client(1) },
    pause: async (seconds, signal) => {
      await sleep(seconds * 1000, undefined, { signal }).catch(() => signal.throwIfAborted());
    },
  };
}
