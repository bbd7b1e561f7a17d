import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { DescribeKeyCommand, KMSClient } from '@aws-sdk/client-kms';
import { PutBucketEncryptionCommand, S3Client } from '@aws-sdk/client-s3';
import { PROGRAM, type ProgramResult, waitForResult } from '../cli/fixture.ts';
import type { DeployedApp } from './deployed-app.ts';
import { findEmulatorBin } from './emulator.ts';
import type { Ministack } from './ministack.ts';

/** Every service that the command line has a client for, so that no call leaves this machine. */
const SERVICES = ['CLOUDFORMATION', 'CLOUDWATCH', 'EC2', 'IAM', 'KMS', 'RDS', 'S3', 'SECRETS_MANAGER', 'SFN', 'STS'];

/** The variables with which the command line reaches the emulator, as the account's root. */
export function getCliEnvironment({ env }: Ministack): NodeJS.ProcessEnv {
  const { AWS_ENDPOINT_URL: endpoint, ...others } = env;
  const services = SERVICES.map((name) => [`AWS_ENDPOINT_URL_${name}`, endpoint]);
  return { ...others, ...Object.fromEntries(services), NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] };
}

/** Runs `ledgerhold … --json` in the folder of the deployed config. */
export const runLedgerhold = (ministack: Ministack, ...args: readonly string[]): Promise<ProgramResult> =>
  waitForResult(
    spawn(process.execPath, [PROGRAM, ...args, '--json'], { cwd: ministack.home, env: getCliEnvironment(ministack) }),
  );

/** Removes stacks with the commands of `docs/stack-changes.md`. */
export async function removeStacks({ env }: Ministack, app: DeployedApp, names: readonly string[]): Promise<void> {
  const aws = join(findEmulatorBin('aws-cli') ?? '', 'aws');
  for (const name of names) {
    const args = ['update-termination-protection', '--stack-name', name, '--no-enable-termination-protection'];
    await promisify(execFile)(aws, ['cloudformation', ...args], { env: { ...process.env, ...env } });
  }
  await app.cdk('destroy', '--force', ...names);
}

/** CloudFormation does this on AWS. The emulator's leaves out a bucket's encryption. */
export async function encryptBucket({ connection }: Ministack, Bucket: string, alias: string): Promise<void> {
  const kms = new KMSClient(connection);
  const s3 = new S3Client({ ...connection, forcePathStyle: true });
  const { KeyMetadata } = await kms.send(new DescribeKeyCommand({ KeyId: alias }));
  const byDefault = { SSEAlgorithm: 'aws:kms', KMSMasterKeyID: KeyMetadata?.Arn } as const;
  const Rules = [{ ApplyServerSideEncryptionByDefault: byDefault }];
  await s3.send(new PutBucketEncryptionCommand({ Bucket, ServerSideEncryptionConfiguration: { Rules } }));
  for (const client of [kms, s3]) client.destroy();
}
