import * as z from 'zod';
import { toCanonicalBytes } from '../../core/canonical.ts';
import { assessHistory } from '../../core/history/gaps.ts';
import { type History, listLinks } from '../../core/history/stretches.ts';
import { Instant, toInstant } from '../../core/names.ts';
import type { Vault } from '../../core/vault.ts';
import { listKeys } from '../access/listing.ts';
import { getTombstonesPrefix } from '../layout/layout.ts';
import { readIfIntact } from '../logs/documents.ts';

/** Says when retention first saw a gap in a node's history. It is not signed, because it only causes a notification. */
const SeenGap = z.strictObject({ format: z.literal('ledgerhold/history-gap/1'), at: Instant, text: z.string() });

/** Below `tombstones/`, where retention may write, and where every release copies and verifies only numbered keys. */
const getSeenGapsPrefix = (node: string): string => `${getTombstonesPrefix(node)}history/`;

/** Long enough for every scheduler to notify, and shorter than the time after which a receiver gets an alarm again. */
export const NEW_GAP_HOURS = 3;

/** Records each gap that breaks `retention.history`, unless it is on record. */
export async function recordNewGaps(vault: Vault, node: string, history: History, now: Date): Promise<void> {
  const { gaps: all, notChecked } = assessHistory(history);
  // A listing that has failed has an alarm of its own.
  const gaps = all.filter(({ cause }) => cause !== 'unproven' || notChecked.length === 0);
  if (gaps.length === 0) return;
  const prefix = getSeenGapsPrefix(node);
  const seen = new Set(await listKeys(vault, prefix));
  for (const { component, after, to, text } of gaps) {
    // A gap at the end of the history grows with each backup, so its start names it.
    const key = `${prefix}${component}-${after === undefined ? `to-${to}` : `after-${after}`}.json`;
    const gap = SeenGap.parse({ format: 'ledgerhold/history-gap/1', at: toInstant(now), text });
    // It also shrinks while its start leaves the period, so an empty marker has each extent that was seen.
    const markerPrefix = `${prefix}${component}-until-${to}-from-`;
    const starts = [...seen]
      .filter((each) => each.startsWith(markerPrefix))
      .map((each) => each.slice(markerPrefix.length));
    if (starts.some((start) => /^\d+$/.test(start) && BigInt(start) <= (after ?? 0n))) continue;
    // It grows once more when the good backup before it expires, but only by positions from before the period.
    if (starts.length > 0 && isAtStartOfPeriod(history, component, after)) continue;
    if (!seen.has(key)) await vault.putOnce(key, toCanonicalBytes(gap));
    if (after !== undefined && to !== undefined) await vault.putOnce(`${markerPrefix}${after}`, new Uint8Array());
  }
}

function isAtStartOfPeriod({ period, timelines }: History, component: string, after = 0n): boolean {
  const links = timelines.filter((each) => each.component === component).flatMap(listLinks);
  const good = links.flatMap(({ isInPeriod, state, span }) => (isInPeriod && state === 'good' && span) || []);
  return typeof period === 'number' && good.every(({ to }) => to > after);
}

/** Describes the gaps that were first seen in the last `NEW_GAP_HOURS`. */
export async function readNewGaps(vault: Vault, node: string, now: Date): Promise<string[]> {
  const isNew = (at: Date) => Math.abs(now.getTime() - at.getTime()) < NEW_GAP_HOURS * 3_600_000;
  const texts: string[] = [];
  for await (const { key, modifiedAt } of vault.list(getSeenGapsPrefix(node))) {
    // The watchdog may not read the empty markers, because they are not documents.
    const gap =
      key.endsWith('.json') && isNew(modifiedAt) ? (await readIfIntact(vault, key, SeenGap))?.value : undefined;
    if (gap !== undefined && isNew(new Date(gap.at))) texts.push(gap.text);
  }
  return texts;
}
