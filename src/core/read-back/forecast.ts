import { decideBackups } from '../decision/decide.ts';
import type { Backup } from '../decision/facts.ts';
import type { VaultRole } from '../evidence/record.ts';
import { keepsAll, type RetentionPolicy } from '../sets/retention-policy.ts';
import { createCalendar } from '../time/calendar.ts';
import { DAY_MS } from '../time/day.ts';
import { LONG_KEPT_DAYS } from './queue.ts';
import { OVERDUE_DAYS, type TrackedBackup } from './register.ts';

/** The retention of a node in each vault. */
export interface VaultPolicies {
  readonly first: RetentionPolicy;
  /** Undefined without a second vault. */
  readonly second?: RetentionPolicy | undefined;
  readonly timeZone: string;
}

/** A node's backups, and how more are added and removed. */
export interface ReadLoad {
  /** Ascending, with one entry for each backup or file. */
  readonly backups: Readonly<Record<VaultRole, readonly TrackedBackup[]>>;
  readonly kind: 'sets' | 'chain';
  readonly policies: VaultPolicies;
  readonly everySeconds: number;
  /** The limit of retention's gap rule. */
  readonly maxGapHours: number;
  /** The numbers of the backups that are on hold for long. */
  readonly held?: readonly number[];
}

export interface ForecastBackup extends TrackedBackup {
  readonly role: VaultRole;
  /** Infinite if it outlasts the forecast. */
  readonly expiresMs: number;
  readonly expiresInFirstMs: number;
}

/** Lists the present and future backups of both vaults, by applying retention after each of these numbers of `days`. */
export function forecastBackups(load: ReadLoad, days: readonly number[], now: Date): ForecastBackup[] {
  const { backups, policies } = load;
  const future = listFutureBackups(load, days.at(-1) ?? 0, now);
  const forecast = (role: VaultRole, policy: RetentionPolicy) =>
    forecastExpiry(backups[role], future, { ...load, policy, days, now });

  const inFirst = forecast('first', policies.first);
  const listVault = (role: VaultRole, expiry: ReadonlyMap<number, number>) =>
    [...backups[role], ...future].map((backup): ForecastBackup => {
      const expiresInFirstMs = inFirst.get(backup.from) ?? 0;
      // The second vault deletes nothing that the first keeps.
      return { ...backup, role, expiresInFirstMs, expiresMs: Math.max(expiresInFirstMs, expiry.get(backup.from) ?? 0) };
    });

  const copies = policies.second === undefined ? [] : listVault('second', forecast('second', policies.second));
  return [...listVault('first', inFirst), ...copies];
}

/** A year of frequent backups would be millions, so those of one hour are forecast as one batch. */
const getBatchSize = (everySeconds: number): number => Math.max(1, Math.floor(3600 / everySeconds));

/** Each is a batch of backups like the newest one. */
function listFutureBackups({ backups, everySeconds }: ReadLoad, days: number, now: Date): TrackedBackup[] {
  const newest = backups.first.at(-1);
  if (newest === undefined) return [];

  const batchSize = getBatchSize(everySeconds);
  const bytes = newest.bytes * batchSize;
  const everyMs = everySeconds * batchSize * 1000;
  const lastSlotMs = now.getTime() - ((now.getTime() - newest.createdMs) % everyMs);
  return Array.from({ length: Math.ceil((days * DAY_MS) / everyMs) }, (_, index) => {
    const seq = newest.to + index + 1;
    const createdMs = lastSlotMs + (index + 1) * everyMs;
    return { ...newest, from: seq, to: seq, bytes, createdMs, sinceMs: createdMs, readMs: undefined };
  });
}

interface Forecast extends ReadLoad {
  readonly policy: RetentionPolicy;
  readonly days: readonly number[];
  readonly now: Date;
}

interface DatedSet extends Backup {
  readonly createdMs: number;
}

function toDatedSet({ from, createdMs }: TrackedBackup): DatedSet {
  return {
    seq: from,
    createdMs,
    sealedAt: new Date(createdMs).toISOString(),
    reason: 'schedule',
    verdict: 'proven',
    condition: 'whole',
  };
}

/** When each backup of one vault expires, by its number. */
function forecastExpiry(
  present: readonly TrackedBackup[],
  future: readonly TrackedBackup[],
  { policy, policies, everySeconds, maxGapHours, held = [], days, now }: Forecast,
): Map<number, number> {
  const expiry = new Map([...present, ...future].map(({ from }) => [from, Infinity]));
  if (keepsAll(policy)) return expiry;

  const terms = { place: 'first-vault', calendar: createCalendar(policies.timeZone), maxGapHours } as const;
  const decide = (sets: readonly DatedSet[], ms: number, keepLast = policy.keepLast) =>
    decideBackups({ ...terms, backups: sets, policy: { ...policy, keepLast }, now: new Date(ms) }).sets;

  // An old backup that has outlived the policy is pinned or part of the history, and is expected to stay.
  let kept = decide(present.map(toDatedSet), now.getTime()).flatMap(({ set, keep }): DatedSet[] => {
    const outlivedDays = keep ? 0 : (now.getTime() - set.createdMs) / DAY_MS;
    const startsHistory = policy.history !== undefined && set.seq === present[0]?.from;
    if (startsHistory || held.includes(set.seq) || outlivedDays > OVERDUE_DAYS) return [{ ...set, pinned: true }];
    return outlivedDays > LONG_KEPT_DAYS ? [] : [set];
  });

  const lastBatches = policy.keepLast && Math.ceil(policy.keepLast / getBatchSize(everySeconds));
  let previousMs = now.getTime();
  for (const day of days) {
    const ms = now.getTime() + day * DAY_MS;
    const added = future.filter(({ createdMs }) => createdMs > previousMs && createdMs <= ms);
    const decisions = decide([...kept, ...added.map(toDatedSet)], ms, lastBatches);

    for (const { set, keep } of decisions) if (!keep) expiry.set(set.seq, ms);
    kept = decisions.flatMap(({ set, keep }) => (keep ? set : []));
    previousMs = ms;
  }
  return expiry;
}
