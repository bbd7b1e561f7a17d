import { LedgerholdError } from '../../core/errors.ts';
import { leftovers } from '../../core/sets/leftovers.ts';
import type { Vault, VaultJanitor } from '../../core/vault.ts';
import { readPieces } from '../artifact.ts';
import { piecesPrefix, runPrefix } from '../layout.ts';
import { latestLease } from '../leases.ts';
import { readSets } from '../manifests.ts';

/**
 * Removes pieces that no set needs any more. Call it after sets have expired. Keeps all of them if any list cannot be read, and
 * those of runs that may still be sealed. Resolves to the number of bytes.
 */
export async function sweepPieces(
  vault: Vault,
  janitor: Pick<VaultJanitor, 'remove'>,
  node: string,
  now: Date,
): Promise<number> {
  const stored = await Array.fromAsync(vault.list(piecesPrefix(node)));
  if (stored.length === 0) return 0;
  const cited = await citedBySets(vault, node);
  if (cited === undefined) return 0;
  let bytes = 0;
  for (const [attempt, pieces] of Map.groupBy(stored, ({ key }) => attemptOf(node, key))) {
    if (!cited.runs.has(attempt) && !(await hasFailed(vault, node, attempt, now))) continue;
    for (const { key, size } of pieces) if (!cited.pieces.has(key) && (await janitor.remove(key))) bytes += size;
  }
  return bytes;
}

/** Pieces of sets that have not expired, and the runs of all sets. Undefined if one of them cannot be read. */
async function citedBySets(vault: Vault, node: string) {
  const [pieces, runs] = [new Set<string>(), new Set<string>()];
  try {
    for await (const { manifest, tombstone } of readSets(vault, node)) {
      const { slot, fence, components } = manifest.value;
      runs.add(runPrefix(node, slot, fence));
      if (tombstone !== undefined) continue;
      for (const artifact of components.flatMap(({ artifacts }) => artifacts)) {
        for (const { key } of await readPieces(vault, artifact)) pieces.add(key);
      }
    }
  } catch (error) {
    if (error instanceof LedgerholdError && error.kind !== 'external') return undefined;
    throw error;
  }
  return { pieces, runs };
}

/** The prefix of the run that has stored a piece. */
function attemptOf(node: string, key: string): string {
  const [slot = '', fence = ''] = key.slice(piecesPrefix(node).length).split('/');
  return runPrefix(node, slot, Number(fence));
}

async function hasFailed(vault: Vault, node: string, attempt: string, now: Date): Promise<boolean> {
  const [, , , slot = '', fence = ''] = attempt.split('/');
  const lease = (await latestLease(vault, node, slot))?.value;
  return leftovers([{ slot, fence: Number(fence), cited: false, lease }], now).some(({ sweep }) => sweep);
}
