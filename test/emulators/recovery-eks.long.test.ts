import { randomUUID } from 'node:crypto';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CreateClusterCommand, EKSClient } from '@aws-sdk/client-eks';
import { DescribeDBInstancesCommand, RDSClient } from '@aws-sdk/client-rds';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { describeEksCluster } from '#aws/deployment/eks-cluster.ts';
import { createDeploymentExecutionsClient } from '#aws/deployment/executions.ts';
import { getRecoveryMachineName } from '#core/aws/deployed-names.ts';
import { WorkflowReport } from '#core/restore/workflow.ts';
import { createHttpsApi } from '#io/kubernetes/https-api.ts';
import { assertNothingDenied } from '#scripts/demo-aws/check-permissions.ts';
import { findPostgres } from '#scripts/emulator/rds.ts';
import { type ApiServer, startApiServer } from '../support/deploy/api-server.ts';
import { describeWithPrograms } from '../support/deploy/describe.ts';
import {
  CLUSTER_PROGRAMS,
  DEPLOYMENTS,
  NAMESPACE,
  startToyCluster,
  type ToyCluster,
} from '../support/deploy/toy-cluster.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ExampleApp } from '../support/emulators/example-app.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from '../support/emulators/ministack.ts';
import { createToyCanton } from '../support/emulators/toy-canton.ts';
import { describeOnLinux } from '../support/platform.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';

const SHIM = join(import.meta.dirname, '../support/emulators/eks-shim.py');
const EKS = `{ cluster: 'ledger', namespace: '${NAMESPACE}', deployments: ['participant'], apps: ['validator-app'] }`;
/** The toy has no packages, and rejects no duplicate commands. */
const ANSWERS = { node: 'canton-1', done: ['additions-canton-1'], skip: ['catch-up-canton-1'] };

/** Starts an API server that has the emulator check each token, and registers it as an EKS cluster. */
async function startEksApiServer({ home, endpoint, connection }: Ministack): Promise<ApiServer> {
  const secret = randomUUID();
  const server = `${endpoint}/_ministack/eks-auth/${ACCOUNT}/${REGION}/ledger/${secret}`;
  const webhook = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'eks', cluster: { server, 'certificate-authority': join(home, 'tls.crt') } }],
    contexts: [{ name: 'eks', context: { cluster: 'eks' } }],
    'current-context': 'eks',
  };
  const file = join(home, 'webhook.json');
  await writeFile(file, JSON.stringify(webhook));
  const api = await startApiServer(home, { options: { 'authentication-token-webhook-config-file': file } });

  const tags = { endpoint: api.url, authority: Buffer.from(api.ca).toString('base64'), secret };
  const request = { name: 'ledger', roleArn: 'unused', resourcesVpcConfig: {}, tags };
  await new EKSClient(connection).send(new CreateClusterCommand(request));
  return api;
}

/** Kills the processes in which this emulator runs the workflow's Lambda and the node's function. */
async function killFunctions({ home }: Ministack): Promise<number> {
  let killed = 0;
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    const variables = (await readFile(`/proc/${pid}/environ`, 'utf8').catch(() => '')).split('\0');
    const isOurs = variables.some((each) => each.startsWith(`EMULATOR_ROUTES=${home}/`));
    const isChosen = variables.some((each) => each === 'STACK_NAME=Ledger' || each.startsWith('EKS_SCOPE='));
    if (isOurs && isChosen && process.kill(Number(pid), 'SIGKILL')) killed += 1;
  }
  return killed;
}

