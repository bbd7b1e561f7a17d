import { readFile, writeFile } from 'node:fs/promises';
import { dirname, relative } from 'node:path';
import { type Command, Option } from 'commander';
import type { Signer } from '../../core/ports.ts';
import type { Vault } from '../../core/vault.ts';
import { type LoadedConfig, loadConfig } from '../../features/shared/config.ts';
import { resolveUserPath } from '../../features/shared/paths.ts';
import { openVaultSigner } from '../../features/shared/signing-keys.ts';
import { UsageError } from '../../features/shared/usage-error.ts';
import { openWritableVault } from '../../features/shared/vaults.ts';
import { getErrorCode } from '../../local/disk-errors.ts';
import { createKeyFile, createKeyFileSigner, KeyFileUnusable } from '../../local/key-file-signer.ts';
import { claimVaultFormat } from '../../vault/format.ts';
import { endorseKey } from '../../vault/trust.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';

interface RotateFlags {
  readonly keyFile?: string;
  readonly kms?: string;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .command('rotate')
    .description('make the next signing key, and sign it with the current one; the config does not change')
    .option('--key-file <file>', 'the next private key, created if it is missing; default: beside the current one')
    .addOption(new Option('--kms <key>', 'use this key in KMS as the next one, by ARN or alias').conflicts('keyFile'))
    .action(act<RotateFlags>(keysRotate));
}

/** May be repeated. The next key signs nothing before the config names it. */
export async function keysRotate(shell: CliContext, flags: RotateFlags): Promise<CommandResult> {
  const loaded = await loadConfig(shell);
  const vault = await openWritableVault(loaded.config.vault, loaded.path);
  const present = await presentSigner(loaded, vault);
  const next = await nextKey(shell, loaded, flags);
  const from = await present.fingerprint();
  const to = await next.signer.fingerprint();
  if (from === to) throw new UsageError('the next signing key is the current one', 'Name another key.');
  const publicKey = loaded.path(`public-key-${to.slice(0, 8)}.pem`);
  await writePublicKey(publicKey, await next.signer.publicKeyPem());
  await claimVaultFormat(vault, loaded.config.network);
  await endorseKey(vault, present, await next.signer.publicKeyPem());
  // With this signature, the new public key also proves earlier sets.
  await endorseKey(vault, next.signer, await present.publicKeyPem());
  return {
    exit: 0,
    code: 'ENDORSED',
    data: { from, to, signing: next.signing, publicKey, vault: vault.url },
    text: [
      `The signing key ${from} has signed the next one, ${to}, in ${vault.url}`,
      'What to do now:',
      `  1. Write in ${loaded.configFile}, under signing: ${next.signing}`,
      '  2. If `ledgerhold serve` runs here, start it again.',
      `  3. Copy ${publicKey} to another place: it proves all sets, also earlier ones.`,
      '  4. After the next backup, delete the earlier private key.',
      'Members can continue to use the earlier public key after the next delivery.',
    ],
  };
}

async function presentSigner(loaded: LoadedConfig, vault: Vault): Promise<Signer> {
  try {
    return await openVaultSigner(loaded, vault);
  } catch (cause) {
    if (!(cause instanceof KeyFileUnusable)) throw cause;
    const remedy =
      'If it is lost, make a new key with `openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out FILE`. ' +
      'Name it in signing.keyFile, and the public key of the lost one in signing.earlier.';
    throw new UsageError(`only the current signing key can sign the next one: ${cause.message}`, remedy, { cause });
  }
}

/** `signing`: the new value for the config. */
async function nextKey(
  { cwd }: CliContext,
  { config: { signing }, path }: LoadedConfig,
  { keyFile, kms }: RotateFlags,
): Promise<{ readonly signer: Signer; readonly signing: string }> {
  if (kms !== undefined) {
    const { openKmsSigner } = await import('../../aws/open.ts');
    return { signer: openKmsSigner(kms), signing: `kms: ${JSON.stringify(kms)}` };
  }
  const file =
    keyFile === undefined ? path(nextName(signing.keyFile ?? 'signing-key.pem')) : resolveUserPath(cwd, keyFile);
  await createKeyFile(file).catch((error: unknown) => {
    if (!(error instanceof KeyFileUnusable) || getErrorCode(error.cause) !== 'EEXIST') throw error;
  });
  return { signer: await createKeyFileSigner(file), signing: `keyFile: ${JSON.stringify(relative(path('.'), file))}` };
}

/** `key.pem`, `key-2.pem`, `key-3.pem`. */
export function nextName(name: string): string {
  const [, stem = name, number = '1', extension = ''] = /^(.*?)(?:-(\d{1,6}))?(\.[^./]*)?$/.exec(name) ?? [];
  return `${stem}-${Number(number) + 1}${extension}`;
}

/** Never overwrites another key. */
async function writePublicKey(file: string, pem: string): Promise<void> {
  try {
    await writeFile(file, pem, { flag: 'wx' });
  } catch (cause) {
    if (getErrorCode(cause) === 'EEXIST' && (await readFile(file, 'utf8')) === pem) return;
    throw new UsageError(`the public key cannot be written to ${file}`, `Check ${dirname(file)}.`, { cause });
  }
}
