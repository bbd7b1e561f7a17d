import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll } from '@jest/globals';
import { createTempFolder } from '../../chain/geth.ts';
import { type ApiServer, defineSnapshotResource, startApiServer } from '../../deploy/api-server.ts';
import { startSnapshotController } from '../../deploy/snapshot-controller.ts';
import { createDatabaseHost, type DatabaseHost, type HostedServer } from '../../postgres/database-host.ts';
import { pollUntilDefined } from '../../processes.ts';
import { ParticipantSite, SMALL_SERVER } from './participant.ts';
import type { Change, Changes } from './sweep.ts';

const OPERATORS = 'operators';

interface Claim {
  readonly spec: { storageClassName: string; dataSource?: object; resources: { requests: { storage: string } } };
}

const define = (apiVersion: string, kind: string, name: string, fields: object = {}) => ({
  apiVersion,
  kind,
  metadata: { name },
  ...fields,
});

const defineRole = (verbs: readonly string[]) =>
  define('rbac.authorization.k8s.io/v1', 'ClusterRole', OPERATORS, {
    rules: [
      { apiGroups: ['', 'storage.k8s.io'], resources: ['*'], verbs },
      { apiGroups: ['snapshot.storage.k8s.io'], resources: ['*'], verbs: ['*'] },
    ],
  });

const defineStorageClass = (name: string) =>
  define('storage.k8s.io/v1', 'StorageClass', name, { provisioner: 'disk.test', allowVolumeExpansion: true });

const toList = (items: readonly object[]) => ({ apiVersion: 'v1', kind: 'List', items });

/** A participant whose data folder stands for a claim, in a namespace of its own. The test plays the kubelet. */
class VolumeSite extends ParticipantSite {
  readonly namespace = `n${randomUUID().slice(0, 8)}`;
  /** The claim that the server mounts. */
  claim = 'pg-data';
  configuredClaim = this.claim;
  /** The server needs a claim of this size. */
  gibibytes = 1;
  #api!: ApiServer;
  #host!: DatabaseHost;
  #server!: HostedServer;
  #restoredFolder: string | undefined;