function defineTests(python: string): void {
  let ministack: Ministack;
  let api: ApiServer;
  let cluster: ToyCluster;
  let example: ExampleApp;
  /** For each start of a pod: its Deployment, and the resource ids of the instances that have the stack's names. */
  let starts: string[] = [];
  let names: string[] = [];

  const openWorkflow = () =>
    createDeploymentExecutionsClient(
      { account: ACCOUNT, region: REGION },
      getRecoveryMachineName('acme'),
      example.onCall.connection,
    );
  const start = (input: object = {}) => openWorkflow().start(randomUUID(), input);

  async function waitForEnd(arn: string): Promise<WorkflowReport> {
    const workflow = openWorkflow();
    const findEnded = () => workflow.describe(arn).then((each) => (each?.status === 'running' ? undefined : each));
    const { output, error } = await pollUntilDefined(findEnded, `the end of ${arn}`, 1000);
    return WorkflowReport.parse(error ? JSON.parse(error.cause) : output);
  }

  async function dryRun(input: object): Promise<object | undefined> {
    const { status, message, next } = await waitForEnd(await start(input));
    expect({ status, message }).toEqual({ status: 'CHECKED', message });
    return next;
  }

  async function expectEnd(arn: string, expected: string): Promise<void> {
    const { status, message, instructions, warnings } = await waitForEnd(arn);
    expect({ status, message, instructions, warnings }).toEqual({ status: expected, message, instructions, warnings });
  }

  async function describeInstances() {
    const { DBInstances = [] } = await new RDSClient(ministack.connection).send(new DescribeDBInstancesCommand());
    return DBInstances;
  }
  const readLiveIds = async (): Promise<string> => {
    const all = await describeInstances();
    return names.map((name) => all.find((each) => each.DBInstanceIdentifier === name)?.DbiResourceId).join();
  };

  /** Each pod has started once, the participant first, and only on the databases that have the names now. */
  async function expectOneOrderedStart(): Promise<void> {
    const ids = await readLiveIds();
    expect(starts).toEqual(DEPLOYMENTS.map((name) => `${name} ${ids}`));
    expect(await cluster.listBlocks()).toEqual([]);
    assertNothingDenied(ministack);
    starts = [];
  }

  beforeAll(async () => {
    ministack = await startMinistack(python, { enforced: true, postgres: await findPostgres(), shim: SHIM });
    api = await startEksApiServer(ministack);

    example = await ExampleApp.prepare(ministack);
    // The function for EKS runs in the subnets of a probe that was asked for.
    example.requestProtection();
    example.edit("network: 'acme',", '$& recoveryWorkflow: true,');
    example.edit("name: 'canton-1',", `$& deployment: { eks: ${EKS} },`);
    example.edit(
      "vpc.addInterfaceEndpoint('Rds'",
      "vpc.addInterfaceEndpoint('Eks', { service: InterfaceVpcEndpointAwsService.EKS });\n$&",
    );
    await example.deploy();
    names = (await describeInstances()).map((each) => String(each.DBInstanceIdentifier));

    const node = await createToyCanton((component, database) => example.connect(component, database));
    example.node = node;
    cluster = await startToyCluster(api, {
      start: async (name) => (name === 'participant' ? node.start() : undefined),
      stop: async (name) => (name === 'participant' ? node.stop() : undefined),
    });
    await cluster.waitForPods(DEPLOYMENTS);
    cluster.state.heals = true;
    cluster.state.onStart = async (name) => void starts.push(`${name} ${await readLiveIds()}`);
  }, 1_800_000);
  afterAll(async () => {
    await cluster?.stop().catch(() => {});
    await example?.node?.stop().catch(() => {});
    await api?.stop();
    await ministack?.stop();
  });

  test('the cluster accepts only a role with an access entry, which can work once the manifest is applied', async () => {
    const stranger = await describeEksCluster('ledger', new EKSClient(ministack.connection));
    await expect(createHttpsApi(stranger, NAMESPACE).listPods()).rejects.toThrow('does not accept');
    expect(await example.runOnCall('start-block', 'release')).toMatchObject({
      error: { message: expect.stringContaining('is forbidden') },
    });

    const { manifest } = await example.runOnCall('start-block', 'manifest');
    await writeFile(join(ministack.home, 'manifest.yaml'), manifest);
    await api.run(['kubectl', 'apply', '-f', join(ministack.home, 'manifest.yaml')]);
    expect(await example.runOnCall('backup')).toMatchObject({ ok: true });
    expect(JSON.stringify(await example.runOnCall('doctor'))).toContain('can read, scale and block');
  });

  test('one execution recovers a node whose pod crashes, under self-heal, although its functions are killed', async () => {
    await cluster.crash('participant');
    await example.node.destroyParticipant();
    const lost = await readLiveIds();
    const next = await dryRun({ ...ANSWERS, set: 'latest' });

    const execution = await start(next);
    await pollUntilDefined(async () => (await cluster.listBlocks())[0], 'the block', 20);
    expect(await killFunctions(ministack)).toBeGreaterThanOrEqual(2);

    await expectEnd(execution, 'RECOVERED');
    expect(await readLiveIds()).not.toBe(lost);
    await expectOneOrderedStart();
  }, 1_800_000);

  test('one execution recovers a node that runs, and one undoes that', async () => {
    const before = await readLiveIds();
    await expectEnd(await start(await dryRun({ ...ANSWERS, set: 'latest' })), 'RECOVERED');
    expect(await readLiveIds()).not.toBe(before);
    await expectOneOrderedStart();

    await expectEnd(await start(await dryRun({ ...ANSWERS, undo: true })), 'UNDONE');
    expect(await readLiveIds()).toBe(before);
    await expectOneOrderedStart();
  }, 1_800_000);
}

describeWithEmulator('ministack', 'a node on EKS, with IAM enforced', (python) =>
  describeWithPrograms(CLUSTER_PROGRAMS, 'at a real API server', () =>
    describeOnLinux('in the example app', () => describeWithPostgres('with PostgreSQL', () => defineTests(python))),
  ),
);
