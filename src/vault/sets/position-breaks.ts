import { ignoreError } from '#core/errors.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import { continuesPositions } from '#core/sets/summary.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { memoize } from '#io/async/memoize.ts';
import { readIfCited } from '../logs/documents.ts';
import { readManifestIfIntact } from '../logs/manifests.ts';

/** Leaves out the receipts that are missing or damaged. */
export async function readEndReceipts(vault: Vault, { components }: Manifest): Promise<EndReceipt[]> {
  const receipts = await Promise.all(components.map(({ end }) => readIfCited(vault, end, EndReceipt)));
  return receipts.filter((end) => end !== undefined);
}

/** Resolves to the numbers of the backups before and after each break that it finds between two backups. */
export type BreakFinder = (from: number, to: number) => Promise<number[]>;

/**
 * Finds by bisection why a backup does not continue the positions of an earlier one, such as a new synchronizer.
 * It misses a fall from which the positions have recovered. Verifies nothing: it only says which backups to read.
 */
export function createBreakFinder(vault: Vault, node: string): BreakFinder {
  const readReceiptsOf = async (seq: number): Promise<EndReceipt[]> => {
    const manifest = await readManifestIfIntact(vault, node, seq);
    return manifest === undefined ? [] : readEndReceipts(vault, manifest.value);
  };
  const readPositions = memoize(
    async (seq: number) => (await readReceiptsOf(seq).catch(ignoreError(ColdObject))) ?? [],
  );

  const findBreaks: BreakFinder = async (from, to) => {
    const [before, after] = await Promise.all([readPositions(from), readPositions(to)]);
    if (continuesPositions(before, after)) return [];
    if (to - from <= 1) return [from, to];

    const middle = Math.floor((from + to) / 2);
    return [...(await findBreaks(from, middle)), ...(await findBreaks(middle, to))];
  };
  return findBreaks;
}
