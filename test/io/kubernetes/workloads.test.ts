import { expect, jest, test } from '@jest/globals';
import { createWorkloads } from '#io/kubernetes/workloads.ts';
import { createFakeCluster } from '../../fakes/kubernetes.ts';

function openCluster() {
  const cluster = createFakeCluster(['participant']);
  return { ...cluster, workloads: createWorkloads(cluster.api, { namespace: 'bank', deployments: ['participant'] }) };
}

test('a release reports the replicas from before the first stop, and starts nothing', async () => {
  const { workloads, apply, state } = openCluster();
  apply('participant', 3);
  await workloads.stop(['participant']);
  await workloads.stop(['participant']);

  expect(await workloads.release()).toEqual([{ name: 'participant', replicas: 0, earlierReplicas: 3 }]);
  expect([[...state.annotations], [...state.running]]).toEqual([[], []]);
});

test('a Deployment that wants a pod and has none is down only while it is blocked', async () => {
  const { workloads, apply, state } = openCluster();
  await workloads.stop(['participant']);
  apply('participant', 1);
  expect(await workloads.read()).toMatchObject([{ state: 'down' }]);

  state.hasPolicy = false;
  expect(await workloads.read()).toMatchObject([{ state: 'changing' }]);
});

test('a pod that is created between the first list and the block is seen', async () => {
  const { workloads, api, apply, state } = openCluster();
  await workloads.stop(['participant']);
  apply('participant', 1);
  const { listPods } = api;
  jest.spyOn(api, 'listPods').mockImplementationOnce(async () => {
    const pods = await listPods();
    state.running.add('participant');
    return pods;
  });

  expect(await workloads.read()).toMatchObject([{ state: 'up' }]);
});
