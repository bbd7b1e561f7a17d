import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { AccountRootPrincipal, Role } from 'aws-cdk-lib/aws-iam';
import { parse } from 'yaml';
import { grantOperator } from '../../lib/operator/grants.ts';
import { listGrantedDatabases } from '../../lib/operator/restore-grants.ts';
import { createAllStacks } from '../../lib/stacks/all-stacks.ts';
import { Storage } from '../../lib/storage.ts';
import { createS3Client } from '../../src/aws/s3/client.ts';
import { createS3Vault } from '../../src/aws/s3/vault.ts';
import { startOAuthServer } from '../../src/cli/demo/network/oauth-server.ts';
import { createDemoParticipant } from '../../src/cli/demo/network/participant.ts';
import { startValidatorEndpoint } from '../../src/cli/demo/network/validator-endpoint.ts';
import { getCaptureSources } from '../../src/config/capture-sources.ts';
import { parseConfigForCdkDeploy } from '../../src/config/for-deployment.ts';
import type { Config } from '../../src/config/schema.ts';
import { toInstant } from '../../src/core/names.ts';
import { DumpOrder, ORDER_VARIABLE } from '../../src/core/sets/dump-task.ts';
import { CaptureSource } from '../../src/core/snapshots/capture-sources.ts';
import { toSlot } from '../../src/core/time/schedule.ts';
import type { Vault } from '../../src/core/vault.ts';
import { createAgeDecryption, generateAgeIdentity } from '../../src/io/age.ts';
import { noEncryption } from '../../src/io/no-encryption.ts';
import { CUSTOM_DUMP } from '../../src/io/postgres/dumps/dump.ts';
import { ledgers } from '../../src/protocols/ledgers.ts';
import { storeArtifact } from '../../src/vault/artifact.ts';
import { createDecompressor } from '../../src/vault/compression.ts';
import { getAttemptPrefix } from '../../src/vault/layout.ts';
import { readManifest } from '../../src/vault/manifests.ts';
import { writeDumpResult } from '../../src/vault/sets/dump-records.ts';
import { startLedgerApi } from '../fakes/canton/ledger-api.ts';
import { startFakeEthereumNode } from '../fakes/chain/ethereum-node.ts';
import { makeNetwork } from '../fakes/multichain/network.ts';
import { createFakeRds } from '../fakes/snapshots/rds.ts';
import { holdStatus } from '../fakes/snapshots/state.ts';
import { collect, createSampleBytes, splitIntoChunks } from '../support/bytes.ts';
import { createLoopbackCertificate } from '../support/certificate.ts';
import { buildToyChain } from '../support/chain/toy-chain.ts';
import { buildBranch } from '../support/chain/toy-network.ts';
import { runCli } from '../support/cli/cli.ts';
import { useRealTime } from '../support/clock.ts';
import { type Deployment, deploy } from '../support/deployment/deployment.ts';
import { listDenials } from '../support/deployment/policies.ts';
import { createDeletionHandlers } from '../support/drills/deletions.ts';
import { serveTls } from '../support/loopback.ts';
import { buildApiEvent } from '../support/members/api-event.ts';
import { password, startNodeWithAllKeys } from '../support/multichain.ts';
import { buildSvIdentities } from '../support/sets/sv-identities.ts';

// The Lambda handlers read the system's clock.
useRealTime();

// Every Lambda of a deployment with all features runs with its own bundle, environment and role. IAM's rules then judge
// each request that it has made.

const FIRST = '111111111111';
const SECOND = '222222222222';
const MEMBER = '333333333333';
const SECRET = `arn:aws:secretsmanager:eu-central-1:${FIRST}:secret:password-AbCdEf`;
const VPC = '{ id: vpc-0a1b2c3d, subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }';
/** Each is also the name of a role that has this grant of the construct. */
const GRANTS = ['read', 'backup', 'restore'] as const;
const HOUR_MS = 3_600_000;
const ROUND_MS = 6 * HOUR_MS;
/** Copies in the second account seem this old, because its retention spares young ones. */
const COPY_AGE_MS = 2.1 * HOUR_MS;

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-policies-'));
const stops: (() => unknown)[] = [() => rmSync(folder, { recursive: true })];
let deployment: Deployment;
let config: Config;
let identity: string;
let vault: Vault;
let second: Vault;

