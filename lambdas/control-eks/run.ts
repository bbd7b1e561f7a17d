import { isDeepStrictEqual } from 'node:util';
import { readOrElse } from '#core/errors.ts';
import type { EksRequest, EksScope } from '#core/restore/eks-function.ts';
import { ClusterRefused } from '#core/restore/workloads.ts';
import type { OutputOf } from '#core/step.ts';
import { type ClusterEndpoint, createHttpsApi } from '#io/kubernetes/https-api.ts';
import { createWorkloads } from '#io/kubernetes/workloads.ts';
import type { controlEks } from './contract.ts';

export interface EksPorts {
  readonly deployed: EksScope;
  readonly describeCluster: (name: string) => Promise<ClusterEndpoint>;
}

export const run = (request: EksRequest, ports: EksPorts): Promise<OutputOf<typeof controlEks>> =>
  readOrElse(
    async () => ({ answer: (await carryOut(request, ports)) ?? null }),
    ({ name, message, remedy }) => ({ failure: { name, message, remedy } }),
  );

async function carryOut({ scope, verb, names }: EksRequest, { deployed, describeCluster }: EksPorts): Promise<unknown> {
  const { cluster, namespace, deployments } = deployed;
  if (!isDeepStrictEqual({ ...scope }, { ...deployed }) || names.some((name) => !deployments.includes(name)))
    throw new ClusterRefused(
      `the function controls only ${deployments.join(', ')} in the namespace ${namespace} of ${cluster}`,
      'Check that the config matches the deployed stack. If the config has changed, deploy it.',
    );

  const api = createHttpsApi(await describeCluster(cluster), namespace);
  return createWorkloads(api, deployed)[verb](names);
}
