import { defineError, dropFailure } from '#core/errors.ts';
import type { Vault } from '#core/vault.ts';
import { KeyFileUnusable } from '#local/keys/key-file-signer.ts';
import { listKeyFingerprints } from '#vault/logs/trust.ts';
import { type LoadedConfig, openSigner } from '../config.ts';
import { createContext, type VaultContext } from '../context.ts';

export const RehearsalOnly = defineError('RehearsalOnly', 'refused', (command: string, configFile: string) => [
  `${configFile} is for a rehearsal, and \`ledgerhold ${command}\` could change production`,
  'Rehearse with `ledgerhold restore test`. For a real recovery, run `ledgerhold init --vault` without --rehearsal in an empty folder.',
]);

/** The fingerprint of this machine's own key. Undefined if it is in KMS, where machines share it. */
export async function readMachineKey(loaded: LoadedConfig): Promise<string | undefined> {
  if (loaded.config.signing.keyFile === undefined) return undefined;
  return (await openSigner(loaded)).fingerprint();
}

/** Whether only other keys have signed in the vault. Production would take this machine's records for forgeries. */
export async function isNewMachine(loaded: LoadedConfig, vault: Vault): Promise<boolean> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a machine that cannot sign cannot pass for a forger
  const own = await readMachineKey(loaded).catch(dropFailure(KeyFileUnusable));
  if (own === undefined) return false;
  const stored = await listKeyFingerprints(vault);
  return stored.length > 0 && !stored.includes(own);
}

/** The context for a test. Until this machine has recovered or backed up a node, the test is a rehearsal. */
export async function rehearseOnNewMachine(ctx: VaultContext): Promise<VaultContext> {
  const loaded = ctx.access.vault === undefined ? ctx.findConfig() : undefined;
  // A member never signs in its copy, and keeps the results of its tests elsewhere.
  if (
    loaded === undefined ||
    loaded.config.vault.readOnly === true ||
    !(await isNewMachine(loaded, await ctx.openVault()))
  )
    return ctx;
  return createContext(ctx, { ...loaded, config: { ...loaded.config, rehearsal: true } }, ctx.access);
}
