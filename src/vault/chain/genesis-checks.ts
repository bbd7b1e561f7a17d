import { GenesisCheck } from '#core/chain/genesis-check.ts';
import { ignoreError } from '#core/errors.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { getGenesisChecksPrefix } from '../layout/layout.ts';
import { readIfIntact } from '../logs/documents.ts';
import { findNewestNumber, toLog } from '../logs/numbered.ts';
import { isSignedByTrustedKey, resolveTrustedKeys, type Trust } from '../logs/trust.ts';

type TrustedKeys = Trust | { readonly publicKeys: readonly string[] };

/** The newest comparison of a chain's genesis with its headers, if it is whole and a trusted key has signed it. */
export async function readGenesisCheck(
  vault: Vault,
  node: string,
  trusted: TrustedKeys,
): Promise<GenesisCheck | undefined> {
  return (await readNewestGenesisCheck(vault, node, trusted)).check;
}

/** Like `readGenesisCheck`, and gives the key of a record that exists but cannot be used. */
export async function readNewestGenesisCheck(
  vault: Vault,
  node: string,
  trusted: TrustedKeys,
): Promise<{ readonly check?: GenesisCheck; readonly unusableKey?: string }> {
  const log = toLog(getGenesisChecksPrefix(node));
  const newest = await findNewestNumber(vault, log);
  if (newest === 0) return {};

  const key = log.keyOf(newest);
  const stored = await readIfIntact(vault, key, GenesisCheck).catch(ignoreError(ColdObject));
  if (stored?.value.node !== node) return { unusableKey: key };

  const trust = 'publicKeys' in trusted ? await resolveTrustedKeys(vault, trusted.publicKeys) : trusted;
  return (await isSignedByTrustedKey(vault, trust, stored)) ? { check: stored.value } : { unusableKey: key };
}
