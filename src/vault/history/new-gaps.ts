import * as z from 'zod';
import { toCanonicalBytes } from '#core/canonical.ts';
import { COPY_DRILLS_PREFIX } from '#core/drills/copies.ts';
import type { VaultRole } from '#core/evidence/record.ts';
import { assessHistory } from '#core/history/gaps.ts';
import { type History, listLinks } from '#core/history/stretches.ts';
import { Instant, toInstant } from '#core/names.ts';
import { ALL_NODES } from '#core/sets/retention-state.ts';
import type { Vault } from '#core/vault.ts';
import { listKeys } from '../access/listing.ts';
import { getTombstonesPrefix } from '../layout/layout.ts';
import { readIfIntact } from '../logs/documents.ts';

/** Says when retention first saw a gap in a node's history. It is not signed, because it only causes a notification. */
const SeenGap = z.strictObject({ format: z.literal('ledgerhold/history-gap/1'), at: Instant, text: z.string() });

/** Below `tombstones/`, where retention may write, and where every release copies and verifies only numbered keys. */
const getSeenGapsPrefix = (node: string): string => `${getTombstonesPrefix(node)}history/`;

/** Long enough for every scheduler to notify, and shorter than the time after which a receiver gets an alarm again. */
export const NEW_GAP_HOURS = 3;

/** Records each gap that breaks the `history` of one vault, unless it is on record. Both vaults' records are in the first. */
export async function recordNewGaps(
  firstVault: Vault,
  node: string,
  history: History,
  now: Date,
  role: VaultRole = 'first',
): Promise<void> {
  const prefix = getSeenGapsPrefix(node);
  // A gap that the first vault has too was told already.
  const ofSecond = { prefix: `${prefix}second/`, toldPrefix: prefix, opening: 'in the second vault, ' };

  await recordGapsAt(firstVault, role === 'first' ? { prefix } : ofSecond, history, now);
}

/** The same for the second account, below the one prefix that its retention can write. Resolves to the new gaps' texts. */
export const recordOwnGaps = (vault: Vault, node: string, history: History, now: Date): Promise<string[]> =>
  recordGapsAt(vault, { prefix: `${COPY_DRILLS_PREFIX}${ALL_NODES}.retention/gaps/${node}/` }, history, now);

interface GapRecords {
  readonly prefix: string;
  /** A prefix of `prefix`, whose records count too. */
  readonly toldPrefix?: string;
  /** Precedes each text. */
  readonly opening?: string;
}

async function recordGapsAt(vault: Vault, records: GapRecords, history: History, now: Date): Promise<string[]> {
  const { prefix, toldPrefix = prefix, opening = '' } = records;
  const { gaps: all, notChecked } = assessHistory(history);
  // A listing that has failed has an alarm of its own.
  const gaps = all.filter(({ cause }) => cause !== 'unproven' || notChecked.length === 0);
  if (gaps.length === 0) return [];

  const keys = await listKeys(vault, toldPrefix);
  const seen = new Set(keys.map((key) => key.slice((key.startsWith(prefix) ? prefix : toldPrefix).length)));
  const recorded: string[] = [];

  for (const { component, after, to, text } of gaps) {
    // A gap at the end of the history grows with each backup, so its start names it.
    const name = `${component}-${after === undefined ? `to-${to}` : `after-${after}`}.json`;
    // It also shrinks while its start leaves the period, so an empty marker has each extent that was seen.
    const marker = `${component}-until-${to}-from-`;
    const starts = [...seen].filter((each) => each.startsWith(marker)).map((each) => each.slice(marker.length));
    if (starts.some((start) => /^\d+$/.test(start) && BigInt(start) <= (after ?? 0n))) continue;
    // It grows once more when the good backup before it expires, but only by positions from before the period.
    if (starts.length > 0 && isAtStartOfPeriod(history, component, after)) continue;

    if (!seen.has(name)) {
      const gap = SeenGap.parse({ format: 'ledgerhold/history-gap/1', at: toInstant(now), text: `${opening}${text}` });
      await vault.putOnce(`${prefix}${name}`, toCanonicalBytes(gap));
      recorded.push(text);
    }
    if (after !== undefined && to !== undefined) await vault.putOnce(`${prefix}${marker}${after}`, new Uint8Array());
  }

  return recorded;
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
