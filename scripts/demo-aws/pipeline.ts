import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { KMSClient } from '@aws-sdk/client-kms';
import { DescribeDBSnapshotsCommand, RDSClient } from '@aws-sdk/client-rds';
import { CreateBucketCommand, PutBucketPolicyCommand, S3Client } from '@aws-sdk/client-s3';
import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { DescribeExecutionCommand, ListExecutionsCommand, SFNClient } from '@aws-sdk/client-sfn';
import { createKmsSigner } from '../../src/aws/kms-signer.ts';
import { CHAIN_NODE, DEMO_NETWORK, VALIDATOR_NODE } from '../../src/cli/demo/network/config.ts';
import { getIdentitiesSecretName } from '../../src/core/deployed-names.ts';
import { formatCount } from '../../src/core/format-count.ts';
import type { OwnStatus } from '../../src/features/members/client/member.ts';
import { runProgram } from '../../src/io/process/program.ts';
import { type DeployedApp, prepareCdkApp } from '../emulator/cdk.ts';
import { ACCOUNT, type Ministack, REGION } from '../emulator/ministack.ts';
import { waitFor } from '../emulator/poll.ts';
import { assertNothingDenied, runWatchdog } from './check-permissions.ts';
import { DemoStepFailed } from './errors.ts';
import { PROGRAM } from './prerequisites.ts';
import { DATABASES, MEMBER, MEMBER_BUCKET, type World } from './world.ts';

const PUBLIC_KEY_FILE = 'public-key.pem';

/** How to run `ledgerhold` against the emulator, and against nothing else. */
export interface Deployment {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  readonly vault: string;
  readonly publicKey: string;
}

interface Pipeline {
  readonly ministack: Ministack;
  readonly world: World;
  readonly signal: AbortSignal;
  readonly report: (label: string, text: string) => void;
}

interface Deployed extends Pipeline {
  readonly app: DeployedApp;
  /** Resolves to the JSON result of a command that has succeeded. */
  readonly ledgerhold: <Json>(...args: readonly string[]) => Promise<Json>;
}

/** Deploys the stacks, and follows one backup of each kind to its verification. */
export async function runPipeline(pipeline: Pipeline): Promise<Deployment> {
  const { ministack, signal } = pipeline;
  const app = await deploy(pipeline);
  const [, apiId] = /\/\/(\w+)\./.exec(await app.output('Url')) ?? [];
  const env = {
    ...ministack.env,
    HOME: ministack.home,
    // The emulator serves an API under a path, not under a host name of its own.
    LEDGERHOLD_API: `${ministack.endpoint}/_aws/execute-api/${apiId}/v1`,
    LEDGERHOLD_MEMBER: MEMBER,
  };
  const deployment = { cwd: ministack.home, env, vault: await app.output('Vault'), publicKey: PUBLIC_KEY_FILE };
  const ledgerhold = <Json>(...args: readonly string[]) => runLedgerhold<Json>(deployment, args, signal);
  const deployed = { ...pipeline, app, ledgerhold };
  await ledgerhold('init', '--outputs', 'outputs.json');
  const signer = createKmsSigner(new KMSClient(ministack.connection), await app.output('SigningKey'));
  await writeFile(join(ministack.home, PUBLIC_KEY_FILE), await signer.publicKeyPem());
  // The chain comes first, so that the schedule has time to fire.
  await backUpChainAndDeliver(deployed);
  await waitForScheduledBackup(deployed);
  await checkSnapshotOrder(deployed);
  await checkIdentities(deployed);
  const watched = await runWatchdog(ministack).finally(() => assertNothingDenied(ministack, MEMBER_BUCKET));
  pipeline.report('watchdog', `saw ${formatCount(watched, 'node')}; IAM denied no call of any function`);
  await ledgerhold('verify', '--all', '--vault', deployment.vault, '--public-key', PUBLIC_KEY_FILE);
  pipeline.report('verify', 'the whole vault is verified, with the public key from KMS');
  return deployment;
}

async function deploy({ ministack, world, signal, report }: Pipeline): Promise<DeployedApp> {
  const app = await prepareCdkApp(ministack, world.config, { signal });
  await app.cdk('bootstrap', `aws://${ACCOUNT}/${REGION}`);
  report('cdk bootstrap', 'done; cdk deploy takes up to a minute');
  const output = await app.cdk('deploy', '--all', '--require-approval', 'never');
  const stacks = output.match(/^Stack ARN:/gm) ?? [];
  report('cdk deploy', `${formatCount(stacks.length, 'stack')}: vault, keys, Lambdas, workflows, schedules, API`);
  return app;
}

