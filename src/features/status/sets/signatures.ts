import { ignoreError } from '#core/errors.ts';
import { ColdObject } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { MAX_OPEN_REQUESTS } from '#vault/access/request-limit.ts';
import type { Document } from '#vault/logs/documents.ts';
import { checkTrustedSignature, resolveTrustedKeys } from '#vault/logs/trust.ts';
import type { VaultContext } from '../../shared/context.ts';

export type SignatureStatus = Awaited<ReturnType<typeof checkTrustedSignature>>;

/** Checks the signature of each set's manifest, by set id. Undefined unless the caller gave public keys explicitly. */
export async function checkSignaturesIfKeysGiven(
  ctx: VaultContext,
  sets: readonly { readonly id: string; readonly manifest: Document<{ readonly signer: string }> }[],
): Promise<ReadonlyMap<string, SignatureStatus> | undefined> {
  if (ctx.access.publicKey === undefined) return undefined;
  const vault = await ctx.openVault();
  const trust = await resolveTrustedKeys(vault, await ctx.readTrustedKeys());

  const signatures = await mapConcurrent(
    sets,
    async ({ id, manifest }) => {
      const status = await checkTrustedSignature(vault, trust, manifest, manifest.value.signer).catch(
        ignoreError(ColdObject),
      );
      return status === undefined ? [] : [[id, status] as const];
    },
    MAX_OPEN_REQUESTS,
  );
  return new Map(signatures.flat());
}
