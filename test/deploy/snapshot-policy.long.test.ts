import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { getSnapshotNamePrefix, removeSnapshot, retainContent } from '#io/volumes/contents.ts';
import { createKubectl, type Kubectl } from '#io/volumes/kubectl.ts';
import { type ApiServer, defineSnapshotResource, startApiServer } from '../support/deploy/api-server.ts';
import { CHART } from '../support/deploy/chart.ts';
import { describeWithPrograms } from '../support/deploy/describe.ts';
import { pollUntilDefined } from '../support/processes.ts';

const OWN = `${getSnapshotNamePrefix('bank')}abcde`;
const REFUSED = /may only change the contents of Ledgerhold/;

const defineContent = (name: string, namespace: string, snapshot: string, deletionPolicy = 'Delete') => ({
  apiVersion: 'snapshot.storage.k8s.io/v1',
  kind: 'VolumeSnapshotContent',
  metadata: { name },
  spec: {
    driver: 'disk.test',
    deletionPolicy,
    source: { snapshotHandle: name },
    volumeSnapshotRef: { namespace, name: snapshot },
  },
});

describeWithPrograms(['helm', 'kubectl', 'kube-apiserver', 'etcd'], 'the chart’s policy for snapshot contents', () => {
  let folder = '';
  let api: ApiServer;
  let podKubectl: Kubectl;
  let token = '';
  const kubectl = (words: string, input?: object) => api.run(['kubectl', ...words.split(' ')], input);
  const create = (...items: object[]) => kubectl('create -f -', { apiVersion: 'v1', kind: 'List', items });
  const runAsPod = (words: string, input?: object) => kubectl(`--token=${token} ${words}`, input);
  const patchAsPod = (name: string, spec: object) =>
    runAsPod(`patch volumesnapshotcontent ${name} --type=merge -p ${JSON.stringify({ spec })}`);

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-policy-'));
    api = await startApiServer(folder);
    await create(
      ...['validator', 'other', 'granted'].map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
      defineSnapshotResource('VolumeSnapshot', 'volumesnapshots', 'Namespaced'),
      defineSnapshotResource('VolumeSnapshotContent', 'volumesnapshotcontents', 'Cluster'),
    );
    await kubectl('wait --for=condition=Established crd --all --timeout=5m');
    await create(
      defineContent('of-other-tool', 'validator', 'nightly-1'),
      defineContent('of-other-namespace', 'other', OWN),
    );

    const values = { rbac: { snapshots: true, restore: true }, restore: { args: ['run'] } };
    const files = ['-f', `${CHART}/values-splice.yaml`, '-f', '-'];
    await api.run(['helm', 'upgrade', '--install', 'ledgerhold', CHART, ...files], values);
    token = (await kubectl('create token ledgerhold')).trim();
    podKubectl = createKubectl({ namespace: 'validator' }, await api.logIn(token), new AbortController().signal);

    // The API server loads a policy asynchronously.
    const findRefusal = () =>
      runAsPod('delete volumesnapshotcontent of-other-tool --dry-run=server').then(
        () => undefined,
        (error: unknown) => REFUSED.exec(String(error)) ?? undefined,
      );
    await kubectl('get validatingadmissionpolicy validator.ledgerhold');
    await pollUntilDefined(findRefusal, 'the policy', 500);
  });

  afterAll(async () => {
    await api.stop();
    await rm(folder, { recursive: true });
  });

  test.each(['of-other-tool', 'of-other-namespace'])('the pod can neither delete nor change %s', async (name) => {
    await expect(runAsPod(`delete volumesnapshotcontent ${name}`)).rejects.toThrow(REFUSED);
    await expect(retainContent(podKubectl, name, 'bank', {})).rejects.toThrow(REFUSED);
    await expect(patchAsPod(name, { volumeSnapshotRef: { namespace: 'validator', name: OWN } })).rejects.toThrow(
      REFUSED,
    );
  });

  test('the pod retains and frees its own content, but cannot point it to another snapshot', async () => {
    await create(defineContent('own', 'validator', OWN));

    await retainContent(podKubectl, 'own', 'bank', {});
    expect(await kubectl('get volumesnapshotcontent own -o jsonpath={.spec.deletionPolicy}')).toBe('Retain');
    await expect(patchAsPod('own', { source: { snapshotHandle: 'of-other-tool' } })).rejects.toThrow(/deletionPolicy/);

    await removeSnapshot(podKubectl, 'validator', OWN);
    await expect(kubectl('get volumesnapshotcontent own')).rejects.toThrow(/NotFound/);
  });

  test('a restore creates only retained contents for its own snapshots', async () => {
    const createAsPod = (namespace: string, deletionPolicy: string) =>
      runAsPod('create -f -', defineContent('new', namespace, OWN, deletionPolicy));

    await expect(createAsPod('other', 'Retain')).rejects.toThrow(REFUSED);
    await expect(createAsPod('validator', 'Delete')).rejects.toThrow(/Retain/);
    expect(await createAsPod('validator', 'Retain')).toContain('created');
  });

  test('a further namespace needs only the permission to delete its snapshots', async () => {
    await create(defineContent('of-granted', 'granted', OWN));
    await kubectl('-n granted create role snapshots --verb=delete --resource=volumesnapshots');
    await kubectl('-n granted create rolebinding snapshots --role=snapshots --serviceaccount=validator:ledgerhold');

    expect(await runAsPod('delete volumesnapshotcontent of-granted')).toContain('deleted');
  });

  test('other users are not restricted', async () => {
    await create(defineContent('of-administrator', 'other', 'nightly-2'));

    expect(await kubectl('delete volumesnapshotcontent of-administrator')).toContain('deleted');
  });
});
