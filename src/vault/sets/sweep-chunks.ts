import { LedgerholdError } from '#core/errors.ts';
import { classifyLeftoverRuns } from '#core/sets/leftovers.ts';
import type { RetentionSummary } from '#core/sets/summary.ts';
import { ColdObject, type Vault, type VaultJanitor } from '#core/vault.ts';
import { type HeldAttempts, removeObject } from '../files/remove.ts';
import { getAttemptPrefix, getChunksPrefix } from '../layout/layout.ts';
import { isKeyOfKind, parseAttempt } from '../layout/parse-key.ts';
import { readAllSetsOrThrow } from '../logs/manifests.ts';
import { readLatestLease } from '../records/leases.ts';
import { readChunkList } from '../transfer/artifact.ts';
import { listOpenSeqs } from './kept.ts';

interface ChunkSweep {
  readonly node: string;
  readonly now: Date;
  readonly summary: RetentionSummary | undefined;
  readonly kept: ReadonlySet<number>;
  readonly held: HeldAttempts;
}

/**
 * Removes chunks that no set needs. Call it after sets have expired. Keeps all chunks if any chunk list cannot be read,
 * and keeps those of runs that may still be sealed, and of the sets in `kept` even if they have a tombstone. Resolves to
 * the number of bytes removed.
 */
export async function deleteUnreferencedChunks(
  vault: Vault,
  janitor: Pick<VaultJanitor, 'remove'>,
  { node, now, summary, kept, held }: ChunkSweep,
): Promise<number> {
  const listed = await Array.fromAsync(vault.list(getChunksPrefix(node)));
  const stored = listed.filter(({ key }) => isKeyOfKind(key, 'chunk'));
  if (stored.length === 0) return 0;
  const cited = await listChunksInUse(vault, node, summary, kept);
  if (cited === undefined) return 0;
  let bytes = 0;
  for (const [attempt, pieces] of Map.groupBy(stored, ({ key }) => getChunkRunPrefix(node, key))) {
    if (!cited.runs.has(attempt) && !(await isAttemptAbandoned(vault, node, attempt, now))) continue;

    for (const { key, size } of pieces.filter((each) => !cited.pieces.has(each.key)))
      if (await removeObject(janitor, key, { code: 'unused-chunk', held })) bytes += size;
  }
  return bytes;
}

/** Chunks of sets that have not expired, and the runs of all that may have chunks. Undefined if one of them cannot be read. */
async function listChunksInUse(
  vault: Vault,
  node: string,
  summary: RetentionSummary | undefined,
  kept: ReadonlySet<number>,
) {
  const pieces = new Set<string>();
  const runs = new Set<string>();
  try {
    for await (const { manifest, tombstone } of readAllSetsOrThrow(
      vault,
      node,
      await listOpenSeqs(vault, node, summary),
    )) {
      const { seq, slot, fence, components } = manifest.value;
      runs.add(getAttemptPrefix(node, slot, fence));
      if (tombstone !== undefined && !kept.has(seq)) continue;
      for (const artifact of components.flatMap(({ artifacts }) => artifacts)) {
        for (const { key } of await readChunkList(vault, artifact)) pieces.add(key);
      }
    }
  } catch (error) {
    if (error instanceof ColdObject) return undefined;
    if (error instanceof LedgerholdError && error.kind !== 'external') return undefined;
    throw error;
  }
  return { pieces, runs };
}

/** The prefix of the run that has stored a chunk. */
export function getChunkRunPrefix(node: string, chunkKey: string): string {
  const { slot = '', fence = 0 } = parseAttempt(chunkKey) ?? {};
  return getAttemptPrefix(node, slot, fence);
}

async function isAttemptAbandoned(vault: Vault, node: string, attemptPrefix: string, now: Date): Promise<boolean> {
  const { slot = '', fence = 0 } = parseAttempt(attemptPrefix) ?? {};
  const lease = (await readLatestLease(vault, node, slot))?.value;
  return classifyLeftoverRuns([{ slot, fence, cited: false, lease }], now).some(({ sweep }) => sweep);
}
