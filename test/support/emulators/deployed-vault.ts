import { spawn } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { PROGRAM, type ProgramResult, waitForResult } from '../cli/fixture.ts';
import type { DeployedNetwork } from './deployed-network.ts';

/** The keys of all objects in the vault. */
export async function listVaultKeys({ vault }: DeployedNetwork): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of vault.list('')) keys.push(key);
  return keys.toSorted();
}

/** Runs `ledgerhold verify --vault s3://…` with only read access and the public key. */
export async function verifyBucketVault(network: DeployedNetwork): Promise<ProgramResult> {
  const { ministack, bucket } = network;
  const { AWS_ENDPOINT_URL: endpoint, ...env } = ministack.env;
  return runVerify(network, `s3://${bucket}/acme`, { ...env, AWS_ENDPOINT_URL_S3: endpoint });
}

/** Copies the vault to a folder, and verifies it there without access to the bucket. */
export async function verifyFolderCopy(network: DeployedNetwork): Promise<ProgramResult> {
  const folder = join(network.ministack.home, 'copied-vault');
  for (const key of await listVaultKeys(network)) {
    await mkdir(dirname(join(folder, key)), { recursive: true });
    await writeFile(join(folder, key), (await network.vault.get(key)) ?? '');
  }
  return runVerify(network, folder, {});
}

async function runVerify(network: DeployedNetwork, vault: string, env: NodeJS.ProcessEnv): Promise<ProgramResult> {
  const args = ['verify', '--all', '--vault', vault, '--public-key', await exportPublicKey(network), '--json'];
  return waitForResult(
    spawn(process.execPath, [PROGRAM, ...args], {
      cwd: network.ministack.home,
      env: { ...env, NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] },
    }),
  );
}

/** Saves the public half of the signing key, and returns the file's path. */
async function exportPublicKey({ ministack, vault }: DeployedNetwork): Promise<string> {
  const file = join(ministack.home, 'public-key.pem');
  for await (const { key } of vault.list('keys/')) {
    if (key.endsWith('.pem')) await writeFile(file, (await vault.get(key)) ?? '');
  }
  return file;
}