async function startNodes() {
  const tls = await createLoopbackCertificate();
  const oauth = await startOAuthServer({
    clientId: 'backup',
    clientSecret: password,
    audience: 'validator',
    tls,
    now: () => new Date(),
  });
  const participant = createDemoParticipant('validator');
  const validator = await startValidatorEndpoint({ participant, tls, accepts: oauth.accepts });
  const chain = await startFakeEthereumNode({ blocks: (await buildToyChain(buildBranch(40, 1))).blocks, head: 5 });
  const multichain = await startNodeWithAllKeys(makeNetwork(5));
  const svIdentities = JSON.stringify(buildSvIdentities());
  const sv = await serveTls(tls, (_, response) => void response.end(svIdentities));
  const ledgerApi = await startLedgerApi();
  stops.push(
    () => sv[Symbol.asyncDispose](),
    () => ledgerApi[Symbol.asyncDispose](),
    oauth.stop,
    validator.stop,
    () => chain[Symbol.asyncDispose](),
    () => multichain[Symbol.asyncDispose](),
  );
  const yaml = `
  - name: validator
    protocol: splice
    vpc: ${VPC}
    identities:
      url: ${validator.url}
      auth: &login { tokenUrl: '${oauth.tokenUrl}', clientId: backup, clientSecret: { secretsManager: '${SECRET}' }, audience: validator }
    components: { validator-app: { rds: app }, participant: { rdsCluster: participant } }
  - name: dumped
    protocol: canton
    vpc: ${VPC}
    fargate: { cpu: 1024, memory: 2048 }
    components: { participant: { postgres: { url: 'postgres://node@127.0.0.1:9/participant' } } }
  - name: master
    protocol: multichain
    blockchain: chain-1
    rpc: ${multichain.origin}
    auth: { password: { secretsManager: '${SECRET}' } }
    vpc: ${VPC}
  - name: sv
    protocol: splice-sv
    vpc: ${VPC}
    identities: { url: '${sv.origin}/api/sv', auth: *login }
    components:
      { apps: { role: app, rds: sv }, participant: { rds: sv }, mediator: { rds: sv }, sequencer: { rds: sv } }
  - { name: users, protocol: canton-users, vpc: ${VPC}, ledgerApi: '${ledgerApi.origin}', auth: *login }
  - name: consortium
    protocol: ethereum
    client: geth
    enabled: true
    timesADay: 4
    confirmations: 0
    monitor: { rpc: '${chain.url}' }
    validators: [{ name: bank-a, rpc: '${chain.url}' }]`;
  return { yaml, chain, certificate: tls.cert.toString() };
}

/** An RDS in which an hour passes for each database with every call, so that restores and deletions end at once. */
function createRds(account: string, region: string, lateMs = 0) {
  const rds = createFakeRds({
    now: () => new Date(Date.now() - lateMs),
    account,
    region,
    calls: createDeletionHandlers(new Map()),
  });
  rds.state.course = () => holdStatus('available', 100);
  rds.onCall(() => {
    for (const each of [...rds.state.instances.values(), ...rds.state.clusters.values()])
      Object.assign(each, { madeAt: each.madeAt - HOUR_MS, shape: { ...each.shape, MasterUsername: 'admin' } });
    return undefined;
  });
  return rds;
}

