import { ignoreError } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import type { RetentionSummary } from '#core/sets/summary.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { filterConcurrent, mapLazilyInGrowingBatches } from '../access/concurrency.ts';
import { getTombstoneKey, getTombstonesPrefix, parseKeyNumber } from '../layout/layout.ts';
import { listManifestSeqs, readManifestIfIntact, readTombstone, type StoredSet } from '../logs/manifests.ts';
import type { Trust } from '../logs/trust.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { readRetentionSummary } from './summary.ts';

/** Numbers of the backups that a summary does not show as expired, ascending. Without a summary: of all backups. */
export async function listOpenSeqs(vault: Vault, node: string, summary: RetentionSummary | undefined) {
  return [...(summary?.open ?? []), ...(await listManifestSeqs(vault, node, summary?.seq))];
}

interface KeptOptions {
  /** The keys that may sign a summary. Default: the key of the manifests. */
  readonly trust?: Trust | undefined;
  /** Collects the documents that cannot be read. A backup with an unreadable tombstone counts as kept. */
  readonly damaged?: Finding[];
}

/** Numbers of a node's kept backups, ascending. Verifies neither manifests nor tombstones. */
export async function listKeptSeqs(vault: Vault, node: string, options: KeptOptions = {}): Promise<number[]> {
  const { seqs, tombstones } = await listOpenSeqsAndTombstones(vault, node, options.trust);
  return filterConcurrent(seqs, async (seq) => !tombstones.has(seq) || isKept(vault, node, seq, options.damaged));
}

/** Like `listOpenSeqs` with the newest summary, and the numbers among them that have a tombstone. Reads none. */
export async function listOpenSeqsAndTombstones(vault: Vault, node: string, trust?: Trust) {
  const seqs = await listOpenSeqs(vault, node, await readRetentionSummary(vault, node, { trust }));
  const listed = await mapConcurrent(groupNeighbours(seqs), (group) => listTombstoneSeqs(vault, node, group));
  return { seqs, tombstones: new Set(listed.flat()) };
}

/** Backups whose numbers differ by at most this much share a listing of tombstones. */
const MAX_NEIGHBOUR_DISTANCE = 16;

function groupNeighbours(seqs: readonly number[]): number[][] {
  const groups: number[][] = [];
  for (const seq of seqs) {
    const group = groups.at(-1);
    if (group !== undefined && seq - (group.at(-1) ?? 0) <= MAX_NEIGHBOUR_DISTANCE) group.push(seq);
    else groups.push([seq]);
  }
  return groups;
}

/** The numbers that have a tombstone, from the first of a group to its last. */
async function listTombstoneSeqs(vault: Vault, node: string, group: readonly number[]): Promise<readonly number[]> {
  const [first = 0] = group;
  const lastKey = getTombstoneKey(node, group.at(-1) ?? first);
  // In a folder, a listing reads the names of all tombstones.
  if (group.length === 1) return (await vault.stat(lastKey)) === undefined ? [] : group;
  const found: number[] = [];
  // Each number may have a tombstone and its signature, and one more key shows the end.
  const expected = 2 * ((group.at(-1) ?? first) - first + 1) + 1;
  const after = getTombstoneKey(node, Math.max(0, first - 1));
  for await (const { key } of vault.list(getTombstonesPrefix(node), after, expected)) {
    if (key > lastKey) break;
    const seq = parseKeyNumber(key);
    if (seq !== undefined) found.push(seq);
  }
  return found;
}

/** Lazily yields a node's kept backups, newest first. Skips unreadable manifests, and verifies nothing. */
export async function* readKeptSetsNewestFirst(vault: Vault, node: string): AsyncGenerator<StoredSet> {
  const readIfKept = async (seq: number): Promise<StoredSet | undefined> => {
    if (!(await isKept(vault, node, seq))) return undefined;
    const manifest = await readManifestIfIntact(vault, node, seq).catch(ignoreError(ColdObject));
    return manifest && { id: formatSetId(node, seq), manifest, tombstone: undefined };
  };
  const seqs = await listOpenSeqs(vault, node, await readRetentionSummary(vault, node));
  for await (const set of mapLazilyInGrowingBatches(seqs.toReversed(), readIfKept, 1)) if (set) yield set;
}

const isKept = async (vault: Vault, node: string, seq: number, damaged: Finding[] = []): Promise<boolean> =>
  (await readOrAddFinding(damaged, getTombstoneKey(node, seq), () => readTombstone(vault, node, seq))) === undefined;
