import * as z from 'zod';
import { Instant, toInstant } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { listKeys } from '../access/listing.ts';
import { type Attempt, getLeasesPrefix } from '../layout/layout.ts';
import { putDocumentIfAbsent, readDocument, readIfIntact } from '../logs/documents.ts';

/** When a capture was first seen at a percentage. Stored with the leases, because it is not evidence for a set. */
export const SeenProgress = z.strictObject({ format: z.literal('ledgerhold/seen/1'), at: Instant });

interface CaptureRef extends Attempt {
  readonly component: string;
}

const getProgressPrefix = ({ node, slot, fence, component }: CaptureRef): string =>
  `${getLeasesPrefix(node, slot)}seen/${fence}-${component}/`;

/** Whether a poll has seen the capture's snapshot under way. */
export const hasSeenProgress = async (vault: Vault, capture: CaptureRef): Promise<boolean> =>
  (await listKeys(vault, getProgressPrefix(capture))).length > 0;

/** Records the percentage now. Resolves to the seconds since this percentage was first seen. */
export async function trackStallSeconds(
  vault: Vault,
  capture: CaptureRef,
  percent: number,
  now: Date,
): Promise<number> {
  const key = `${getProgressPrefix(capture)}${String(percent).padStart(3, '0')}.json`;
  const at = toInstant(now);
  const { won } = await putDocumentIfAbsent(vault, key, { format: 'ledgerhold/seen/1', at });
  if (won) return 0;
  const first = await readDocument(vault, key, SeenProgress);
  return first === undefined ? 0 : (now.getTime() - Date.parse(first.value.at)) / 1000;
}

const COPY_MARK = '.copy-';

/** The name under which the progress of a snapshot's copy is recorded. `requestedAt` tells a repeated copy apart. */
export const getCopyProgressName = (component: string, requestedAt: number): string =>
  `${component}${COPY_MARK}${requestedAt}`;

/** When a copy of one of a backup's snapshots last made progress, in epoch milliseconds. Undefined if none has begun. */
export async function readLastCopyProgress(vault: Vault, { node, slot, fence }: Attempt): Promise<number | undefined> {
  const keys = await listKeys(vault, `${getLeasesPrefix(node, slot)}seen/${fence}-`);
  const copies = Map.groupBy(
    keys.filter((key) => key.includes(COPY_MARK)),
    (key) => key.slice(0, key.lastIndexOf('/')),
  );
  const times: number[] = [];
  for (const percentages of copies.values()) {
    const seen = await readIfIntact(vault, percentages.at(-1) ?? '', SeenProgress);
    if (seen !== undefined) times.push(Date.parse(seen.value.at));
  }
  return times.length === 0 ? undefined : Math.max(...times);
}

/** The longest time that a capture's percentage did not change, in seconds, including the time before it ended. */
export async function readLongestStallSeconds(
  vault: Vault,
  capture: CaptureRef,
  captureEndedAt: Date,
): Promise<number> {
  const times = [captureEndedAt.getTime()];
  for await (const { key } of vault.list(getProgressPrefix(capture))) {
    const seen = await readDocument(vault, key, SeenProgress);
    if (seen !== undefined) times.push(Date.parse(seen.value.at));
  }
  return times.sort((a, b) => a - b).reduce((longest, at, n) => Math.max(longest, at - (times[n - 1] ?? at)), 0) / 1000;
}
