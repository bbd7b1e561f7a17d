import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../support/cli/cli.ts';
import { type ApiServer, defineSnapshotResource, startApiServer } from '../support/deploy/api-server.ts';
import { CHART } from '../support/deploy/chart.ts';
import { describeWithPrograms } from '../support/deploy/describe.ts';
import { startSnapshotController } from '../support/deploy/snapshot-controller.ts';
import { type Loopback, serveTcp } from '../support/loopback.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';
import { appendEvent, queryValue, startVolumeDatabases } from '../support/sets/volume-databases.ts';

const CLAIM = 'pg-data';
const CONFIG = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
retention: { keepLast: 1 }
nodes:
  - name: bank
    protocol: canton
    components:
      participant: { postgres: { url: { env: PARTICIPANT }, volume: { namespace: validator, claim: ${CLAIM} } } }
`;

function defineTests() {
  let folder = '';
  let api: ApiServer;
  let namespaceController: ChildProcess;
  let snapshots: ReturnType<typeof startSnapshotController<string | undefined>>;
  let postgres: ThrowawayPostgres;
  /** The way to PostgreSQL, which is closed while it has no volume. */
  let service: Loopback;
  let hasVolume = true;
  let env: Record<string, string>;
  let time = 1000;

  const kubectl = (words: string, input?: object) => api.run(['kubectl', ...words.split(' ')], input);
  const create = (...items: object[]) => kubectl('create -f -', { apiVersion: 'v1', kind: 'List', items });
  const setStatus = (object: string, status: object) =>
    kubectl(`patch ${object} --type=merge -p ${JSON.stringify({ status })} --subresource=status`);
  const listPolicies = async () =>
    (await kubectl('get volumesnapshotcontents -o jsonpath={.items[*].spec.deletionPolicy}')).match(/\w+/g) ?? [];
  const cli = (...args: string[]) => runCli([...args, '--json'], { cwd: folder, env });
  const listAlarms = async () =>
    Assessment.parse((await cli('status')).json()['assessment']).findings.flatMap(({ alarm }) => alarm ?? []);
  const readLedgerEnd = () =>
    queryValue(postgres.url('participant'), 'SELECT ledger_end AS value FROM lapi_parameters');
  const writeLedgerEnd = (value = 'NULL') =>
    queryValue(postgres.url('participant'), `UPDATE lapi_parameters SET ledger_end = ${value}`);

  async function backUp(slot: string) {
    time += 1000;
    await appendEvent(postgres, time);
    const result = await cli('backup', '--slot', slot);
    expect(result).toMatchObject({ exit: 0 });
    return result;
  }

  async function startPod(): Promise<void> {
    const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: CLAIM } }];
    const spec = { containers: [{ name: 'postgres', image: 'postgres' }], volumes };
    await create({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'postgres-0' }, spec });
    await setStatus('pod/postgres-0', { phase: 'Running' });
  }

  /** Installs the chart, and continues as its ServiceAccount. */
  async function install(): Promise<void> {
    const values = ['-f', `${CHART}/values-splice.yaml`, '-f', '-'];
    await api.run(['helm', 'upgrade', '--install', 'ledgerhold', CHART, ...values], { rbac: { snapshots: true } });
    Object.assign(env, await api.logIn((await kubectl('create token ledgerhold')).trim()));
  }

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-namespace-'));
    postgres = await startVolumeDatabases();
    service = await serveTcp((socket) => {
      if (!hasVolume) return void socket.destroy();
      socket.pipe(connect(postgres.port, '127.0.0.1').on('error', () => socket.destroy())).pipe(socket);
    });
    env = { PARTICIPANT: postgres.url('participant').replace(`:${postgres.port}/`, `:${service.port}/`) };
    await generateSigningKeyFile(join(folder, 'signing-key.pem'));
    await writeFile(join(folder, 'ledgerhold.yaml'), CONFIG);

    api = await startApiServer(folder);
    await create(
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'validator' } },
      defineSnapshotResource('VolumeSnapshot', 'volumesnapshots', 'Namespaced'),
      defineSnapshotResource('VolumeSnapshotContent', 'volumesnapshotcontents', 'Cluster'),
      defineSnapshotResource('VolumeSnapshotClass', 'volumesnapshotclasses', 'Cluster'),
    );
    await kubectl('wait --for=condition=Established crd --all --timeout=5m');
    await create(
      {
        apiVersion: 'snapshot.storage.k8s.io/v1',
        kind: 'VolumeSnapshotClass',
        metadata: { name: 'disk', annotations: { 'snapshot.storage.kubernetes.io/is-default-class': 'true' } },
        driver: 'disk.test',
        deletionPolicy: 'Delete',
      },
      {
        apiVersion: 'v1',
        kind: 'PersistentVolumeClaim',
        metadata: { name: CLAIM },
        spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
      },
    );
    await setStatus(`pvc/${CLAIM}`, { capacity: { storage: '1Gi' } });
    await startPod();
    await install();

    const options = ['--controllers=namespace-controller', '--leader-elect=false', '--secure-port=0'];
    namespaceController = spawn('kube-controller-manager', [`--kubeconfig=${api.env.KUBECONFIG}`, ...options], {
      env: api.env,
      stdio: 'ignore',
    });
    snapshots = startSnapshotController(api, {
      read: readLedgerEnd,
      write: async (ledgerEnd) => {
        await writeLedgerEnd(ledgerEnd);
        hasVolume = true;
      },
    });
  });

  afterAll(async () => {
    namespaceController.kill('SIGKILL');
    try {
      await snapshots.stop();
    } finally {
      await api.stop();
      await service[Symbol.asyncDispose]();
      await postgres.stop();
      await rm(folder, { recursive: true });
    }
  });

  test('a role that may only read contents still backs up, and is told the permission', async () => {
    const readOnly = [{ op: 'replace', path: '/rules/0/verbs', value: ['get', 'list'] }];
    await kubectl(`patch clusterrole validator:ledgerhold --type=json -p ${JSON.stringify(readOnly)}`);

    const { stdout } = await backUp('first');

    expect(stdout).toContain('`patch` and `delete` for `volumesnapshotcontents`');
    expect([await listPolicies(), await listAlarms()]).toEqual([['Delete'], ['SNAPSHOTS_NOT_RETAINED']]);
  });

  test('with the chart’s role, a backup retains its own snapshot and the earlier ones', async () => {
    await kubectl('delete clusterrole validator:ledgerhold');
    await install();

    await backUp('second');

    expect([await listPolicies(), await listAlarms()]).toEqual([['Retain', 'Retain'], []]);
  });

  test('the node is recovered after its namespace was deleted', async () => {
    const ledgerEnd = await readLedgerEnd();
    await kubectl('delete namespace validator --timeout=5m');
    hasVolume = false;
    await writeLedgerEnd();
    Object.assign(env, api.env);
    expect(await kubectl('get volumesnapshots,pvc -A -o name')).toBe('');

    expect(await cli('verify', '--all')).toMatchObject({ exit: 0 });
    expect(await cli('restore', 'plan', '--out', 'plan.json')).toMatchObject({ exit: 0 });
    const applied = await cli('restore', 'apply', 'plan.json', '--replace-claims', '--fenced');

    expect(applied.json()).toMatchObject({ code: 'RESTORED' });
    expect(await readLedgerEnd()).toBe(ledgerEnd);
  });

  test('retention frees the snapshots that have outlasted the namespace, unless their class retains them', async () => {
    await startPod();
    await install();
    await backUp('third');
    const [, , third] = snapshots.storage.keys();
    await kubectl(`label volumesnapshotcontent content-${third} ledgerhold/retained-for-`);
    await backUp('fourth');
    const [, , , fourth] = snapshots.storage.keys();

    expect(await cli('verify', '--all')).toMatchObject({ exit: 0 });
    expect(await cli('prune')).toMatchObject({ exit: 0 });
    // Retention keeps the newest backup that was restored.
    await writeFile(join(folder, 'ledgerhold.yaml'), `${CONFIG}    enabled: false\n`);
    expect(await cli('prune', '--forget', 'bank/2')).toMatchObject({ exit: 0 });

    await pollUntilDefined(
      async () => (await listPolicies()).every((each) => each === 'Retain') || undefined,
      'the deletions',
      1000,
    );
    expect([...snapshots.storage.keys()]).toEqual([third, fourth]);
    expect(await listPolicies()).toHaveLength(2);
  });
}

describeWithPrograms(
  ['helm', 'kubectl', 'kube-apiserver', 'kube-controller-manager', 'etcd'],
  'a deleted namespace',
  () => describeWithPostgres('at a real API server', defineTests),
);
