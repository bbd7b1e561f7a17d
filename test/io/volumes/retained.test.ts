import { expect, test } from '@jest/globals';
import { listWithRetained } from '#core/sets/volumes.ts';
import { RETAINED_LABEL, removeSnapshot } from '#io/volumes/contents.ts';
import { KubectlFailed } from '#io/volumes/errors.ts';
import type { Kubectl } from '#io/volumes/kubectl.ts';
import { assertClaimCanBeSnapshotted } from '#io/volumes/preflight.ts';
import { prepareClaimReplacement } from '#io/volumes/replace-claim.ts';
import { listRetainedContents } from '#io/volumes/retained.ts';
import { findClaimOperator, type RestoringClaim } from '#io/volumes/snapshot.ts';

const WANTED = {
  kind: 'PersistentVolumeClaim',
  metadata: {
    name: 'pg',
    namespace: 'canton',
    annotations: { 'ledgerhold/snapshot-handle': 'snap-1', 'ledgerhold/driver': 'disk' },
  },
  spec: { dataSource: { name: 'backup-1' }, storageClassName: 'old', resources: { requests: { storage: '2Gi' } } },
} as RestoringClaim;

/** Answers `get KIND` from `objects`. A new VolumeSnapshot is ready at once. */
function openCluster(objects: Record<string, object>) {
  const created: object[] = [];
  const kubectl: Kubectl = {
    isAllowed: async () => true,
    remove: async () => {},
    runJson: async ([verb, kind = '', ...options], answer, input) => {
      if (verb === 'get') return answer.parse(objects[kind]);
      if (options.includes('--dry-run=server')) return answer.parse(input);
      created.push(input as object);
      objects['volumesnapshot'] = { status: { readyToUse: true, boundVolumeSnapshotContentName: 'new' } };
      return answer.parse({ metadata: { name: 'new' } });
    },
  };
  return { kubectl, created };
}

const listContents = (snapshotHandle: string) => ({
  volumesnapshotcontents: {
    items: [{ metadata: { name: 'old' }, spec: { deletionPolicy: 'Retain' }, status: { snapshotHandle } }],
  },
});

test('a snapshot that has outlived its namespace is bound again before its claim is made', async () => {
  const { kubectl, created } = openCluster(listContents('snap-1'));
  const replacement = await prepareClaimReplacement(WANTED, 'plan', kubectl);
  expect(created).toEqual([]);
  await replacement?.replace(AbortSignal.any([]));
  const volumeSnapshotRef = { name: 'backup-1', namespace: 'canton' };
  expect(created).toMatchObject([
    { spec: { deletionPolicy: 'Retain', driver: 'disk', source: { snapshotHandle: 'snap-1' }, volumeSnapshotRef } },
    { kind: 'VolumeSnapshot', metadata: volumeSnapshotRef, spec: { source: { volumeSnapshotContentName: 'new' } } },
    { kind: 'PersistentVolumeClaim' },
  ]);
  await expect(prepareClaimReplacement(WANTED, 'plan', openCluster(listContents('other')).kubectl)).rejects.toThrow(
    'is gone',
  );
});

test.each([
  ['has grown', '10Gi', '10Gi', 'disk', '10Gi', 'new'],
  ['is being expanded', '1T', '2Gi', 'disk', '1T', 'new'],
  ['was given more than it asked for', '1Gi', '2200M', 'disk', '2200M', 'new'],
  ['is smaller, and of another driver', '1181116006400m', '2000Mi', 'other', '2Gi', 'old'],
])(
  'a claim that %s comes back as it is needed now',
  async (_, request, capacity, driver, storage, storageClassName) => {
    const persistentvolumeclaim = {
      metadata: { annotations: { 'volume.kubernetes.io/storage-provisioner': driver } },
      spec: { storageClassName: 'new', resources: { requests: { storage: request } } },
      status: { capacity: { storage: capacity } },
    };
    const objects: Record<string, object> = { persistentvolumeclaim, volumesnapshot: { status: { readyToUse: true } } };
    const { kubectl, created } = openCluster(objects);
    const remove = async (kind: string) => void Reflect.deleteProperty(objects, kind);

    await (await prepareClaimReplacement(WANTED, 'plan', { ...kubectl, remove }))?.replace(AbortSignal.any([]));

    expect(created).toMatchObject([{ spec: { storageClassName, resources: { requests: { storage } } } }]);
  },
);

test('a snapshot that must be bound again needs the right to create it', async () => {
  const { kubectl } = openCluster(listContents('snap-1'));
  const isAllowed = async (right: string) => !right.startsWith('create volumesnapshots.');

  await expect(prepareClaimReplacement(WANTED, 'plan', { ...kubectl, isAllowed })).rejects.toThrow('may not create');
});

