import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { runCli } from './cli.ts';
import type { CliFixture, ProgramResult } from './fixture.ts';

/** A vault's backups, its verification result and its files. */
export interface VaultState {
  readonly sets: readonly string[];
  readonly proof: string;
  readonly files: readonly string[];
}

/** Runs `sets` and `verify --all`, and lists the vault's files. `vault` overrides the config's folder. */
export async function readVaultState({ folder: cwd }: CliFixture, vault = join(cwd, 'vault')): Promise<VaultState> {
  const sets = await runCli(['sets', '--vault', vault, '--json'], { cwd });
  const proof = await runCli(['verify', '--all', '--vault', vault, '--public-key', 'public-key.pem', '--json'], {
    cwd,
  });
  const found = sets.json()['sets'] as { set: string; manifest: string }[];
  return {
    sets: found.map(({ set, manifest }) => `${set} ${manifest}`),
    proof: `${proof.exit} ${proof.json()['code'] as string}`,
    files: await listFilesRecursively(vault),
  };
}

export async function listFilesRecursively(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  return entries
    .filter((entry) => !entry.isDirectory())
    .map((entry) => join(entry.parentPath, entry.name).slice(folder.length + 1))
    .sort();
}

/** Expects this exit status and error name, as a single JSON line with a message and a remedy. */
export function expectFailure(result: ProgramResult, status: number, name: string): void {
  const { ok, error } = result.json;
  expect({ status: result.status, ok, name: error?.name, result: error?.message }).toEqual({
    status,
    ok: false,
    name,
    result: expect.stringMatching(/\w/),
  });
  expect(error?.remedy).toMatch(/\w/);
  expect(result.stdout.trimEnd().split('\n')).toHaveLength(1);
  expect(result.stderr).toContain(`${name}: `);
}

/** Expects that a failed run left the backups and the verification unchanged, and added only leases and run files. */
export function expectNothingVisible(before: VaultState, after: VaultState): void {
  expect({ sets: after.sets, proof: after.proof }).toEqual({ sets: before.sets, proof: before.proof });
  const fresh = after.files.filter((file) => !before.files.includes(file));
  expect(fresh.filter((file) => !/^(?:leases|sets\/[^/]+\/runs)\//.test(file))).toEqual([]);
}
