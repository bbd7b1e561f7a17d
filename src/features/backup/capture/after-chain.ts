import { defineError } from '../../../core/errors.ts';
import { NodeName } from '../../../core/names.ts';
import { buildFollowedNotes, type Followed } from '../../../core/sets/following.ts';
import type { Vault } from '../../../core/vault.ts';
import { readChainManifestsNewestFirst } from '../../../vault/chain/newest-history.ts';
import type { LocalCapture } from './captures.ts';

/** Payloads are captured after their chain, but no blocks of it are sealed yet. */
export const ChainNotSealed = defineError('ChainNotSealed', 'refused', (chain: string) => [
  `the history of ${chain} has no blocks yet, and payloads are captured after the blocks`,
  `Run \`ledgerhold backup --node ${chain}\`: it exports the chain, and then captures the payloads.`,
]);

/**
 * Adds a note to a capture: the history that was sealed before it. The payloads are complete for that part of the chain. See
 * `docs/decisions/0013-payloads-after-the-chain.md`.
 */
export const afterChain = (chain: string, vault: Vault, capture: LocalCapture): LocalCapture => ({
  ...capture,
  take: async (order, watch) => {
    // Read before the dump starts: blocks that are sealed later may have payloads that the dump lacks.
    const followed = await sealedHistory(vault, chain);
    const captured = await capture.take(order, watch);
    return { ...captured, notes: { ...captured.notes, ...buildFollowedNotes(followed) } };
  },
});

async function sealedHistory(vault: Vault, chain: string): Promise<Followed> {
  for await (const { value, sha256 } of readChainManifestsNewestFirst(vault, chain)) {
    const { seq, head } = value;
    if (head !== null) {
      return { chain: NodeName.parse(chain), seq, manifest: sha256, block: head.number, hash: head.hash };
    }
  }
  throw new ChainNotSealed(chain);
}
