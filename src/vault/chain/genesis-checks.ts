import { GenesisCheck } from '../../core/chain/genesis-check.ts';
import { ignoreError } from '../../core/errors.ts';
import { ColdObject, type Vault } from '../../core/vault.ts';
import { getGenesisChecksPrefix } from '../layout/layout.ts';
import { readIfIntact } from '../logs/documents.ts';
import { findNewestNumber, toLog } from '../logs/numbered.ts';
import { isSignedByTrustedKey, resolveTrustedKeys, type Trust } from '../logs/trust.ts';

/** The newest comparison of a chain's genesis with its headers, if it is whole and a trusted key has signed it. */
export async function readGenesisCheck(
  vault: Vault,
  node: string,
  trusted: Trust | { readonly publicKeys: readonly string[] },
): Promise<GenesisCheck | undefined> {
  const log = toLog(getGenesisChecksPrefix(node));
  const newest = await findNewestNumber(vault, log);
  if (newest === 0) return undefined;

  const stored = await readIfIntact(vault, log.keyOf(newest), GenesisCheck).catch(ignoreError(ColdObject));
  if (stored?.value.node !== node) return undefined;

  const trust = 'publicKeys' in trusted ? await resolveTrustedKeys(vault, trusted.publicKeys) : trusted;
  return (await isSignedByTrustedKey(vault, trust, stored)) ? stored.value : undefined;
}
