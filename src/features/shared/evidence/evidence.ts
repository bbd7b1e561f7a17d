import { LedgerholdError } from '#core/errors.ts';
import type { Result } from '#core/evidence/record.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { getPublicKeyObjectKey } from '#vault/layout/layout.ts';
import { readVaultFormat } from '#vault/logs/format.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { recordResults } from '#vault/records/evidence.ts';
import { openSigner } from '../config.ts';
import type { VaultContext } from '../context.ts';
import { readConfigPublicKeys } from '../signing-keys.ts';

/** Whether the results are in the vault now, and if not, why not and how to get them there. */
export type Recorded = { readonly isRecorded: true } | { readonly isRecorded: false; readonly why: string };

export const refuseRecord = (by: string, why: string): Recorded => ({
  isRecorded: false,
  why: `${why}. Run \`ledgerhold ${by}\` with the config, its signing key and write access to the vault.`,
});

const KEY_NOT_USED: Recorded = {
  isRecorded: false,
  why: 'the config’s signing key has not signed in this vault. Results are recorded after the first backup with this key.',
};

/**
 * Records results in the context's vault, by node, if this machine has the vault's signing key and may write there.
 * A failure is returned, because the command's own result stands without a record.
 */
export async function tryRecordResults(
  ctx: VaultContext,
  by: string,
  results: ReadonlyMap<string, readonly Result[]>,
): Promise<Recorded> {
  const refuse = (why: string) => refuseRecord(by, why);
  try {
    const loaded = ctx.findConfig();
    if (loaded === undefined) return refuse('there is no config');
    const vault = await ctx.openVault();
    const { network } = loaded.config;
    if ((await readVaultFormat(vault))?.network !== network) return refuse('the config is for another network');
    const signer = await openSigner(loaded);
    const trust = await resolveTrustedKeys(vault, await readConfigPublicKeys(loaded, signer));
    // Other readers would not trust a record by a key that has never signed here.
    if ((await vault.stat(getPublicKeyObjectKey(await signer.fingerprint()))) === undefined) return KEY_NOT_USED;
    await mapNodes(results, ([node, ofNode]) =>
      recordResults({ vault, network, trust, signer, clock: ctx.clock, by }, node, ofNode),
    );
    return { isRecorded: true };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return refuse(error.message);
  }
}
