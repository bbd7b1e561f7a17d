/** The last geth that supports chains without proof of stake: Clique and private proof of work. */
export const LAST_PRE_POS_GETH = '1.13.15';

/**
 * Whether a chain with this genesis needs a geth before 1.14. Later versions refuse a genesis without
 * `terminalTotalDifficulty` (go-ethereum `eth/ethconfig/config.go`: “Geth only supports PoS networks”).
 */
export function needsPreMergeGeth(genesis: unknown): boolean {
  const { config } = (typeof genesis === 'object' && genesis !== null ? genesis : {}) as { readonly config?: unknown };
  if (typeof config !== 'object' || config === null) return false;
  return !('terminalTotalDifficulty' in config) || config.terminalTotalDifficulty === null;
}

/** Whether this geth supports only proof of stake. `version` is the one that `geth version` prints, such as 1.17.8. */
export function isProofOfStakeOnlyGeth(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > 1 || minor >= 14;
}

/** The warning for a restore plan. `found` is the installed program and its version, if there is one. */
export function describeGethIncompatibility(
  genesis: unknown,
  found: { readonly binary: string; readonly version: string | undefined } | undefined,
): string | undefined {
  const remedy = `use geth ${LAST_PRE_POS_GETH} or older for such a chain, and give it with --binary`;
  if (genesis === undefined)
    return `geth 1.14 and later do not support chains with Clique or proof of work; ${remedy}.`;
  if (!needsPreMergeGeth(genesis)) return undefined;
  if (found?.version === undefined)
    return `This chain has no proof of stake, and geth 1.14 and later support only proof of stake; ${remedy}.`;
  if (!isProofOfStakeOnlyGeth(found.version)) return undefined;
  return `${found.binary} is geth ${found.version}, which supports only proof of stake, and this chain has none; ${remedy}.`;
}
