import { isLeaseValid } from '#core/sets/slot.ts';
import { DAY_MS } from '#core/time/day.ts';
import type { StoredObject, Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getLeasesPrefix, parseKeyNumber } from '#vault/layout/layout.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { HISTORY, SETS } from '#vault/logs/manifest-log.ts';
import { readOrAddFinding } from '#vault/logs/verify-log.ts';
import { readLease } from '#vault/records/leases.ts';
import { listSlotObjectsSince } from '#vault/sets/slots.ts';
import { correctStaleHeldLease } from '../../backup/node-status.ts';
import type { NodeActivityJson, ViewData } from '../contract.ts';
import type { VaultReader } from '../vault-reader.ts';

const DAYS_SHOWN = 30;

type Days = ViewData<'days'>[number]['days'];

/** Creates a reader of each day's backups and failed runs. It reads a node again only after a run, or on a new day. */
export function createDaysReader(): (reader: VaultReader) => Promise<ViewData<'days'>> {
  // Manifests and leases never change.
  const dayByKey = new Map<string, string | undefined>();
  const remember = async (key: string, read: () => Promise<string | undefined>): Promise<string | undefined> => {
    if (!dayByKey.has(key))
      await readOrAddFinding([], key, async () => dayByKey.set(key, (await read())?.slice(0, 10)));
    return dayByKey.get(key);
  };
  const known = new Map<string, { readonly version: string; readonly days: Days }>();

  async function readDays(vault: Vault, { name, isChain, newest }: NodeActivityJson, now: Date): Promise<Days> {
    const log = isChain ? HISTORY : SETS;
    const days = await countBackupsByDay(newest, now, (seq) => {
      const key = log.getKey(name, seq);
      return remember(key, async () => (await readDocument(vault, key, log.schema))?.value.sealedAt);
    });
    const since = new Date(now.getTime() - DAYS_SHOWN * DAY_MS);
    const leases = await listCurrentLeases(vault, name, since);
    // A day with one backup for each run has no failed one.
    const doubtful = [...Map.groupBy(leases, ({ modifiedAt }) => toDay(modifiedAt))]
      .filter(([day, runs]) => runs.length !== days.find((each) => each.day === day)?.backups)
      .flatMap(([, runs]) => runs);
    const failedOn = await mapConcurrent(doubtful, async ({ key }) => {
      const day = await remember(key, () => readFailureTime(vault, key, now));
      if (day === RUNNING) dayByKey.delete(key);
      return day;
    });
    return days.map((each) => ({ ...each, failures: failedOn.filter((day) => day === each.day).length }));
  }

  return ({ ctx, vault, nodes }) =>
    mapConcurrent(nodes, async (node) => {
      const now = ctx.clock.now();
      const version = `${toDay(now)} ${node.newest} ${node.lastFailure?.at} ${node.run?.slot}`;
      const last = known.get(node.name);
      const days = last?.version === version ? last.days : await readDays(vault, node, now);
      known.set(node.name, { version, days });
      return { node: node.name, days };
    });
}

const toDay = (time: Date): string => time.toISOString().slice(0, 10);

/** Stands in place of a time for a run that may still fail. */
const RUNNING = 'running';

/** A run that was killed has left its lease held. */
async function readFailureTime(vault: Vault, key: string, now: Date): Promise<string | undefined> {
  const stored = (await readLease(vault, key))?.value;
  const lease = stored && (await correctStaleHeldLease(vault, stored.node, stored, []));
  if (lease === undefined || lease.state === 'sealed') return undefined;
  return lease.state === 'held' && isLeaseValid(lease, now) ? RUNNING : lease.at;
}

/** The last lease of each slot that was worked on since then. */
async function listCurrentLeases(vault: Vault, node: string, since: Date): Promise<StoredObject[]> {
  const { objects } = await listSlotObjectsSince(vault, getLeasesPrefix(node), since);
  const leases = objects.filter(({ key, modifiedAt }) => parseKeyNumber(key) !== undefined && modifiedAt >= since);
  return [...new Map(leases.map((lease) => [lease.key.replace(/[^/]+$/, ''), lease])).values()];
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
    toDay(new Date(now.getTime() - (DAYS_SHOWN - 1 - n) * DAY_MS)),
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
