import { defineError } from '#core/errors.ts';
import { NodeName } from '#core/names.ts';
import { buildChainCoverageNotes, type ChainCoverage } from '#core/sets/following.ts';
import type { Vault } from '#core/vault.ts';
import { readChainManifestsNewestFirst } from '#vault/chain/newest-history.ts';
import type { LocalCapture } from './captures.ts';

/** Payloads must be captured after their chain, but the chain has no sealed blocks yet. */
export const ChainNotSealed = defineError('ChainNotSealed', 'refused', (chain: string) => [
  `the history of ${chain} has no blocks yet, and payloads are backed up after the blocks`,
  `Run \`ledgerhold backup --node ${chain}\`: it exports the chain, and then backs up the payloads.`,
]);

/**
 * Wraps a capture so that it records the chain's newest sealed block. The captured payloads are complete up to that
 * block. See `decisions/0013-payloads-after-the-chain.md`.
 */
export const withChainHeadNote = (chain: string, vault: Vault, capture: LocalCapture): LocalCapture => ({
  ...capture,
  take: async (order, watch) => {
    // The head is read before the dump starts: blocks sealed later may have payloads that are missing from the dump.
    const followed = await requireNewestSealedBlock(vault, chain);
    const captured = await capture.take(order, watch);
    return { ...captured, notes: { ...captured.notes, ...buildChainCoverageNotes(followed) } };
  },
});

async function requireNewestSealedBlock(vault: Vault, chain: string): Promise<ChainCoverage> {
  for await (const { value, sha256 } of readChainManifestsNewestFirst(vault, chain)) {
    const { seq, head } = value;
    if (head !== null) {
      return { chain: NodeName.parse(chain), seq, manifest: sha256, block: head.number, hash: head.hash };
    }
  }
  throw new ChainNotSealed(chain);
}
