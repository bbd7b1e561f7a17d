import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import { HISTORY } from '../../../vault/chain/history.ts';
import { readDocument } from '../../../vault/documents.ts';
import { SETS } from '../../../vault/manifest-log.ts';
import { readOrAddFinding } from '../../../vault/verify-log.ts';
import type { NodeActivityJson, ViewData } from '../contract.ts';
import type { VaultReader } from '../vault-reader.ts';

const DAYS_SHOWN = 30;
const DAY_MS = 86_400_000;

/** Creates a reader of the backups per day. It remembers the day of each manifest, because manifests never change. */
export function createDaysReader(): (reader: VaultReader) => Promise<ViewData<'days'>> {
  const sealedDays = new Map<string, string>();

  async function readSealedDay({ vault }: VaultReader, { name, isChain }: NodeActivityJson, seq: number) {
    const log = isChain ? HISTORY : SETS;
    const key = log.getKey(name, seq);
    if (!sealedDays.has(key)) {
      const manifest = await readOrAddFinding([], key, () => readDocument(vault, key, log.schema));
      if (manifest !== undefined) sealedDays.set(key, manifest.value.sealedAt.slice(0, 10));
    }
    return sealedDays.get(key);
  }

  return (reader) =>
    mapConcurrent(reader.nodes, async (node) => ({
      node: node.name,
      days: await countBackupsByDay(node.newest, reader.ctx.clock.now(), (seq) => readSealedDay(reader, node, seq)),
    }));
}

/**
 * Counts the backups of each recent day. They are numbered in order of time, so bisection finds where a day ends, and
 * most manifests are not read. `readDay` resolves to undefined for an unreadable one.
 */
export async function countBackupsByDay(
  newest: number,
  now: Date,
  readDay: (seq: number) => Promise<string | undefined>,
): Promise<{ day: string; backups: number }[]> {
  const days = Array.from({ length: DAYS_SHOWN }, (_, n) =>
    new Date(now.getTime() - (DAYS_SHOWN - 1 - n) * DAY_MS).toISOString().slice(0, 10),
  );
  const [firstDay = ''] = days;
  const counts = new Map<string | undefined, number>();
  // Counts the backups after `low`, up to `high`.
  const count = async (low: number, lowDay: string | undefined, high: number, highDay: string | undefined) => {
    if (highDay !== undefined && highDay < firstDay) return;
    if (lowDay === highDay || high - low === 1) {
      counts.set(highDay, (counts.get(highDay) ?? 0) + high - low);
      return;
    }
    // Splits at a multiple of a power of two, so that the same manifests are read after the next backup.
    const step = 2 ** Math.floor(Math.log2(high - low - 1));
    const middleDay = await readDay(low + step);
    await Promise.all([count(low, lowDay, low + step, middleDay), count(low + step, middleDay, high, highDay)]);
  };
  if (newest > 0) await count(0, '', newest, await readDay(newest));
  return days.map((day) => ({ day, backups: counts.get(day) ?? 0 }));
}
