import { expect, test } from '@jest/globals';
import type { EksRequest } from '#core/restore/eks-function.ts';
import { ClusterUnavailable } from '#core/restore/workloads.ts';
import { run } from '#lambdas/control-eks/run.ts';

const deployed = { cluster: 'ledger', namespace: 'validator', deployments: ['participant'] };
const describeCluster = () => Promise.reject(new ClusterUnavailable('EKS does not answer', 'Add an endpoint.'));

test.each<Partial<EksRequest>>([
  { names: ['other'] },
  { scope: { ...deployed, namespace: 'other' } },
  { scope: { ...deployed, cluster: 'other' } },
  { scope: { ...deployed, deployments: ['participant', 'added'] } },
])('the function refuses what it was not deployed for: %j', async (change) => {
  const response = await run({ scope: deployed, verb: 'stop', names: [], ...change }, { deployed, describeCluster });

  expect(response).toMatchObject({ failure: { name: 'ClusterRefused' } });
});

test('a failure reaches the caller with its remedy', async () => {
  expect(await run({ scope: deployed, verb: 'read', names: [] }, { deployed, describeCluster })).toEqual({
    failure: { name: 'ClusterUnavailable', message: 'EKS does not answer', remedy: 'Add an endpoint.' },
  });
});