  static async create(api: ApiServer, env: NodeJS.ProcessEnv): Promise<VolumeSite> {
    const site = new VolumeSite();
    site.#api = api;
    Object.assign(site.env, env);
    site.#host = site.resources.use(await createDatabaseHost());
    site.#server = await site.#host.addServer('main');
    for (const sql of SMALL_SERVER) await site.#server.sql('postgres', sql);
    await site.#server.sql('postgres', 'ALTER SYSTEM RESET fsync');
    await site.#server.sql('postgres', 'SELECT pg_reload_conf()');
    site.url = new URL(site.#server.url('participant'));
    await site.install();
    await site.query('COMMENT ON DATABASE participant IS NULL');

    await site.apply(define('v1', 'Namespace', site.namespace), defineStorageClass('disk'), defineRole(['*']));
    await site.createClaim('disk');
    await site.startPod();
    return site;
  }

  protected describeStorage(): object {
    return { volume: { namespace: this.namespace, claim: this.configuredClaim } };
  }

  /** As the cluster's administrator. */
  kubectl(words: string, input?: object): Promise<string> {
    return this.#api.run(['kubectl', '-n', this.namespace, ...words.split(' ')], input);
  }

  apply(...items: readonly object[]): Promise<string> {
    return this.kubectl('apply -f -', toList(items));
  }

  patch(object: string, change: object): Promise<string> {
    const subresource = 'status' in change ? ' --subresource=status' : '';
    return this.kubectl(`patch ${object} --type=merge -p ${JSON.stringify(change)}${subresource}`);
  }

  async createClaim(storageClassName: string): Promise<void> {
    const size = { storage: `${this.gibibytes}Gi` };
    const spec = { accessModes: ['ReadWriteOnce'], storageClassName, resources: { requests: size } };
    const metadata = { name: this.claim, annotations: { 'volume.kubernetes.io/storage-provisioner': 'disk.test' } };
    await this.apply(define('v1', 'PersistentVolumeClaim', this.claim, { metadata, spec }));
    await this.patch(`pvc/${this.claim}`, { status: { phase: 'Bound', capacity: size } });
  }

  async startPod(name = 'postgres-0'): Promise<void> {
    const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: this.claim } }];
    await this.apply(define('v1', 'Pod', name, { spec: { containers: [{ name, image: 'postgres' }], volumes } }));
    await this.patch(`pod/${name}`, { status: { phase: 'Running' } });
  }

  deletePods(): Promise<string> {
    return this.kubectl('delete pods --all');
  }

  async stopServer(): Promise<void> {
    await this.#server.crash();
    await this.deletePods();
  }

  /** The server continues with the same data on a new claim. */
  async moveToClaim(name: string, storageClass = 'disk'): Promise<void> {
    await this.deletePods();
    if (name === this.claim) await this.kubectl(`delete pvc ${name}`);
    this.claim = name;
    await this.createClaim(storageClass);
    await this.startPod();
  }

  async freeQuotaAfterDeletion(): Promise<void> {
    const isGone = async () => (await this.kubectl(`get pvc ${this.claim} --ignore-not-found`)) === '' || undefined;
    await pollUntilDefined(isGone, 'the deletion of the claim', 500);
    await sleep(2000);
    await this.patch('ResourceQuota/limit', {
      status: { used: { persistentvolumeclaims: '0', 'requests.storage': '0' } },
    });
  }

  /** Resolves to the folder of the copy. */
  async takeSnapshot(): Promise<string> {
    const folder = `snapshots/${randomUUID()}`;
    await this.#host.shell(`cp -a ${this.#server.data} ${folder}`);
    return folder;
  }

  provision(folder: string): void {
    this.#restoredFolder = folder;
  }

  override async doByHand(step: string): Promise<void> {
    if (step.startsWith('release-')) await this.stopServer();
    if (!step.startsWith('postgres-')) return;

    const { data } = this.#server;
    if ((await this.#readClaim()).spec.dataSource !== undefined) {
      const folder = await pollUntilDefined(async () => this.#restoredFolder, 'the new volume');
      await this.#host.shell(`rm -r ${data}; cp -a ${folder} ${data}`);
    }
    await this.startPod();
    await this.#server.start();
  }

  override async explainNotRecovered(): Promise<string | undefined> {
    const { storageClassName, resources } = (await this.#readClaim()).spec;
    const { storage } = resources.requests;
    if (Number.parseInt(storage, 10) < this.gibibytes) return `the claim has ${storage} instead of ${this.gibibytes}Gi`;
    if ((await this.kubectl(`get storageclass ${storageClassName} --ignore-not-found`)) === '')
      return `no volume is provisioned for the deleted class ${storageClassName}`;
    return super.explainNotRecovered();
  }

  async #readClaim(): Promise<Claim> {
    return JSON.parse(await this.kubectl(`get pvc ${this.claim} -o json`));
  }
}

async function startCluster(resources: AsyncDisposableStack): Promise<ApiServer> {
  const folder = resources.use(await createTempFolder());
  const api = resources.adopt(await startApiServer(folder.path, { groups: [OPERATORS] }), ({ stop }) => stop());
  const create = (...items: object[]) => api.run(['kubectl', 'create', '-f', '-'], toList(items));

  await create(
    defineSnapshotResource('VolumeSnapshot', 'volumesnapshots', 'Namespaced'),
    defineSnapshotResource('VolumeSnapshotContent', 'volumesnapshotcontents', 'Cluster'),
    defineSnapshotResource('VolumeSnapshotClass', 'volumesnapshotclasses', 'Cluster'),
    define('rbac.authorization.k8s.io/v1', 'ClusterRoleBinding', OPERATORS, {
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: OPERATORS },
      subjects: [{ kind: 'Group', name: OPERATORS }],
    }),
  );
  await api.run(['kubectl', 'wait', '--for=condition=Established', 'crd', '--all', '--timeout=5m']);
  await create({
    apiVersion: 'snapshot.storage.k8s.io/v1',
    kind: 'VolumeSnapshotClass',
    metadata: { name: 'disk', annotations: { 'snapshot.storage.kubernetes.io/is-default-class': 'true' } },
    driver: 'disk.test',
    deletionPolicy: 'Delete',
  });
  return api;
}

