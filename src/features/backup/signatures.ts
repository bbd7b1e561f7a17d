import type { CliContext } from '../../cli/command.ts';
import { type ExitCode, pickWorstExitCode } from '../../cli/exit-codes.ts';
import type { Vault } from '../../core/vault.ts';
import { getSignatureKey } from '../../vault/layout.ts';
import type { StoredSet } from '../../vault/manifests.ts';
import { checkSigned, loadTrustedKeys } from '../../vault/trust.ts';
import { publicKeysMeant, type TrustFlags } from '../shared/trust.ts';

export type Signature = Awaited<ReturnType<typeof checkSigned>>;

/** By set: is its manifest signed by one of the given keys? Undefined if no keys are given. */
export async function signaturesOf(
  shell: CliContext,
  flags: TrustFlags,
  vault: Vault,
  sets: readonly StoredSet[],
): Promise<ReadonlyMap<string, Signature> | undefined> {
  if (flags.publicKey === undefined) return undefined;
  const trust = await loadTrustedKeys(vault, await publicKeysMeant(shell, flags));
  const signatures = new Map<string, Signature>();
  for (const { id, manifest } of sets) {
    const { key, bytes, value } = manifest;
    const signature = await checkSigned(vault, trust, value.signer, bytes, (digest) => getSignatureKey(key, digest));
    signatures.set(id, signature);
  }
  return signatures;
}

const EXIT: Readonly<Record<Signature, ExitCode>> = { good: 0, wrong: 1, missing: 1, untrusted: 3 };

export const signaturesExit = (signatures: ReadonlyMap<string, Signature> | undefined): ExitCode =>
  pickWorstExitCode([...(signatures?.values() ?? [])].map((signature) => EXIT[signature]));
