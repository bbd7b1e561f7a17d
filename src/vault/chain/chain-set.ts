import type { ChainManifest } from '#core/chain/chain.ts';
import { formatSetId } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { mapLazilyInGrowingBatches } from '../access/concurrency.ts';
import { HISTORY, readSealedManifestWithSignature } from '../logs/manifest-log.ts';
import { listVaultSubfolderNames, NoSuchSet } from '../logs/manifests.ts';
import { listDocumentNumbers } from '../logs/numbered.ts';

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
  const seqs = await listDocumentNumbers(vault, HISTORY.getPrefix(node));
  const read = async (n: number) => (await readSealedManifestWithSignature(vault, HISTORY, node, n))?.link.value;
  const findSeqOfSlot = async () => {
    for await (const manifest of mapLazilyInGrowingBatches(seqs.toReversed(), read, 1))
      if (manifest?.slot === rest) return manifest.seq;
    return undefined;
  };
  const newest = seqs.at(-1) ?? 0;
  const seq = rest === 'latest' ? newest : /^\d{1,8}$/.test(rest) ? Number(rest) : await findSeqOfSlot();
  if (seq === undefined || seq < 1 || seq > newest) {
    const known = seqs.map((n) => formatSetId(node, n));
    throw new NoSuchSet(`${node}/${rest}`, known);
  }
  const later = await mapConcurrent(
    seqs.filter((n) => n > seq),
    read,
  );
  return { node, seq, isEarlierBranch: orphansEarlierRecords(later.filter((manifest) => manifest !== undefined)) };
}

/** Whether these manifests take a record out of the chain that none of them has added. */
function orphansEarlierRecords(manifests: readonly ChainManifest[]): boolean {
  const added = new Set(manifests.flatMap(({ records }) => records.map(({ sha256 }) => sha256)));
  return manifests.some(({ orphaned }) => orphaned.some(({ sha256 }) => !added.has(sha256)));
}
