import { SETS } from '../logs/manifest-log.ts';
import { type VerifyContext, verifyManifestOrigin } from '../logs/verify-log.ts';

/**
 * Finds by bisection the last of these ascending numbers whose backup was sealed until a time; 0 if all are later.
 * Undefined if a manifest on the way is damaged, forged or dated out of order: then only reading each one can tell.
 */
export async function findLastSealedUntil(
  context: VerifyContext,
  seqs: readonly number[],
  time: Date,
): Promise<number | undefined> {
  let before = { index: -1, sealedAt: Number.NEGATIVE_INFINITY };
  let after = { index: seqs.length, sealedAt: Number.POSITIVE_INFINITY };

  // The newest backup comes first: a wanted time is usually recent, and its date bounds those of the others.
  for (let index = seqs.length - 1; index > before.index; index = Math.floor((before.index + after.index) / 2)) {
    const sealedAt = await readSealTime(context, seqs[index] ?? 0);
    if (sealedAt === undefined || sealedAt < before.sealedAt || sealedAt > after.sealedAt) return undefined;

    if (sealedAt <= time.getTime()) before = { index, sealedAt };
    else after = { index, sealedAt };
  }
  return seqs[before.index] ?? 0;
}

async function readSealTime(context: VerifyContext, seq: number): Promise<number | undefined> {
  const { manifest, findings } = await verifyManifestOrigin(context, SETS, seq);
  if (manifest === undefined || findings.some(({ level }) => level === 'violation')) return undefined;
  return Date.parse(manifest.value.sealedAt);
}
