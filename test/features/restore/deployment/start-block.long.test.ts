import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { buildNodeControl, type NodeControl } from '#core/restore/deployments.ts';
import { createNotes } from '#core/restore/notes/notes.ts';
import type { Command } from '#core/restore/plan.ts';
import { checkDeploymentDown } from '#features/restore/deployment/control.ts';
import { askShell } from '#features/restore/deployment/deployment.ts';
import { createKubectlApi } from '#features/restore/deployment/kubectl.ts';
import { openKubectlWorkloads } from '#features/restore/deployment/kubernetes.ts';
import { listDeploymentObstacles } from '#features/restore/deployment/open.ts';
import { createRun } from '#features/restore/run/actions.ts';
import type { Context } from '#features/shared/context.ts';
import { createHttpsApi } from '#io/kubernetes/https-api.ts';
import { hasPolicy, isBlocked } from '#io/kubernetes/start-block.ts';
import { createWorkloads } from '#io/kubernetes/workloads.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { loadTestContext } from '#test/support/context.ts';
import { type ApiServer, startApiServer } from '#test/support/deploy/api-server.ts';
import { describeWithPrograms } from '#test/support/deploy/describe.ts';
import {
  CLUSTER_PROGRAMS,
  DEPLOYMENTS,
  defineDeployment,
  NAMESPACE,
  startToyCluster,
  type ToyCluster,
} from '#test/support/deploy/toy-cluster.ts';
import { pollUntilDefined } from '#test/support/processes.ts';

const GROUP = 'ledgerhold-recovery:lab:bank';
const GROUP_OF_SETS = 'ledgerhold-recovery:lab:sets';
const SCOPE = { namespace: NAMESPACE, deployments: DEPLOYMENTS };
const EKS = { cluster: 'ledger', ...SCOPE };
const APPS = `/apis/apps/v1/namespaces/${NAMESPACE}`;

