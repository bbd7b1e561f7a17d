import { randomUUID } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { buildNodeControl } from '#core/restore/deployments.ts';
import { askShell } from '#features/restore/deployment/deployment.ts';
import { openKubernetes } from '#features/restore/deployment/kubernetes.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { splitShellWords } from '#io/process/shell-words.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { behavesLikeABackupKind } from '../conformance/behaves-like-a-backup-kind.ts';
import { runCli } from '../support/cli/cli.ts';
import { type ApiServer, defineSnapshotResource, startApiServer } from '../support/deploy/api-server.ts';
import { CHART } from '../support/deploy/chart.ts';
import { describeWithPrograms } from '../support/deploy/describe.ts';
import { defineOtherObjects, defineValidatorApp } from '../support/deploy/splice-namespace.ts';
import { askByCli } from '../support/kinds/cli-site.ts';
import { type Loopback, serve, serveTcp } from '../support/loopback.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';
import { appendEvent, startVolumeDatabases } from '../support/sets/volume-databases.ts';

const SNAPSHOTS = 'snapshot.storage.k8s.io/v1';
const CLAIM = 'pg-data-postgres-0';

function defineTests() {
  let folder = '';
  let api: ApiServer;
  let postgres: ThrowawayPostgres;
  /** The way to PostgreSQL, which is closed while its pod is gone. */
  let service: Loopback;
  let newest = '';
  let isPodRunning = true;
  let env: Record<string, string>;
  const kubectl = (words: string, input?: object) => api.run(['kubectl', ...words.split(' ')], input);
  const create = (...items: object[]) => kubectl('create -f -', { apiVersion: 'v1', kind: 'List', items });
  const setStatus = (object: string, status: object, subresource = ' --subresource=status') =>
    kubectl(`patch ${object} --type=merge -p ${JSON.stringify({ status })}${subresource}`);
  const listSnapshots = async () => (await kubectl('get volumesnapshots -o name')).split('\n').filter(Boolean);
  const install = (values: object) =>
    api.run(
      ['helm', 'upgrade', '--install', 'ledgerhold', CHART, '-f', `${CHART}/values-splice.yaml`, '-f', '-'],
      values,
    );
  const cli = async (...args: string[]) => {
    const onStderr = (text: string) => (isPodRunning ||= text.includes('Start the PostgreSQL'));
    const { exit, json } = await runCli([...args, '--json'], { cwd: folder, env, onStderr });
    return { exit, json: json() };
  };
  const expectRefusal = async (why: string, args = ['backup']) =>
    expect((await cli(...args)).json).toMatchObject({ error: { message: expect.stringContaining(why) } });

  /** Runs a backup, and plays the snapshot controller. Resolves to the snapshot. */
  async function backUp(slot: string): Promise<string> {
    const earlier = await listSnapshots();
    const running = cli('backup', '--slot', slot);
    const findNew = async () => (await listSnapshots()).find((each) => !earlier.includes(each));
    const snapshot = await pollUntilDefined(findNew, 'a snapshot', 1000);
    const status = { creationTime: new Date().toISOString(), readyToUse: true, boundVolumeSnapshotContentName: 'one' };
    await setStatus(snapshot, status, '');
    expect(await running).toMatchObject({ exit: 0, json: { verdict: 'proven' } });
    return snapshot;
  }

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-api-'));
    postgres = await startVolumeDatabases();
    await appendEvent(postgres, 1000);
    service = await serveTcp((socket) => {
      if (!isPodRunning) return void socket.destroy();
      socket.pipe(connect(postgres.port, '127.0.0.1').on('error', () => socket.destroy())).pipe(socket);
    });
    api = await startApiServer(folder);
    const labels = { 'pod-security.kubernetes.io/warn': 'restricted' };
    await create(
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'validator', labels } },
      defineSnapshotResource('VolumeSnapshot', 'volumesnapshots', 'Namespaced'),
      defineSnapshotResource('VolumeSnapshotContent', 'volumesnapshotcontents', 'Cluster'),
      defineSnapshotResource('VolumeSnapshotClass', 'volumesnapshotclasses', 'Cluster'),
      {
        apiVersion: 'v1',
        kind: 'PersistentVolume',
        metadata: { name: 'old' },
        spec: {
          accessModes: ['ReadWriteOnce'],
          capacity: { storage: '1Gi' },
          csi: { driver: 'disk.test', volumeHandle: 'old' },
          persistentVolumeReclaimPolicy: 'Delete',
        },
      },
      {
        apiVersion: 'v1',
        kind: 'PersistentVolumeClaim',
        metadata: { name: CLAIM, annotations: { 'volume.kubernetes.io/storage-provisioner': 'disk.test' } },
        spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } }, volumeName: 'old' },
      },
    );
    await kubectl('wait --for=condition=Established crd --all --timeout=5m');
    await setStatus(`pvc/${CLAIM}`, { capacity: { storage: '1Gi' } });
    await install({});
    const account = await api.logIn((await kubectl('create token ledgerhold')).trim());
    const getUrl = (database: string) => postgres.url(database).replace(`:${postgres.port}/`, `:${service.port}/`);
    env = { ...account, PARTICIPANT: getUrl('participant'), SEQUENCER: getUrl('sequencer') };
    await generateSigningKeyFile(join(folder, 'signing-key.pem'));
    const volume = `volume: { namespace: validator, claim: ${CLAIM} }`;
    await writeFile(
      join(folder, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
retention: { keepLast: 1 }
nodes:
  - name: node-1
    protocol: canton
    components:
      participant: { postgres: { url: { env: PARTICIPANT }, ${volume} } }
      sequencer: { postgres: { url: { env: SEQUENCER }, ${volume} } }
`,
    );
  });
  afterAll(async () => {
    await api.stop();
    await service[Symbol.asyncDispose]();
    await postgres.stop();
    await rm(folder, { recursive: true });
  });

  test('`init --namespace` and the two commands that it prints install the chart beside a validator', async () => {
    Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' });
    // It is both the login provider and an empty bucket.
    await using outside = await serve(({ method }, response) =>
      response.writeHead(method === 'HEAD' ? 404 : 200).end('{"token_endpoint":"https://login.example.test/token"}'),
    );
    const items = [
      defineValidatorApp('validator-app', 'postgres'),
      ...defineOtherObjects('postgres', outside.origin, randomUUID()),
    ];
    await kubectl('create namespace splice');
    await kubectl('-n splice create -f -', { apiVersion: 'v1', kind: 'List', items });
    const cwd = await mkdtemp(join(folder, 'init-'));
    const vault = `s3://backups?region=us-east-1&endpoint=${outside.origin}`;
    const args = ['init', '--namespace', 'splice', '--image', 'example.test/ledgerhold', '--vault', vault];
    const { stdout, stderr } = await runCli(args, { cwd, env: api.env });
    const commands = stdout.match(/(?<=^ {2})(kubectl|helm) .*/gm) ?? [stderr];
    expect(commands).toEqual([expect.stringMatching(/^kubectl/), expect.stringMatching(/^helm/)]);
    for (const command of commands) await api.run(splitShellWords(command), undefined, cwd);
    expect(await kubectl('-n splice get configmap ledgerhold -o yaml')).toContain('postgres:5432/participant_4');
    expect(await kubectl('-n splice get deployment ledgerhold -o yaml')).toContain('postgres-secrets');
    const account = '--as=system:serviceaccount:splice:ledgerhold';
    expect(await kubectl(`-n splice auth can-i patch deployments/validator-app --subresource=scale ${account}`)).toBe(
      'yes\n',
    );
  });

  test('the pod may stop the Deployments of its config, and waits only for their live pods', async () => {
    const ctx = { childEnv: env, signal: new AbortController().signal };
    const kubernetes = { namespace: 'validator', deployments: ['participant'] };
    const deployment = openKubernetes(ctx, kubernetes);
    await kubectl('create deployment participant --image=canton');
    const definePod = (kind: string, name: string) => ({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: `${name}-0`, ownerReferences: [{ apiVersion: 'apps/v1', kind, name, uid: name }] },
      spec: { containers: [{ name: 'main', image: 'canton' }] },
    });
    await create(definePod('ReplicaSet', 'participant-5b8'), definePod('StatefulSet', 'participant-pg'));
    expect(await deployment.listObstacles()).toEqual([]);
    await expect(openKubernetes(ctx, { ...kubernetes, deployments: ['ledgerhold'] }).listObstacles()).rejects.toThrow(
      'Forbidden',
    );
    const commands = buildNodeControl({ kubernetes })?.stop.map(({ run }) => run);
    const stop = () => askShell(ctx, `sleep() { n=1000; }; ${commands?.join(' && ')}`);
    expect(await stop()).toMatchObject({ isOk: false, error: expect.stringContaining('participant-5b8-0') });
    await setStatus('pod/participant-5b8-0', { phase: 'Failed' });
    expect(await stop()).toMatchObject({ isOk: true });
    expect(await deployment.listServices()).toMatchObject([{ state: 'down' }]);
  });

  test('a Kubernetes snapshot is refused without RBAC rights, a snapshot class and a mounted PVC', async () => {
    await expectRefusal('(Forbidden)');
    await install({ rbac: { snapshots: true } });
    const defineClass = (driver: string) => ({
      apiVersion: SNAPSHOTS,
      kind: 'VolumeSnapshotClass',
      metadata: { name: driver, annotations: { 'snapshot.storage.kubernetes.io/is-default-class': 'true' } },
      driver,
    });
    await create(defineClass('other.test'));
    await expectRefusal('no default VolumeSnapshotClass for disk.test');
    const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: CLAIM } }];
    const spec = { containers: [{ name: 'postgres', image: 'postgres' }], volumes };
    await create(defineClass('disk.test'), { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'postgres-0' }, spec });
    await expectRefusal('no running pod mounts it');
    await setStatus('pod/postgres-0', { phase: 'Running' });
    expect(await listSnapshots()).toEqual([]);
  });

  behavesLikeABackupKind('volume snapshots', { canBeRead: false }, async () => {
    await create({
      apiVersion: SNAPSHOTS,
      kind: 'VolumeSnapshotContent',
      metadata: { name: 'one' },
      spec: { driver: 'disk.test', deletionPolicy: 'Retain' },
      status: { snapshotHandle: 'handle' },
    });
    return {
      ...askByCli({ cwd: folder, env }, postgres.url('postgres')),
      takeBackups: async () => {
        await backUp('first');
        newest = await backUp('second');
        return 2;
      },
      faults: {
        'the snapshot is gone': async () => {
          const { metadata, ...rest } = JSON.parse(await kubectl(`get ${newest} -o json`));
          const setHandle = (snapshotHandle: string) => setStatus('volumesnapshotcontent/one', { snapshotHandle }, '');
          await kubectl(`delete ${newest}`);
          await setHandle('another');
          return async () => {
            await setHandle('handle');
            return create({ ...rest, metadata: { ...metadata, resourceVersion: undefined } });
          };
        },
        'the storage has lost its content': async () => {
          await setStatus(newest, { readyToUse: false }, '');
          return () => setStatus(newest, { readyToUse: true }, '');
        },
      },
      cutOff: async () => {
        const { KUBECONFIG } = env;
        Object.assign(env, await api.logIn('revoked'));
        return async () => Object.assign(env, { KUBECONFIG });
      },
    };
  });

  test('a pod prunes volume snapshots, and with `rbac.restore` restores its PVC from one', async () => {
    const snapshot = newest;
    expect(await cli('verify', '--deep')).toMatchObject({ exit: 0 });
    expect(await cli('prune')).toMatchObject({ exit: 0 });
    expect(await listSnapshots()).toEqual([snapshot]);

    expect(await cli('restore', 'plan', '--out', 'plan.json')).toMatchObject({ exit: 0 });
    const args = ['apply', 'plan.json', '--replace-claims', '--fenced'];
    const apply = ['restore', ...args];
    await expectRefusal('may not create persistentvolumeclaims', apply);
    await install({ rbac: { snapshots: true, restore: true }, restore: { args } });
    await expectRefusal('it is used by the pod postgres-0', apply);
    await expectRefusal('node-1', apply.slice(0, -1));
    expect(await cli(...apply, '--dry-run')).toMatchObject({ json: { code: 'PREVIEWED' } });
    await kubectl('delete pod postgres-0');
    await setStatus(snapshot, { readyToUse: false }, '');
    await expectRefusal('is gone or not ready', apply);
    await setStatus(snapshot, { readyToUse: true }, '');
    const getClaim = async () => JSON.parse(await kubectl(`get pvc ${CLAIM} -o json`));
    expect(await getClaim()).toMatchObject({ spec: { volumeName: 'old' } });

    isPodRunning = false;
    expect(await cli(...apply)).toMatchObject({ json: { code: 'RESTORED' } });
    const restored = await getClaim();
    expect(restored.spec.dataSource.name).toBe(snapshot.split('/')[1]);
    expect(await kubectl('get pv old -o jsonpath={.spec.persistentVolumeReclaimPolicy}')).toBe('Retain');
    expect(await cli(...apply)).toMatchObject({ json: { code: 'RESTORED' } });
    expect(await getClaim()).toEqual(restored);
  });
}

describeWithPrograms(['helm', 'kubectl', 'kube-apiserver', 'etcd'], 'the chart’s ServiceAccount', () =>
  describeWithPostgres('at a real API server', defineTests),
);