test.each([
  ['Retain', 'snap-1', ['canton/backup-1']],
  ['Retain', 'other', []],
  ['Delete', 'snap-1', []],
])('with the policy %s and the handle %s, a backup still has %j', async (policy, handle, ids) => {
  const facts = { 'db.volumeSnapshot': 'canton/backup-1', 'db.deletionPolicy': policy, 'db.snapshotHandle': handle };
  const findRetained = async (_: string, wanted: string) => (wanted === 'snap-1' ? {} : undefined);
  const backup = { facts, components: [{ component: 'db' }] } as never;
  const found = await listWithRetained({ snapshots: [], places: new Set(), findRetained }, [backup]);
  expect(found.map(({ id }) => id)).toEqual(ids);
});

const openWithOwner = (apiVersion: string, deletionPolicy: string) =>
  openCluster({
    persistentvolumeclaim: {
      metadata: { ownerReferences: [{ apiVersion, kind: 'Owner', name: 'pg' }] },
      spec: { accessModes: ['ReadWriteOnce'] },
      status: { capacity: { storage: '1Gi' } },
    },
    volumesnapshot: { status: { readyToUse: true } },
    volumesnapshotclasses: { items: [{ metadata: { name: 'disk' }, driver: 'disk', deletionPolicy }] },
    pods: {
      items: [{ metadata: { name: 'pg-1' }, spec: { volumes: [{ persistentVolumeClaim: { claimName: 'pg' } }] } }],
    },
  }).kubectl;

const listRisks = async (kubectl: Kubectl) =>
  (await assertClaimCanBeSnapshotted({ claim: 'pg', namespace: 'canton', snapshotClass: 'disk' }, kubectl)).map(
    ({ text }) => text,
  );

test('an operator’s claim is backed up with a warning, and never replaced; a StatefulSet’s is', async () => {
  const owned = openWithOwner('postgresql.cnpg.io/v1', 'Retain');
  expect(await listRisks(owned)).toEqual([expect.stringContaining('a restore cannot replace it')]);
  await expect(prepareClaimReplacement(WANTED, 'plan', owned)).rejects.toMatchObject({ name: 'ClaimNotReplaced' });
  const plain = openWithOwner('apps/v1', 'Retain');
  expect(await listRisks(plain)).toEqual([]);
  expect(await prepareClaimReplacement(WANTED, 'plan', plain)).toBeDefined();
});

test('snapshots get a warning only if this account may not retain them', async () => {
  const kubectl = openWithOwner('apps/v1', 'Delete');
  const isAllowed = async (right: string) => !right.startsWith('patch');
  expect(await listRisks(kubectl)).toEqual([]);
  expect(await listRisks({ ...kubectl, isAllowed })).toEqual([expect.stringContaining('deleting its namespace')]);
});

test('contents that the account may not list do not pass for none', async () => {
  const list = (why: string) =>
    listRetainedContents({ runJson: () => Promise.reject(new KubectlFailed('kubectl get', why)) } as never);
  const denial = 'Error from server (Forbidden): volumesnapshotcontents.snapshot.storage.k8s.io is forbidden: User';
  await expect(list(denial)).rejects.toThrow('is forbidden');
});

test('a StatefulSet of another API group is no operator', () => {
  const ownerReferences = [{ apiVersion: 'apps.kruise.io/v1beta1', kind: 'StatefulSet', name: 'pg' }];
  expect(findClaimOperator({ ownerReferences })).toBeUndefined();
});

const OURS = { [RETAINED_LABEL]: 'bank' };

/** Removes `canton/backup-1` from a cluster with this retained content, and resolves to the changes. */
async function listChanges(labels: object, namespace: string, name: string): Promise<string[]> {
  const spec = { deletionPolicy: 'Retain', volumeSnapshotRef: { namespace, name } };
  const items = [{ metadata: { name: 'content', labels }, spec }];
  const changes: string[] = [];
  const kubectl: Kubectl = {
    isAllowed: async () => true,
    remove: async (kind) => void changes.push(`delete ${kind}`),
    runJson: async ([verb, kind], answer) => {
      if (verb !== 'get') changes.push(`${verb} ${kind}`);
      return answer.parse({ items });
    },
  };

  await removeSnapshot(kubectl, 'canton', 'backup-1');
  return changes;
}

test('a content that we have retained is freed with its snapshot', async () => {
  expect(await listChanges(OURS, 'canton', 'backup-1')).toEqual([
    'patch volumesnapshotcontent',
    'delete volumesnapshot',
    'delete volumesnapshotcontent',
  ]);
});

test.each([
  ['that its class or a person has retained', {}, 'canton', 'backup-1'],
  ['of another namespace', OURS, 'other', 'backup-1'],
  ['of another snapshot', OURS, 'canton', 'backup-2'],
])('a content %s stays', async (_, labels, namespace, name) => {
  expect(await listChanges(labels, namespace, name)).toEqual(['delete volumesnapshot']);
});
