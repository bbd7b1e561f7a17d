import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { CliContext } from '../../cli/command.ts';
import { getErrorMessage } from '../../core/errors.ts';
import type { Signer } from '../../core/ports.ts';
import type { Vault } from '../../core/vault.ts';
import { createCheckpointStore } from '../../local/checkpoint-file.ts';
import { KeyFileUnusable } from '../../local/key-file-signer.ts';
import type { Checkpoints } from '../../vault/verify/checkpoint.ts';
import { type LoadedConfig, loadConfig, openSigner } from '../shared/config.ts';
import { PACKAGE_ROOT } from '../shared/package-root.ts';
import type { TrustFlags } from '../shared/trust.ts';

export interface CheckpointFlags extends TrustFlags {
  readonly all?: boolean;
  readonly deep?: boolean;
  readonly chainFiles?: boolean;
  readonly checkpoint?: boolean;
}

/**
 * The checkpoints of the config's own vault. Undefined for another vault or other keys: nobody else relies on them. With `--all`,
 * `--deep` and `--no-checkpoint` an earlier one is not read.
 */
export async function checkpointsMeant(
  shell: CliContext,
  { vault: named, publicKey, all, deep, chainFiles, checkpoint }: CheckpointFlags,
  vault: Vault,
): Promise<Checkpoints | undefined> {
  if (named !== undefined || publicKey !== undefined || chainFiles === false) return undefined;
  const loaded = await loadConfig(shell);
  const signer = await signerOf(loaded);
  if (signer === undefined) return undefined;
  const kept = createCheckpointStore(loaded.path('.ledgerhold'), vault.url, signer);
  const isIgnored = all === true || deep === true || checkpoint === false;
  return {
    clock: shell.clock,
    version: await ownVersion(),
    read: isIgnored ? async () => undefined : kept.read,
    // The proof is good without it, for example if this key may not sign here, or the folder is read-only.
    write: (value) =>
      kept.write(value).catch((error: unknown) => shell.note(`no checkpoint is kept: ${getErrorMessage(error)}`)),
  };
}

async function ownVersion(): Promise<string> {
  const { version } = JSON.parse(await readFile(join(PACKAGE_ROOT, 'package.json'), 'utf8')) as { version: string };
  return version;
}

/** Undefined if the private key is lost: earlier public keys are enough to verify. */
const signerOf = (loaded: LoadedConfig): Promise<Signer | undefined> =>
  openSigner(loaded).catch((error: unknown) => {
    if (error instanceof KeyFileUnusable) return undefined;
    throw error;
  });
