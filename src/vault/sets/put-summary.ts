import { toInstant } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import { continuesPositions, RetentionSummary } from '#core/sets/summary.ts';
import { DAY_MS } from '#core/time/day.ts';
import type { Vault } from '#core/vault.ts';
import { mapLazilyInGrowingBatches } from '../access/concurrency.ts';
import { getManifestsPrefix, getTombstonesPrefix } from '../layout/layout.ts';
import { putSigned } from '../logs/documents.ts';
import { readManifestIfIntact, type StoredManifest } from '../logs/manifests.ts';
import { storeSignerPublicKey } from '../logs/trust.ts';
import { readHoldsToCarry } from './holds.ts';
import { readEndReceipts } from './position-breaks.ts';
import { computeVaultDigest, EXPIRED_PER_SUMMARY, getSummaryKey, isOwnSummary } from './summary.ts';

/** A node with few backups gets a new summary after this time, and with it a search of all runs for leftovers. */
const SUMMARY_MAX_AGE_MS = 7 * DAY_MS;

export function isSummaryDue(
  previous: RetentionSummary | undefined,
  { head, expired }: { readonly head: number; readonly expired: number },
  now: Date,
): boolean {
  if (expired >= EXPIRED_PER_SUMMARY) return true;
  if (previous === undefined || head <= previous.seq) return false;
  return Math.abs(now.getTime() - Date.parse(previous.at)) > SUMMARY_MAX_AGE_MS;
}

/**
 * Whether each expired backup still has its manifest and tombstone with signatures, unchanged since the summary. A move
 * gives all files new dates, so these do not count for the summary of another address.
 */
export async function areExpiredDocumentsUntouched(vault: Vault, summary: RetentionSummary): Promise<boolean> {
  const { node, seq } = summary;
  const writtenAtMs = isOwnSummary(vault, summary)
    ? (await vault.stat(getSummaryKey(summary)))?.modifiedAt.getTime()
    : Infinity;
  if (writtenAtMs === undefined) return false;

  const open = new Set<number>(summary.open);
  for (const prefix of [getManifestsPrefix(node), getTombstonesPrefix(node)]) {
    const found = new Set<string>();
    for await (const { key, modifiedAt } of vault.list(prefix)) {
      const [, number, extension] = /^(\d{8})(?:-[0-9a-f]{64})?\.(json|sig)$/.exec(key.slice(prefix.length)) ?? [];
      if (number === undefined || Number(number) > seq || open.has(Number(number))) continue;
      if (modifiedAt.getTime() > writtenAtMs) return false;
      found.add(`${number}.${extension}`);
    }
    if (found.size !== 2 * (seq - open.size)) return false;
  }
  return true;
}

interface SummaryContent {
  readonly previous: RetentionSummary | undefined;
  /** The verified manifests that `previous` does not show as expired, oldest first. */
  readonly manifests: readonly StoredManifest[];
  /** Those among them that have expired and left nothing to delete. */
  readonly finished: ReadonlySet<number>;
}

/** Signs and stores the next summary, unless the vault has one that says the same. */
export async function putRetentionSummary(
  vault: Vault,
  signer: Signer,
  { previous, manifests, finished }: SummaryContent,
  now: Date,
): Promise<void> {
  const head = manifests.at(-1);
  if (head === undefined) return;
  const { node, seq } = head.value;
  const open = manifests.map(({ value }) => value.seq).filter((each) => !finished.has(each));
  const about = { node, seq, open, vault: computeVaultDigest(vault) };
  if ((await vault.stat(getSummaryKey(about))) !== undefined) return;
  const summary = RetentionSummary.parse({
    format: 'ledgerhold/retention-summary/1',
    ...about,
    manifest: head.sha256,
    breaks: await findPositionBreaks(vault, previous, manifests),
    holds: await readHoldsToCarry(vault, node, now, previous),
    at: toInstant(now),
    signer: await storeSignerPublicKey(vault, signer),
  });
  await putSigned(vault, signer, getSummaryKey(summary), summary);
}

async function findPositionBreaks(
  vault: Vault,
  previous: RetentionSummary | undefined,
  manifests: readonly StoredManifest[],
): Promise<number[]> {
  const last = previous && (await readManifestIfIntact(vault, previous.node, previous.seq));
  const compared = [...(last ? [last] : []), ...manifests.filter(({ value }) => value.seq > (previous?.seq ?? 0))];
  const readPositions = async ({ value }: StoredManifest) => ({
    seq: value.seq,
    endReceipts: await readEndReceipts(vault, value),
  });
  const breaks = new Set<number>(previous?.breaks);
  let before: Awaited<ReturnType<typeof readPositions>> | undefined;
  for await (const set of mapLazilyInGrowingBatches(compared, readPositions)) {
    if (before !== undefined && !continuesPositions(before.endReceipts, set.endReceipts))
      breaks.add(before.seq).add(set.seq);
    before = set;
  }
  return [...breaks];
}
