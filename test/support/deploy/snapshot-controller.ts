import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiServer } from './api-server.ts';

/** What a volume holds. */
export interface Volume<Data> {
  read(): Promise<Data>;
  write(data: Data): Promise<void>;
}

/** The fields of snapshots, contents and claims that the controller reads. Each kind has only its own. */
interface Item {
  readonly kind: string;
  readonly metadata: Record<'name' | 'uid' | 'creationTimestamp', string> &
    Partial<Record<'namespace' | 'deletionTimestamp', string>>;
  readonly spec: {
    readonly source: { readonly volumeSnapshotContentName?: string; readonly snapshotHandle?: string };
    readonly deletionPolicy?: string;
    readonly volumeSnapshotRef?: { readonly name: string };
    readonly dataSource?: { readonly name: string };
    readonly resources?: { readonly requests: object };
  };
  readonly status?: {
    readonly snapshotHandle?: string;
    readonly boundVolumeSnapshotContentName?: string;
    readonly capacity?: object;
  };
}

const KINDS = 'volumesnapshots,volumesnapshotcontents,persistentvolumeclaims';
const PROTECTION = 'snapshot.storage.kubernetes.io/volumesnapshotcontent-bound-protection';

/**
 * Plays the CSI snapshot controller and its driver, for a class whose policy is `Delete`. `storage` has the data of each
 * snapshot by its handle, until a content with that policy is deleted.
 */
export function startSnapshotController<Data>(api: ApiServer, volume: Volume<Data>) {
  const storage = new Map<string, Data>();
  const patch = ({ kind, metadata }: Item, change: object, ...options: string[]) => {
    const namespace = metadata.namespace === undefined ? [] : ['-n', metadata.namespace];
    const merge = ['--type=merge', '-p', JSON.stringify(change)];
    return api.run(['kubectl', 'patch', kind, metadata.name, ...namespace, ...merge, ...options]);
  };

  async function takeSnapshot({ metadata: { name, namespace, uid } }: Item): Promise<string> {
    storage.set(uid, await volume.read());
    await api.run(['kubectl', 'create', '-f', '-'], {
      apiVersion: 'snapshot.storage.k8s.io/v1',
      kind: 'VolumeSnapshotContent',
      metadata: { name: `content-${uid}`, finalizers: [PROTECTION] },
      spec: { driver: 'disk.test', deletionPolicy: 'Delete', volumeSnapshotRef: { name, namespace, uid } },
      status: { snapshotHandle: uid, readyToUse: true },
    });
    return `content-${uid}`;
  }

  let items: Item[] = [];
  const find = (kind: string, name: string | undefined) =>
    items.find((each) => each.kind === kind && each.metadata.name === name);

  async function syncSnapshot(item: Item): Promise<void> {
    if (item.status !== undefined) return;

    const given = find('VolumeSnapshotContent', item.spec.source.volumeSnapshotContentName);
    const snapshotHandle = given?.spec.source.snapshotHandle ?? '';
    const readyToUse = given === undefined || storage.has(snapshotHandle);
    if (given !== undefined) await patch(given, { status: { snapshotHandle, readyToUse } });

    const boundVolumeSnapshotContentName = given?.metadata.name ?? (await takeSnapshot(item));
    const creationTime = item.metadata.creationTimestamp;
    await patch(item, { status: { creationTime, readyToUse, boundVolumeSnapshotContentName } });
  }

  async function syncContent(item: Item): Promise<void> {
    const { kind, metadata, spec, status } = item;
    const isFreed = spec.deletionPolicy === 'Delete';

    if (metadata.deletionTimestamp !== undefined) {
      if (isFreed) storage.delete(status?.snapshotHandle ?? '');
      await patch(item, { metadata: { finalizers: null } });
    } else if (isFreed && find('VolumeSnapshot', spec.volumeSnapshotRef?.name) === undefined) {
      await api.run(['kubectl', 'delete', kind, metadata.name, '--wait=false', '--ignore-not-found']);
    }
  }

  async function syncClaim(item: Item): Promise<void> {
    const { spec, status } = item;
    if (spec.dataSource === undefined || status?.capacity !== undefined) return;

    const bound = find('VolumeSnapshot', spec.dataSource.name)?.status?.boundVolumeSnapshotContentName;
    const handle = find('VolumeSnapshotContent', bound)?.status?.snapshotHandle ?? '';
    await volume.write(storage.get(handle) as Data);
    await patch(item, { status: { capacity: spec.resources?.requests } }, '--subresource=status');
  }

  async function reconcile(): Promise<void> {
    ({ items } = JSON.parse(await api.run(['kubectl', 'get', KINDS, '-A', '-o', 'json'])));

    for (const item of items) {
      if (item.kind === 'VolumeSnapshot') await syncSnapshot(item);
      else if (item.kind === 'VolumeSnapshotContent') await syncContent(item);
      else await syncClaim(item);
    }
  }

  const stopped = new AbortController();
  const running = (async () => {
    while (!stopped.signal.aborted) {
      await reconcile();
      await sleep(1000);
    }
  })();
  return {
    storage,
    stop: (): Promise<void> => {
      stopped.abort();
      return running;
    },
  };
}
