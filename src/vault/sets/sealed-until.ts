import { ignoreError } from '#core/errors.ts';
import { ColdObject } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { SETS } from '../logs/manifest-log.ts';
import { readManifestIfIntact } from '../logs/manifests.ts';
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

  return (await areDatedInOrder(context, seqs.slice(after.index))) ? (seqs[before.index] ?? 0) : undefined;
}

const CONSECUTIVE_SAMPLES = 8;

/**
 * Looks for a clock that stepped back to before the first of these backups. Such a step is longer than the time since
 * that backup, so samples at doubling distances show it. A date can only cause more reading, and needs no signature.
 */
async function areDatedInOrder({ vault, node }: VerifyContext, seqs: readonly number[]): Promise<boolean> {
  const samples = seqs.filter((_, index) => index < CONSECUTIVE_SAMPLES || Number.isInteger(Math.log2(index)));
  const manifests = await mapConcurrent(samples, (seq) =>
    readManifestIfIntact(vault, node, seq).catch(ignoreError(ColdObject)),
  );

  const times = manifests.flatMap((manifest) => (manifest === undefined ? [] : Date.parse(manifest.value.sealedAt)));
  return times.every((time, index) => time >= (times[index - 1] ?? time));
}

async function readSealTime(context: VerifyContext, seq: number): Promise<number | undefined> {
  const { manifest, findings } = await verifyManifestOrigin(context, SETS, seq);
  if (manifest === undefined || findings.some(({ level }) => level === 'violation')) return undefined;
  return Date.parse(manifest.value.sealedAt);
}
