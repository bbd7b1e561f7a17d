import { dropFailure, getErrorMessage } from '#core/errors.ts';
import type { Vault } from '#core/vault.ts';
import { KeyFileUnusable } from '#local/keys/key-file-signer.ts';
import { createSignedCheckpointStore } from '#local/state/checkpoint-file.ts';
import type { Checkpoints } from '#vault/verify/checkpoint.ts';
import { openSigner } from '../shared/config.ts';
import type { VaultContext } from '../shared/context.ts';
import { findConfigStateFolders } from '../shared/state.ts';
import { readPackageVersion } from '../shared/system/package-root.ts';

/**
 * Opens the checkpoints of the config's own vault. Undefined for another vault or other keys, because a checkpoint is
 * only valid for the key that signed it. Without `resume`, a new checkpoint is written, but the last one is not read.
 */
export async function openCheckpointsIfOwnVault(
  ctx: VaultContext,
  vault: Vault,
  { resume }: { readonly resume: boolean },
): Promise<Checkpoints | undefined> {
  if (ctx.access.vault !== undefined || ctx.access.publicKey !== undefined) return undefined;
  const config = ctx.findConfig();
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- if the private key is lost, earlier public keys are enough to verify
  const signer = config && (await openSigner(config).catch(dropFailure(KeyFileUnusable)));
  if (config === undefined || signer === undefined) return undefined;
  // A checkpoint only saves time, so one in another state folder is not looked for.
  const store = createSignedCheckpointStore(findConfigStateFolders(config).current, vault.url, signer);
  return {
    clock: ctx.clock,
    version: readPackageVersion(),
    read: resume ? store.read : async () => undefined,
    // The result is valid without a checkpoint, for example if this key may not sign, or the folder is read-only.
    write: (value) =>
      store.write(value).catch((error: unknown) => {
        ctx.report({ type: 'progress', message: `no checkpoint is kept: ${getErrorMessage(error)}` });
      }),
  };
}