/** Leaves in the vault what a dump task does. */
async function runTask(environment: Readonly<Record<string, string>>): Promise<void> {
  const order = DumpOrder.parse(JSON.parse(environment[ORDER_VARIABLE] ?? ''));
  const key = `${getAttemptPrefix(order.node, order.slot, order.fence)}${order.component}.dump.zst`;
  const how = { content: CUSTOM_DUMP, compress: 'zstd', encryption: noEncryption, context: {} } as const;
  const artifacts = [await storeArtifact(vault, key, splitIntoChunks(createSampleBytes(100), 100), how)];
  const at = toInstant(new Date());
  const reading = { status: 'unknown', reason: 'it is no database' } as const;
  const captured = { startedAt: at, endedAt: at, artifacts, reading, versions: {}, notes: {} };
  await writeDumpResult(vault, order, { status: 'captured', captured });
}

const callApi = (account: string, method: string, path: string, body?: object) =>
  deployment.invoke('member-api', buildApiEvent({ account }, method, path, body));

beforeAll(async () => {
  const nodes = await startNodes();
  const keys = await generateAgeIdentity();
  identity = keys.identity;
  const yaml = `
network: acme
aws: { account: '${FIRST}', region: eu-central-1, drills: { every: 1 day, open: true }, reports: { every: day } }
encryption: { recipients: [${keys.recipient}] }
retention: { keepLast: 1 }
secondVault: { s3: { bucket: second, prefix: acme, region: eu-west-1, account: '${SECOND}' }, retention: { keepLast: 1 } }
members: [{ id: bank-a, account: '${MEMBER}' }]
nodes: ${nodes.yaml}`;
  const app = new App({ outdir: join(folder, 'out') });
  config = parseConfigForCdkDeploy('ledgerhold.yaml', yaml);
  createAllStacks(app, config, parse(yaml));
  const storage = app.node.findAll().find((each) => each instanceof Storage) as Storage;
  const context = { logins: new Set<never>(), used: [], databases: listGrantedDatabases(getCaptureSources(config)) };
  for (const level of GRANTS)
    grantOperator(
      new Role(storage, level, { assumedBy: new AccountRootPrincipal(), roleName: level }),
      storage,
      level,
      context,
    );
  const here = createRds(FIRST, 'eu-central-1');
  const there = createRds(SECOND, 'eu-west-1', COPY_AGE_MS);
  there.state.elsewhere.push(here.state);
  here.addInstance('app');
  here.addInstance('sv');
  here.addCluster('participant');
  deployment = await deploy(app, {
    rds: [here, there],
    secrets: { [SECRET]: password },
    members: { 'bank-a-files': MEMBER },
    enforced: GRANTS,
    deployedAt: new Date(0),
    certificate: nodes.certificate,
    runTask,
  });
  stops.push(() => deployment[Symbol.asyncDispose]());
  const credentials = { accessKeyId: 'test', secretAccessKey: 'dummy' };
  const client = createS3Client({ endpoint: deployment.aws.origin, region: 'eu-central-1', credentials });
  const bucket = deployment.resources.find(({ path }) => path.endsWith('Storage/Vault/Resource'))?.name ?? '';
  vault = createS3Vault({ client, bucket, prefix: 'acme' });
  second = createS3Vault({ client, bucket: 'second', prefix: 'acme' });

  await callApi(MEMBER, 'PUT', '/members/bank-a/destination', { bucket: 'bank-a-files', region: 'eu-central-1' });
  await callApi(MEMBER, 'PATCH', '/members/bank-a', { environmentBackupTarget: true });
  // A history of three rounds. In the first, every run fails. Restore tests would hold the backups that are to expire.
  const lastRound = Math.floor(Date.now() / ROUND_MS);
  for (const roundsAgo of [2, 1, 0]) {
    deployment.state.fails = (step) => roundsAgo === 2 && ['preflight', 'agree-end'].includes(step);
    nodes.chain.setHead(39 - 10 * roundsAgo);
    const due = new Date((lastRound - roundsAgo) * ROUND_MS);
    await deployment.fireSchedules(toSlot(due), (path) => roundsAgo === 0 || !/Drills|Reports|StartMissing/.test(path));
  }
  // The first backup expires once the second has been read back.
  await deployment.fireSchedules(toSlot(new Date()), (path) => /LedgerBackup\/(Retention|SecondVault)/.test(path));
  for (const { modified } of deployment.aws.buckets.getStore('second').objects.values())
    modified.setTime(modified.getTime() - COPY_AGE_MS);
  await deployment.invoke('prune-copies', {});
  for (const path of ['', '/receipts', '/proofs']) await callApi(MEMBER, 'GET', `/members/bank-a${path}`);
  await callApi(FIRST, 'PATCH', '/nodes/consortium/backup', { timesADay: 2 });
  await callApi(FIRST, 'GET', '/nodes/consortium/history');
}, 1_800_000);

