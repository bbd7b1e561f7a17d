import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename, dirname, relative } from 'node:path';
import * as z from 'zod';
import { getErrorCode } from '#core/errors.ts';
import type { Signer } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import { getWriteRemedy } from '#io/system/file-errors.ts';
import { wouldGitAdd } from '#io/system/git.ts';
import { createFile } from '#io/system/replace-file.ts';
import { createKeyFileSigner, generateSigningKeyFile, KeyFileUnusable } from '#local/keys/key-file-signer.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { endorseKey } from '#vault/logs/trust.ts';
import type { Context } from '../shared/context.ts';
import type { Json } from '../shared/json.ts';
import { openVaultSigner } from '../shared/signing-keys.ts';
import { FileNotWritten } from '../shared/system/new-file.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openWritableVault } from '../shared/vaults.ts';

export interface SigningKeyRequest {
  /** The next private key, created if it is missing. Default: a numbered file beside the current key. */
  readonly keyFile?: string;
  /** The ARN or alias of a KMS key to use instead of a file. */
  readonly kms?: string;
}

export const SigningKeyJson = z.object({
  /** The fingerprint of the current key. */
  from: z.string(),
  /** The fingerprint of the next key. */
  to: z.string(),
  /** The YAML to write under `signing` in the config. */
  signing: z.string(),
  /** The path of the next public key. */
  publicKey: z.string(),
  /** The vault's URL. */
  vault: z.string(),
});
export type SigningKeyResult = Json<typeof SigningKeyJson>;

/** Creates the next signing key, and lets both keys endorse each other. Repeatable. Does not change the config. */
export async function createNextSigningKey(ctx: Context, request: SigningKeyRequest): Promise<SigningKeyResult> {
  const vault = await openWritableVault(ctx.config.vault, ctx);
  const current = await openCurrentSigner(ctx, vault);
  const next = await openOrCreateNextKey(ctx, request);
  const from = await current.fingerprint();
  const to = await next.signer.fingerprint();
  if (from === to) throw new UsageError('the next signing key is the current one', 'Name another key.');
  const publicKey = ctx.path(`public-key-${to.slice(0, 8)}.pem`);
  await writePublicKeyIfAbsent(publicKey, await next.signer.publicKeyPem());
  await initOrAssertVaultNetwork(vault, ctx.config.network);
  await endorseKey(vault, current, await next.signer.publicKeyPem());
  // With this signature, the new public key also verifies earlier sets.
  await endorseKey(vault, next.signer, await current.publicKeyPem());
  return { from, to, signing: next.signing, publicKey, vault: vault.url };
}

async function openCurrentSigner(ctx: Context, vault: Vault): Promise<Signer> {
  try {
    return await openVaultSigner(ctx, vault);
  } catch (cause) {
    if (!(cause instanceof KeyFileUnusable)) throw cause;
    const remedy =
      'If it is lost, make a new key with `openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out FILE`. ' +
      'Name it in signing.keyFile, and the public key of the lost one in signing.earlier.';
    throw new UsageError(`only the current signing key can sign the next one: ${cause.message}`, remedy, { cause });
  }
}

async function openOrCreateNextKey(
  { config: { signing }, path, resolvePath }: Context,
  { keyFile, kms }: SigningKeyRequest,
): Promise<{ readonly signer: Signer; readonly signing: string }> {
  if (kms !== undefined) {
    const { openKmsSigner } = await import('#aws/open.ts');
    return { signer: openKmsSigner(kms), signing: `kms: ${JSON.stringify(kms)}` };
  }
  const file =
    keyFile === undefined ? path(getNextKeyFileName(signing.keyFile ?? 'signing-key.pem')) : resolvePath(keyFile);
  if (!existsSync(file) && (await wouldGitAdd(dirname(file), basename(file))))
    throw new UsageError(
      `\`git add\` would take the new private key ${file}`,
      'Add it to `.gitignore`, or name a file outside the repository with --key-file. Nothing was changed.',
    );

  await generateSigningKeyFile(file).catch((error: unknown) => {
    if (!(error instanceof KeyFileUnusable)) throw error;
    if (getErrorCode(error.cause) === 'EEXIST') return;
    const remedy = getWriteRemedy(error.cause, 'Create its folder, or name another file with --key-file.');
    throw new KeyFileUnusable(file, 'it cannot be written', { cause: error.cause }, remedy);
  });
  return { signer: await createKeyFileSigner(file), signing: `keyFile: ${JSON.stringify(relative(path('.'), file))}` };
}

/** Increments the number in a file name: `key.pem` becomes `key-2.pem`, then `key-3.pem`. */
export function getNextKeyFileName(currentFileName: string): string {
  const [, stem = currentFileName, number = '1', extension = ''] =
    /^(.*?)(?:-(\d{1,6}))?(\.[^./]*)?$/.exec(currentFileName) ?? [];
  return `${stem}-${Number(number) + 1}${extension}`;
}

/** Does nothing if the file already has this key. Rejects if the file has other content. */
async function writePublicKeyIfAbsent(file: string, pem: string): Promise<void> {
  try {
    await createFile(file, pem);
  } catch (cause) {
    if (getErrorCode(cause) !== 'EEXIST')
      throw new FileNotWritten(`${file} cannot be written`, getWriteRemedy(cause, 'Check its folder.'), { cause });
    if ((await readFile(file, 'utf8')) === pem) return;
    throw new UsageError(`${file} exists, and is not the next public key`, 'Move it away, and run this again.');
  }
}