async function backUpChainAndDeliver({ ministack, ledgerhold, signal, report }: Deployed): Promise<void> {
  const { head } = await ledgerhold<{ head: { number: number } }>('backup', '--node', CHAIN_NODE);
  report('chain', `Lambdas exported blocks 0 to ${head.number}; both validators agree`);

  const bucket = ['--bucket', MEMBER_BUCKET];
  const { template } = await ledgerhold<{ template: string }>('member', 'template', '--for', 'json', ...bucket);
  const s3 = new S3Client({ ...ministack.connection, forcePathStyle: true });
  await s3.send(new CreateBucketCommand({ Bucket: MEMBER_BUCKET }));
  await s3.send(new PutBucketPolicyCommand({ Bucket: MEMBER_BUCKET, Policy: template }));
  await ledgerhold('member', 'register', ...bucket, '--region', REGION);
  report('member', `${MEMBER} registered its own bucket through the API`);

  await ledgerhold('member', 'resume');
  const findDelivered = async () => {
    const { status } = await ledgerhold<OwnStatus>('member', 'status');
    return status?.behind.some(({ block, manifests }) => block === head.number && manifests === 0) || undefined;
  };
  await waitFor('the delivery', findDelivered, signal);
  await ledgerhold('member', 'verify', '--public-key', PUBLIC_KEY_FILE);
  report('delivery', `${MEMBER} received blocks 0 to ${head.number}, and verified them itself`);
}

/** The first run may fire while the stack is still being deployed. */
const MAX_FAILED_RUNS = 1;

/** Nothing here starts this workflow, so each execution is the schedule's. */
async function waitForScheduledBackup({ ministack, app, signal, report }: Deployed): Promise<void> {
  const sfn = new SFNClient(ministack.connection);
  const stateMachineArn = await app.output('BackupArn');
  const findSucceeded = async () => {
    const { executions = [] } = await sfn.send(new ListExecutionsCommand({ stateMachineArn }));
    const failed = executions.filter(({ status }) => status === 'FAILED');
    if (failed.length <= MAX_FAILED_RUNS) return executions.find(({ status }) => status === 'SUCCEEDED');
    const { error, cause } = await sfn.send(new DescribeExecutionCommand({ executionArn: failed[0]?.executionArn }));
    throw new DemoStepFailed(`the scheduled backup failed with ${error}: ${cause}`);
  };
  report('schedule', 'fires at the next full minute, unless it already has');
  const { startDate } = await waitFor('a scheduled backup', findSucceeded, signal);
  const time = startDate?.toISOString().slice(11, 16);
  report('Step Functions', `backed up ${VALIDATOR_NODE}, started by the schedule at ${time} UTC`);
}

async function checkSnapshotOrder({ ministack, report }: Deployed): Promise<void> {
  const rds = new RDSClient(ministack.connection);
  const { DBSnapshots = [] } = await rds.send(new DescribeDBSnapshotsCommand({ SnapshotType: 'manual' }));
  const byTime = DBSnapshots.toSorted((a, b) => Number(a.SnapshotCreateTime) - Number(b.SnapshotCreateTime));
  const order = [...new Set(byTime.map(({ DBInstanceIdentifier }) => DBInstanceIdentifier))].join(', then ');
  if (order !== DATABASES.join(', then ')) throw new DemoStepFailed(`RDS has snapshots in the order "${order}"`);
  report('RDS', `snapshots in order: ${order}`);
}

async function checkIdentities({ ministack, world, report }: Deployed): Promise<void> {
  const SecretId = getIdentitiesSecretName(DEMO_NETWORK, VALIDATOR_NODE);
  const secret = await new SecretsManagerClient(ministack.connection).send(new GetSecretValueCommand({ SecretId }));
  const { gzip } = JSON.parse(secret.SecretString ?? '{}') as { gzip?: string };
  const text = gzip === undefined ? '' : gunzipSync(Buffer.from(gzip, 'base64')).toString();
  if (!text.includes(world.participantId)) throw new DemoStepFailed(`${SecretId} lacks the validator’s identities`);
  report('identities', `in Secrets Manager: ${SecretId}`);
}

async function runLedgerhold<Json>({ cwd, env }: Deployment, args: readonly string[], signal: AbortSignal) {
  const argv = [process.execPath, PROGRAM, ...args, '--json'];
  const { status, stdout, stderr } = await runProgram({ argv, cwd, environment: env }, { signal });
  if (status === 0) return JSON.parse(stdout.toString()) as Json;
  throw new DemoStepFailed(`ledgerhold ${args.join(' ')} exited with ${status}: ${stderr} ${stdout.toString()}`);
}