afterAll(async () => {
  for (const stop of stops.toReversed()) await stop();
});

test('every deployed Lambda runs to completion under its own IAM policy', () => {
  const { functions, outcomes, aws } = deployment;
  expect(aws.faults).toEqual([]);
  const failed = functions.filter(({ path }) => outcomes.get(path) !== 'ok');
  // The reader of restored databases has no permissions, and finds no database here.
  expect(failed.map(({ step, path }) => `${step.name} ${outcomes.get(path)}`)).toEqual([
    expect.stringMatching(/^drill-read DatabaseUnavailable/),
  ]);
});

test('the IAM policy tests cover every ledger type and data source supported on AWS', () => {
  const protocols = config.nodes.map(({ protocol }): string => protocol);
  // config-keys.slow.test.ts shows that these two are refused on AWS.
  expect(ledgers.map(({ name }) => name).filter((name) => !protocols.includes(name))).toEqual(['tessera', 'lightning']);
  const used = Object.values(getCaptureSources(config)).flatMap(Object.values).flatMap(Object.keys);
  const kinds = CaptureSource.options.flatMap(({ shape }) => Object.keys(shape));
  // Nothing is captured from these two.
  expect(kinds.filter((kind) => !used.includes(kind))).toEqual(['keptIdentities', 'elsewhere']);
});

test('the simulated AWS run that tests IAM policies includes uploads, restores, copies and deletions', () => {
  const { resources, aws } = deployment;
  const getRole = (name: string) =>
    resources
      .find((each) => each.name === name)
      ?.path.replace(/\/(Role\/)?Resource$/, '')
      .split('/')
      .at(-1);
  expect(aws.needs.map(({ role, action }) => `${getRole(role)} ${action}`)).toEqual(
    expect.arrayContaining([
      'DrillRestore rds:RestoreDBClusterFromSnapshot',
      'DrillClean rds:DeleteDBCluster',
      'SnapshotKeeper rds:CopyDBClusterSnapshot',
      'RetainNode rds:DeleteDBSnapshot',
      'RetainNode s3:DeleteObject',
      'Retention rds:DeleteDBSnapshot',
      'Retention s3:DeleteObject',
    ]),
  );
  expect([...aws.buckets.getStore('bank-a-files').objects.keys()]).toContainEqual(
    expect.stringContaining('-block-0-29'),
  );
});

test('no AWS request of the deployed app is denied by its own policies', async () => {
  expect(await deployment.listDenials()).toEqual([]);
});

test('the deployed monitoring Lambda measures every node, and the age of each verified backup', () => {
  const listMeasuredNodes = (gauge: string) => {
    const lines = deployment.state.log.split('\n').filter((line) => line.includes(`"${gauge}":`));
    return [...new Set(lines.map((line): string => JSON.parse(line).node))].sort();
  };
  expect(listMeasuredNodes('RunningFor')).toEqual(['consortium', 'dumped', 'master', 'sv', 'users', 'validator']);
  // The backups of "dumped" are unproven, and it was added within its loss limit, so its alarm keeps its state.
  expect(listMeasuredNodes('RpoAge')).toEqual(['consortium', 'master', 'sv', 'users', 'validator']);
  expect(deployment.state.log).not.toMatch(/"NodesUnreadable":[1-9]/);
});