/** Returns a function that creates sites, one at a time. They share one API server. */
export function shareCluster(): () => Promise<VolumeSite> {
  const resources = new AsyncDisposableStack();
  afterAll(() => resources.disposeAsync());
  let api: ApiServer | undefined;
  let site: VolumeSite;

  return async () => {
    if (api === undefined) {
      api = await startCluster(resources);
      const volume = { read: () => site.takeSnapshot(), write: async (folder: string) => site.provision(folder) };
      resources.adopt(startSnapshotController(api, volume), ({ stop }) => stop());
    }
    site = await VolumeSite.create(api, await api.logIn(api.tokens.get(OPERATORS) ?? ''));
    return site;
  };
}

/** The API server refuses a new claim until the object is deleted. */
const restrictClaims = (kind: string, spec: object, status?: object): Change<VolumeSite> => ({
  async make(site) {
    await site.apply(define('v1', kind, 'limit', { spec }));
    if (status !== undefined) await site.patch(`${kind}/limit`, { status });
  },
  remedy: { cause: /quota|minimum storage/i, follow: (site) => site.kubectl(`delete ${kind} limit`) },
});

const ONE_CLAIM = { persistentvolumeclaims: '1', 'requests.storage': '1Gi' };
const NO_CLAIMS = { 'disk.storageclass.storage.k8s.io/persistentvolumeclaims': '0' };

export const VOLUME_CHANGES: Changes<VolumeSite> = {
  'nothing has changed': { make: () => {} },
  'the database has a comment': {
    before: (site) => site.query("COMMENT ON DATABASE participant IS 'production'"),
    make: () => {},
  },
  'the claim was deleted': {
    async make(site) {
      await site.stopServer();
      await site.kubectl(`delete pvc ${site.claim}`);
    },
  },
  'the claim was enlarged': {
    async make(site) {
      site.gibibytes = 5;
      await site.createClaim('disk');
    },
  },
  'the storage class was replaced': {
    async make(site) {
      await site.apply(defineStorageClass('faster'));
      await site.moveToClaim(site.claim, 'faster');
      await site.kubectl('delete storageclass disk');
    },
    remedy: { cause: /storage ?class/i, follow: (site) => site.apply(defineStorageClass('disk')) },
  },
  'the server has moved to a new claim': {
    async make(site) {
      await site.moveToClaim('new-data');
      site.configuredClaim = site.claim;
    },
    remedy: {
      cause: /pg-data/,
      async follow(site) {
        await site.deletePods();
        site.claim = 'pg-data';
        site.configuredClaim = site.claim;
        await site.startPod();
      },
    },
  },
  'the server has moved to a new claim, but not in the config': {
    make: (site) => site.moveToClaim('new-data'),
    remedy: {
      cause: /pg-data/,
      async follow(site) {
        await site.deletePods();
        site.claim = 'pg-data';
        await site.startPod();
      },
    },
  },
  'the VolumeSnapshot was deleted, and its content retained': {
    make: (site) => site.kubectl('delete volumesnapshots --all'),
  },
  'a quota has closed the storage class': restrictClaims(
    'ResourceQuota',
    { hard: NO_CLAIMS },
    { hard: NO_CLAIMS, used: NO_CLAIMS },
  ),
  'the claim fills its quota': {
    async make(site) {
      await site.apply(define('v1', 'ResourceQuota', 'limit', { spec: { hard: ONE_CLAIM } }));
      await site.patch('ResourceQuota/limit', { status: { hard: ONE_CLAIM, used: ONE_CLAIM } });
      // The test plays the quota's controller, which is late.
      void site.freeQuotaAfterDeletion();
    },
  },
  'the namespace was given a minimum size for claims': restrictClaims('LimitRange', {
    limits: [{ type: 'PersistentVolumeClaim', min: { storage: '2Gi' } }],
  }),
  'the account may no longer replace claims': {
    make: (site) => site.apply(defineRole(['get', 'list'])),
    remedy: { cause: /may not/, follow: (site) => site.apply(defineRole(['*'])) },
  },
};
