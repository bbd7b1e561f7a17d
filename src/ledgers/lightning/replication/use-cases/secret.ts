import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { getErrorMessage } from '#core/errors.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { LightningdOption } from '#protocols/lightning/lightningd-config.ts';
import { deriveNodeId, detectSecretFormat } from '#protocols/lightning/secret.ts';

export type SecretStatus =
  | { readonly kind: 'matches' }
  | { readonly kind: 'missing' }
  /** The `hsm_secret` file does not fit the database's node, so lightningd would exit at its start. */
  | { readonly kind: 'wrong'; readonly why: string }
  | { readonly kind: 'unchecked'; readonly why: string };

/** Compares the `hsm_secret` in the folder of lightningd's network with the node that a database belongs to. */
export function compareHsmSecretWithNodeId(
  { folder, options }: { readonly folder: string; readonly options: readonly LightningdOption[] },
  nodeId: string | undefined,
): SecretStatus {
  const file = join(folder, 'hsm_secret');
  if (options.some(({ name, value }) => name === 'subdaemon' && value.startsWith('hsmd:')))
    return { kind: 'unchecked', why: 'another signer has the node’s secret' };
  if (!existsSync(file)) return { kind: 'missing' };
  let bytes: Buffer;
  try {
    bytes = readFileSync(file);
  } catch (error) {
    return { kind: 'wrong', why: `${file} cannot be read: ${getErrorMessage(error)}` };
  }
  if (detectSecretFormat(bytes) === undefined)
    return { kind: 'wrong', why: `${file} is not in a format that lightningd reads` };
  if (nodeId === undefined) return { kind: 'unchecked', why: `it is not known which node ${file} must belong to` };
  const found = deriveNodeId(bytes);
  if (found === undefined)
    return {
      kind: 'unchecked',
      why: `${file} needs its passphrase, so only lightningd can compare it with the database`,
    };
  if (found === nodeId) return { kind: 'matches' };
  return { kind: 'wrong', why: `${file} is the secret of the node ${found}, not of ${nodeId}` };
}

/** The instruction for getting the node's own secret into the folder. Undefined if it is there already. */
export function formatSecretRecoveryInstruction(secret: SecretStatus, folder: string): string | undefined {
  // A new machine has no config.
  const restore = `\`ledgerhold restore --only hsm-secret --to ${quoteShellArg(join(folder, 'hsm_secret'))} --vault URL --public-key public-key.pem --identity identity.txt\``;
  switch (secret.kind) {
    case 'matches':
      return undefined;
    case 'missing':
      return `${join(folder, 'hsm_secret')} is missing, and lightningd would make a new one. Get the node’s own: ${restore}`;
    case 'wrong':
      return `${secret.why}. Move it to another folder, and keep it. Then get the node’s own: ${restore}`;
    case 'unchecked':
      return `Make sure that lightningd has the node’s own secret: ${secret.why}. To get it: ${restore}`;
  }
}
