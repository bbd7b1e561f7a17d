import type { Vault } from '#core/vault.ts';
import { listGenesisKeys, readGenesisVersionIfWarm } from './genesis.ts';

interface Chain {
  readonly vault: Vault;
  readonly node: string;
}

/** The next file gets findings under the new rules, so only the last few versions can have the newest ones. */
const MAX_VERSIONS = 4;

/**
 * Returns a function that gives the distinct rules of the newest stored versions of the genesis, and reads them once
 * for each `chain`. Their signatures are not checked: they only lead to findings that are not signed either.
 */
export function createRecentRulesReader<C extends Chain, Rules extends { readonly digest: string }>(
  parse: (chain: C, text: string) => Rules | undefined,
): (chain: C) => Promise<Rules[]> {
  const known = new WeakMap<C, Promise<Rules[]>>();

  async function read(chain: C): Promise<Rules[]> {
    const rules = (await readTexts(chain)).flatMap((text) => parse(chain, text) ?? []);
    return [...new Map(rules.map((each) => [each.digest, each])).values()];
  }

  return (chain) => known.getOrInsertComputed(chain, () => read(chain));
}

async function readTexts({ vault, node }: Chain): Promise<string[]> {
  const keys = (await listGenesisKeys(vault, node)).slice(-MAX_VERSIONS).toReversed();
  const versions = await Promise.all(keys.map((key) => readGenesisVersionIfWarm(vault, key)));
  return versions.flatMap((version) => version?.value.text ?? []);
}
