import { defineError, ignoreError } from '../../core/errors.ts';
import { KeyFileUnusable } from '../../local/key-file-signer.ts';
import { listKeyFingerprints } from '../../vault/trust.ts';
import { type LoadedConfig, openSigner } from './config.ts';
import { createContext, type VaultContext } from './context.ts';

export const RehearsalOnly = defineError('RehearsalOnly', 'refused', (command: string, configFile: string) => [
  `${configFile} is for a rehearsal, and \`ledgerhold ${command}\` could change production`,
  'Rehearse with `ledgerhold restore test`. For a real recovery, run `ledgerhold init --vault` without --rehearsal in an empty folder.',
]);

/** The fingerprint of this machine's own key. Undefined if there is none, or if it is in KMS, where machines share it. */
export async function readMachineKey(loaded: LoadedConfig): Promise<string | undefined> {
  if (loaded.config.signing.keyFile === undefined) return undefined;
  return (await openSigner(loaded).catch(ignoreError(KeyFileUnusable)))?.fingerprint();
}

/**
 * The context for a test. Until this machine's key has signed a backup or a recovery, production does not know it, and
 * would take its records for forgeries. The test is then a rehearsal.
 */
export async function rehearseOnNewMachine(ctx: VaultContext): Promise<VaultContext> {
  const loaded = ctx.access.vault === undefined ? ctx.findConfig() : undefined;
  const own = loaded && (await readMachineKey(loaded));
  if (loaded === undefined || own === undefined) return ctx;
  const stored = await listKeyFingerprints(await ctx.openVault());
  if (stored.length === 0 || stored.includes(own)) return ctx;
  return createContext(ctx, { ...loaded, config: { ...loaded.config, rehearsal: true } }, ctx.access);
}