test('the off-site copies of node keys can be decrypted with the age private key, without KMS', async () => {
  const sealed = (await Array.fromAsync(second.list('sets/'))).filter(({ key }) => key.endsWith('.gz.sealed'));
  expect([...new Set(sealed.map(({ key }) => key.split('/')[1]))]).toEqual(['master', 'sv', 'users', 'validator']);
  const gunzip = createDecompressor('gzip', (cause) => new Error('not gzip', { cause }));
  for (const { key } of sealed)
    expect(String(await collect(gunzip(createAgeDecryption(identity)(second.read(key)))))).toMatch(/^\{/);
  expect((await readManifest(second, 'master', 2))?.value.facts['keys.recipients']).toMatch(/^age1/);
});

test('removing a permission from the template makes the IAM simulation deny the request', async () => {
  const { resources, aws } = deployment;
  const role = resources.find(({ path }) => path.endsWith('Watchdog/Role/Resource'))?.name;
  const narrowed = JSON.parse(JSON.stringify(resources).replaceAll('/acme/*.json', '/acme/sets/*.json'));
  const needs = aws.needs.filter((each) => each.role === role && each.resource.endsWith('/agreement.json'));
  expect(await listDenials(narrowed, needs)).toContainEqual(expect.stringMatching(/Watchdog.*agreement\.json$/));
});

describe('with the construct’s grants and the stack’s name', () => {
  const before = { ...process.env };
  afterAll(() => {
    process.env = before;
  });

  async function runAs(role: string, command: string) {
    const { aws } = deployment;
    Object.assign(process.env, {
      AWS_ENDPOINT_URL: aws.origin,
      AWS_REGION: 'eu-central-1',
      AWS_ACCESS_KEY_ID: role,
      AWS_SECRET_ACCESS_KEY: 'dummy',
      AWS_EC2_METADATA_DISABLED: 'true',
      XDG_STATE_HOME: folder,
    });
    const { exit, stderr } = await runCli(['--stack', 'Ledgerhold-acme', ...command.split(' ')], { cwd: folder });
    // No grant reaches the second vault or the nodes' secrets. The commands do without.
    const denials = aws.denials
      .splice(0)
      .filter((each) => !/:::second|GetSecretValue/.test(each) && !each.includes(SECOND));
    return { exit, denials, ...(exit === 4 && { stderr }) };
  }

  const extract = 'restore --node validator --only identities --to identities.json --identity kms';

  // 3: the fake's databases have no positions to compare.
  test.each([
    ['read', 'status', 0],
    ['read', 'list', 0],
    ['read', 'verify master/2 --no-record', 0],
    ['backup', 'backup --node validator', 0],
    ['backup', 'backup --node consortium', 0],
    ['backup', 'restore test --node validator', 3],
    ['restore', extract, 0],
  ])('the CDK construct’s `%s` grant allows the command `%s`', async (role, command, exit) => {
    expect(await runAs(role, command)).toEqual({ exit, denials: [] });
  });

  test('the CDK construct’s `restore` grant allows to plan, apply and undo a restore', async () => {
    for (const [command, exit] of [
      ['restore plan --node validator --identity kms --out plan.json', 0],
      ['restore apply plan.json --fenced --identity kms', 3],
      ['restore apply plan.json --undo --fenced', 0],
    ] as const)
      expect({ command, ...(await runAs('restore', command)) }).toEqual({ command, exit, denials: [] });
  });

  test.each([
    ['backup', extract.replace('identities.json', 'refused.json'), 'kms:Decrypt'],
    ['read', 'backup --node consortium', 'states:StartExecution'],
  ])('the CDK construct’s `%s` grant does not allow the command `%s`', async (role, command, action) => {
    const executions = deployment.countExecutions();
    const { exit, denials } = await runAs(role, command);
    expect(deployment.countExecutions()).toBe(executions);
    expect(denials).toContainEqual(expect.stringContaining(action));
    expect(exit).not.toBe(0);
  });
});
