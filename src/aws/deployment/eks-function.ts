import { LambdaClient } from '@aws-sdk/client-lambda';
import * as z from 'zod';
import type { EksRequest, EksScope } from '#core/restore/eks-function.ts';
import {
  ClusterRefused,
  ClusterUnavailable,
  ReleasedWorkload,
  WorkloadAccess,
  WorkloadState,
  type Workloads,
} from '#core/restore/workloads.ts';
import { withRetry } from '#io/async/retry.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { invokeFunction, type StackFunction } from './invoke-function.ts';

export interface EksFunctionOptions {
  readonly name: string;
  readonly scope: EksScope;
  /** Default: the SDK's. */
  readonly region: string | undefined;
  readonly pause: (seconds: number) => Promise<void>;
}

const REMEDIES: Readonly<Record<string, string>> = {
  AccessDeniedException: 'Use a role with `grantRestore`, or allow lambda:InvokeFunction on it.',
  ResourceNotFoundException:
    'Deploy the stack with the node’s `deployment.eks`, and check the account and the Region. Without a stack, use `deployment.kubernetes`.',
};

/** Outlasts a function that was killed, and an API server that EKS replaces. Every verb is safe to repeat. */
const RETRY_SECONDS = [1, 3];

/** Reaches a node's Deployments through its function, with the SDK's default credentials. */
export function openEksFunction({ name, scope, region, pause }: EksFunctionOptions): Workloads {
  const target: StackFunction = {
    lambda: createAwsClient(LambdaClient, buildClientOptions(region)),
    name,
    timeoutSeconds: 120,
    toError: (predicate, { failure, cause }) => {
      const Failure = failure?.isTransient === false ? ClusterRefused : ClusterUnavailable;
      const remedy = REMEDIES[failure?.code ?? ''] ?? 'Read its log in CloudWatch.';
      return new Failure(`the function ${name} ${predicate}`, remedy, cause === undefined ? {} : { cause });
    },
  };

  async function askOnce<T>(request: EksRequest, Answer: z.ZodType<T>): Promise<T> {
    const response = await invokeFunction(target, request);
    if ('failure' in response) {
      const { name: errorName, message, remedy } = response.failure;
      throw new (errorName === ClusterRefused.name ? ClusterRefused : ClusterUnavailable)(message, remedy);
    }

    const answer = Answer.safeParse(response.answer);
    if (answer.success) return answer.data;
    const remedy = 'Use the version of Ledgerhold with which the stack was deployed.';
    throw new ClusterRefused(`the answer of the function ${name} cannot be read`, remedy, { cause: answer.error });
  }

  const ask = <T>(verb: EksRequest['verb'], Answer: z.ZodType<T>, names: readonly string[] = []): Promise<T> =>
    withRetry(() => askOnce({ scope, verb, names: [...names] }, Answer), {
      delays: RETRY_SECONDS,
      pause,
      isRetryable: (error) => error instanceof ClusterUnavailable,
    });

  return {
    read: () => ask('read', z.array(WorkloadState)),
    check: () => ask('check', z.array(WorkloadAccess)),
    listBlocks: () => ask('listBlocks', z.array(z.string())),
    stop: async (names) => void (await ask('stop', z.null(), names)),
    start: async (names) => void (await ask('start', z.null(), names)),
    release: () => ask('release', z.array(ReleasedWorkload)),
  };
}