describeWithPrograms(CLUSTER_PROGRAMS, 'the start block, at a real API server', () => {
  let folder = '';
  let api: ApiServer;
  let cluster: ToyCluster;
  let ctx: Context;

  const kubectl = (words: string) => api.run(['kubectl', ...words.split(' ')]);
  const cli = (...args: string[]) => runCli(args, { cwd: folder, env: api.env });
  const openApi = (token = api.tokens.get(GROUP) ?? '') =>
    createHttpsApi({ url: api.url, ca: api.ca, signToken: async () => token }, NAMESPACE);
  const execute = (commands: readonly Command[] = []) =>
    createRun(ctx, { timeoutSeconds: 600, reloadContext: async () => ctx }, {}, createNotes()).execute(commands);
  const control = buildNodeControl({ kubernetes: SCOPE }) as NodeControl;

  async function loadAccountContext(account: string): Promise<Context> {
    const env = await api.logIn((await kubectl(`create token ${account}`)).trim());
    return loadTestContext({ cwd: folder, env });
  }

  async function writeConfig(file: string, deployment: object, name = 'bank'): Promise<void> {
    const components = { participant: { postgres: { url: 'postgres://node@127.0.0.1:1/participant' } } };
    const nodes = [{ name, protocol: 'canton', deployment, components }];
    const rest = {
      network: 'lab',
      vault: { folder: './vault' },
      encryption: 'none',
      signing: { keyFile: './key.pem' },
    };
    await writeFile(join(folder, file), JSON.stringify({ ...rest, nodes }));
  }

  async function install(...args: string[]): Promise<void> {
    await writeFile(join(folder, 'manifest.yaml'), (await cli('start-block', 'manifest', ...args)).stdout);
    await api.run(['kubectl', 'apply', '-f', join(folder, 'manifest.yaml')]);
    const isInForce = async () => (await hasPolicy(openApi(api.adminToken), 'participant')) || undefined;
    await pollUntilDefined(isInForce, 'the policy', 200);
  }

  /** Waits until the API server has refused a pod of the Deployment's newest ReplicaSet. */
  const waitForRefusal = (name: string) =>
    pollUntilDefined(
      async () => {
        const { metadata, status } = await cluster.call<Record<'metadata' | 'status', Record<string, unknown>>>(
          'GET',
          `${APPS}/deployments/${name}`,
        );
        const isCurrent = status['observedGeneration'] === metadata['generation'];
        return (isCurrent && JSON.stringify(status).includes('blocked by a Ledgerhold recovery')) || undefined;
      },
      `a refused pod of ${name}`,
      200,
    );

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-block-'));
    api = await startApiServer(folder, { groups: [GROUP, GROUP_OF_SETS] });
    cluster = await startToyCluster(api);
    await generateSigningKeyFile(join(folder, 'key.pem'));
    await writeConfig('ledgerhold.yaml', { kubernetes: SCOPE });
    await writeConfig('eks.yaml', { eks: EKS });
    ctx = await loadTestContext({ cwd: folder, env: api.env });
  });
  beforeEach(async () => {
    Object.assign(cluster.state, { heals: true, isMachineLost: false });
    await cluster.waitForPods(DEPLOYMENTS);
    cluster.state.starts = [];
  });
  afterAll(async () => {
    await cluster?.stop();
    await api?.stop();
    await rm(folder, { recursive: true });
  });

  describe('before it is installed', () => {
    test('kubectl stops and starts the node, and nothing is annotated', async () => {
      cluster.state.heals = false;
      await execute(control.stop);
      expect([await cluster.listPods(), await cluster.listBlocks()]).toEqual([[], []]);
      await execute(control.start);
      await cluster.waitForPods(DEPLOYMENTS);
    });

    test('an account that may patch the scale, but not read it, can stop the node', async () => {
      const rights = { pods: 'list', deployments: 'get', 'deployments/scale': 'patch' };
      await kubectl('create serviceaccount scaler');
      for (const [resource, verb] of Object.entries(rights)) {
        await kubectl(`create role ${verb} --verb=${verb} --resource=${resource}`);
        await kubectl(`create rolebinding ${verb} --role=${verb} --serviceaccount=${NAMESPACE}:scaler`);
      }
      const own = await loadAccountContext('scaler');

      const failures = (await listDeploymentObstacles(own, 'bank')).filter(({ level }) => level === 'fail');
      expect(failures.filter(({ problem }) => problem !== 'WORKLOAD_MANAGED')).toEqual([]);
      cluster.state.heals = false;
      await openKubectlWorkloads(own, SCOPE).stop(DEPLOYMENTS);
      await cluster.waitForPods([]);
    });

    test('kubectl finds an Argo CD that has left no mark but its field manager', async () => {
      cluster.state.heals = false;
      await kubectl('create deployment ui --image=example.test/ui --replicas=0 --field-manager=argocd-controller');
      const found = await openKubectlWorkloads(ctx, { ...SCOPE, deployments: ['ui'] }).check();
      await kubectl('delete deployment ui');

      expect(found).toMatchObject([{ managers: [{ tool: 'Argo CD' }] }]);
    });

    test('a stop under self-heal names the controller', async () => {
      expect(await listDeploymentObstacles(ctx, 'bank')).toContainEqual(
        expect.objectContaining({ level: 'fail', problem: 'WORKLOAD_MANAGED' }),
      );
      await execute(control.stop.slice(0, 1));
      await pollUntilDefined(async () => cluster.state.starts[1], 'the healing', 200);
      await expect(execute(control.stop.slice(1))).rejects.toThrow(/^Argo CD has scaled deployment\/participant up/);
    });

    test('the function’s group is refused, and so is an unknown token', async () => {
      await expect(createWorkloads(openApi(), SCOPE).check()).rejects.toMatchObject({
        name: 'ClusterRefused',
        remedy: expect.stringContaining('start-block manifest'),
      });
      await expect(openApi('unknown').listPods()).rejects.toThrow('does not accept');
    });
  });

  describe('once it is installed', () => {
    beforeAll(() => install('--config', 'eks.yaml'));

    test('a second `kubectl apply` changes nothing', async () => {
      const lines = (await kubectl(`apply -f ${join(folder, 'manifest.yaml')}`)).trim().split('\n');
      expect(lines).toEqual(Array.from({ length: 6 }, () => expect.stringMatching(/ unchanged$/)));
    });

    test('the checks prove it, and change nothing', async () => {
      const readVersions = () => kubectl(`get deployments,namespaces -o jsonpath={..generation}{..annotations}`);
      const before = await readVersions();

      expect(await listDeploymentObstacles(ctx, 'bank')).toEqual([]);
      expect(await createWorkloads(openApi(), SCOPE).check()).toEqual(
        DEPLOYMENTS.map((name) => expect.objectContaining({ name, hasPolicy: true, blockRefusal: undefined })),
      );
      expect(await readVersions()).toBe(before);
    });

    test.each(['kubectl', 'HTTPS'])('by %s, nothing starts a pod between the stop and the start', async (way) => {
      const workloads = createWorkloads(openApi(), SCOPE);
      await (way === 'kubectl' ? execute(control.stop) : workloads.stop(DEPLOYMENTS));
      await execute(control.stop.slice(1));
      await waitForRefusal('participant');

      await expect(kubectl('scale deployment/participant --replicas=2')).rejects.toThrow('kubectl annotate namespace');
      await kubectl('rollout restart deployment/validator-app');
      await waitForRefusal('validator-app');
      expect(await checkDeploymentDown(ctx, 'bank')).toEqual({ state: 'done' });
      expect(cluster.state.starts).toEqual([]);

      await (way === 'kubectl' ? execute(control.split?.nodes) : workloads.start(['participant']));
      await cluster.waitForPods(['participant']);
      await (way === 'kubectl' ? execute(control.start) : workloads.start(DEPLOYMENTS));
      await cluster.waitForPods(DEPLOYMENTS);
      expect(cluster.state.starts.filter((name) => name === 'participant')).toHaveLength(1);
      expect(await cluster.listBlocks()).toEqual([]);
    });

    test('other Deployments start during a block, also one with a longer name', async () => {
      await execute(control.stop);
      await cluster.call('POST', `${APPS}/deployments`, defineDeployment('participant-ui'));
      await cluster.waitForPods(['participant-ui']);

      cluster.state.heals = false;
      await kubectl('scale deployment/participant-ui --replicas=0');
      await cluster.waitForPods([]);
      await cluster.call('DELETE', `${APPS}/deployments/participant-ui`);
      await execute(control.start);
    });

    test('the number of replicas outlasts a second stop, and a start that is interrupted', async () => {
      cluster.state.heals = false;
      await cluster.setReplicas('validator-app', 2);
      const real = openApi();
      const workloads = createWorkloads(real, SCOPE);
      await workloads.stop(DEPLOYMENTS);
      await workloads.stop(DEPLOYMENTS);
      await cluster.waitForPods([]);

      const scale: typeof real.scale = (names, replicas) =>
        replicas > 1 ? Promise.reject(new Error('killed')) : real.scale(names, replicas);
      await expect(createWorkloads({ ...real, scale }, SCOPE).start(DEPLOYMENTS)).rejects.toThrow('killed');
      await workloads.start(DEPLOYMENTS);
      await workloads.start(DEPLOYMENTS);

      await cluster.waitForPods([...DEPLOYMENTS, 'validator-app']);
      expect(await cluster.listBlocks()).toEqual([]);
    });

    test('the pod of a lost machine keeps the node from counting as down, and is not deleted', async () => {
      cluster.state.isMachineLost = true;
      const later = { ...ctx, clock: { now: () => new Date(Date.now() + 600_000) } };
      const run = createRun(later, { timeoutSeconds: 600, reloadContext: async () => later }, {}, createNotes());

      await expect(run.execute(control.stop)).rejects.toThrow(/\(pod participant-.* has not stopped/);
      expect(await checkDeploymentDown(ctx, 'bank')).toMatchObject({ state: 'not-done' });
      expect(await cluster.listPods()).toHaveLength(2);

      cluster.state.isMachineLost = false;
      await cluster.waitForPods([]);
      await execute(control.start);
    });

    test('the function’s group can read no Secret, run nothing, and change nothing else', async () => {
      const may = (right: string) =>
        kubectl(`auth can-i ${right} --as=role --as-group=${GROUP}`).then(
          () => true,
          () => false,
        );
      const denied = ['get secrets', 'create pods', 'delete pods', 'create pods --subresource=exec'];
      for (const right of [...denied, 'patch deployments/participant'])
        expect([right, await may(right)]).toEqual([right, false]);
      expect(await may('list pods')).toBe(true);

      for (const key of ['team', 'block.ledgerhold/other'])
        expect(await openApi().tryAnnotate({ [key]: '1' })).toContain('only its blocks');
      await expect(kubectl(`label namespace ${NAMESPACE} a=b --as=role --as-group=${GROUP}`)).rejects.toThrow(
        'only its blocks',
      );
    });

    test('`doctor` warns of a block that is left over, and `release` lifts it', async () => {
      const readProblems = async () => (await cli('doctor', '--json')).stdout;
      await execute(control.stop);
      await waitForRefusal('participant');
      expect(await readProblems()).toContain('start-block release');

      expect((await cli('start-block', 'release', '--json')).json()).toMatchObject({ code: 'RELEASED' });
      await cluster.waitForPods(DEPLOYMENTS);
      expect(await readProblems()).not.toContain('start-block release');
      expect((await cli('start-block', 'release', '--json')).json()).toMatchObject({ code: 'NOT_BLOCKED' });
    });

    test('the commands for a person on EKS block, stop and start the node', async () => {
      const manual = buildNodeControl({ eks: { ...EKS, network: 'lab', node: 'bank' } }) as NodeControl;
      const paste = (commands: readonly Command[]) => askShell(ctx, commands.map(({ run }) => run).join(' && '));

      expect(await paste(manual.stop)).toMatchObject({ isOk: true });
      expect([await isBlocked(openApi(), 'participant'), await cluster.listPods()]).toEqual([true, []]);
      expect(await paste(manual.start)).toMatchObject({ isOk: true });
      await cluster.waitForPods(DEPLOYMENTS);
    });

    test('a StatefulSet is blocked, stopped and started too, unless that would delete its claims', async () => {
      const scope = { ...SCOPE, deployments: ['statefulset/ledger', 'validator-app'] };
      await cluster.call('POST', `${APPS}/statefulsets`, { ...defineDeployment('ledger'), kind: 'StatefulSet' });
      await writeConfig('sets.yaml', { eks: { ...EKS, ...scope } }, 'sets');
      await install('--config', 'sets.yaml');
      const https = openApi(api.tokens.get(GROUP_OF_SETS));
      await pollUntilDefined(
        async () => (await hasPolicy(https, 'statefulset/ledger')) || undefined,
        'the policy',
        200,
      );
      await cluster.waitForPods([...DEPLOYMENTS, 'ledger']);
      const setPolicy = (whenScaled: string) =>
        cluster.call('PATCH', `${APPS}/statefulsets/ledger`, {
          spec: { persistentVolumeClaimRetentionPolicy: { whenScaled } },
        });

      const workloads = createWorkloads(https, scope);
      const byKubectl = buildNodeControl({ kubernetes: scope }) as NodeControl;
      for (const [stop, start] of [
        [() => workloads.stop(scope.deployments), () => workloads.start(scope.deployments)],
        [() => execute(byKubectl.stop), () => execute(byKubectl.start)],
      ]) {
        await stop?.();
        await execute(byKubectl.stop.slice(1));
        await expect(kubectl('scale statefulset/ledger --replicas=1')).rejects.toThrow('statefulset_ledger-');
        await cluster.call('PATCH', `${APPS}/statefulsets/ledger`, { spec: { replicas: 1 } });
        const hasRefusal = async () =>
          (await kubectl('get events')).match(/statefulset\/ledger .*blocked by/) ?? undefined;
        await pollUntilDefined(hasRefusal, 'a refused pod', 200);
        expect(await workloads.read()).toMatchObject([{ state: 'down', replicas: 1 }, { state: 'down' }]);

        await start?.();
        await cluster.waitForPods([...DEPLOYMENTS, 'ledger']);
        expect(await workloads.read()).toMatchObject([{ state: 'up', pods: [{ name: 'ledger-0' }] }, { state: 'up' }]);
      }

      await setPolicy('Delete');
      expect(await workloads.check()).toMatchObject([{ deletesClaims: true }, { hasPolicy: true }]);
      await expect(workloads.stop(scope.deployments)).rejects.toThrow('would delete the volumes of statefulset/ledger');
      expect(await cluster.listBlocks()).toEqual([]);
      await setPolicy('Retain');
      await kubectl('scale statefulset/ledger --replicas=0');
    });

    test('a ServiceAccount gets the same access with --service-account, also for two nodes', async () => {
      await writeConfig('other.yaml', { kubernetes: { ...SCOPE, deployments: ['participant-2'] } }, 'other');
      await install('--service-account', `${NAMESPACE}/ledgerhold`, '--config', 'other.yaml');
      await install('--service-account', `${NAMESPACE}/ledgerhold`);
      await kubectl('create serviceaccount ledgerhold');
      const own = await loadAccountContext('ledgerhold');

      expect(await listDeploymentObstacles(own, 'bank')).toEqual([]);
      const readRefusal = () => createKubectlApi(own, SCOPE).tryAnnotate({ team: 'a' });
      expect(await pollUntilDefined(readRefusal, 'the limit', 200)).toContain('only its blocks');
    });
  });
});
