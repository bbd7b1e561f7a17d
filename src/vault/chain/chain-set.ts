import { formatSetId } from '../../core/names.ts';
import type { Vault } from '../../core/vault.ts';
import { findHeadSeq } from '../manifest-log.ts';
import { listVaultSubfolderNames, NoSuchSet } from '../manifests.ts';
import { HISTORY, readHistory } from './history.ts';
import { readChainManifestsNewestFirst } from './newest-history.ts';

/** A chain's history as of one manifest. */
export interface ChainSet {
  readonly node: string;
  readonly seq: number;
  /** Whether a later reorganisation has orphaned some of this history's blocks. */
  readonly isEarlierBranch: boolean;
}

/**
 * Resolves `NODE/NUMBER`, a number, a slot or `latest`. Undefined if the selector refers to no chain. In a vault that
 * also has sets, a chain must be selected by its node name. Rejects with `NoSuchSet`.
 */
export async function resolveChainManifestSelector(
  vault: Vault,
  selector: string,
  defaultNode?: string,
): Promise<ChainSet | undefined> {
  const slash = selector.indexOf('/');
  const owner = slash === -1 ? defaultNode : selector.slice(0, slash);
  const rest = selector.slice(slash + 1);
  if (owner === undefined && (await listVaultSubfolderNames(vault)).length > 0) return undefined;
  const chains = (await listVaultSubfolderNames(vault, 'chain')).filter(
    (each) => owner === undefined || each === owner,
  );
  const [node] = chains;
  if (node === undefined) return undefined;
  if (chains.length > 1) {
    const candidates = chains.map((each) => `${each}/${rest}`);
    throw new NoSuchSet(selector, [], candidates);
  }
  const newest = await findHeadSeq(vault, HISTORY, node);
  const seq =
    rest === 'latest' ? newest : /^\d{1,8}$/.test(rest) ? Number(rest) : await findManifestSeqOfSlot(vault, node, rest);
  if (seq === undefined || seq < 1 || seq > newest) {
    const known = Array.from({ length: newest }, (_, n) => formatSetId(node, n + 1));
    throw new NoSuchSet(`${node}/${rest}`, known);
  }
  const { entries, reorganisations } = await readHistory(vault, node);
  const later = reorganisations.filter((manifest) => manifest.seq > seq);
  const orphanedLater = new Set(later.flatMap(({ orphaned }) => orphaned.map(({ sha256 }) => sha256)));
  const isEarlierBranch = entries.some((entry) => entry.seq <= seq && orphanedLater.has(entry.record.sha256));
  return { node, seq, isEarlierBranch };
}

async function findManifestSeqOfSlot(vault: Vault, node: string, slot: string): Promise<number | undefined> {
  for await (const { value } of readChainManifestsNewestFirst(vault, node)) if (value.slot === slot) return value.seq;
  return undefined;
}
