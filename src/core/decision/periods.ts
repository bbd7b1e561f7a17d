/** What `keepLast`, `within`, `daily`, `weekly`, `monthly` and `yearly` select. */

import { MAX_COPY_LAG_SECONDS } from '../copies/copies.ts';
import type { BackupCopy } from '../copies/copy-retention.ts';
import { Instant } from '../names.ts';
import { PERIODS, type PeriodNames, type PolicyReason, type RetentionPolicy } from '../sets/retention-policy.ts';
import { LONG_PAUSE_MS, omitFuture } from './clock.ts';
import type { Backup, NodeFacts } from './facts.ts';

interface Picker<Item> {
  /** ISO 8601. */
  readonly getTime: (item: Item) => string;
  readonly pickLast: (newestFirst: readonly Item[], count: number) => readonly Item[];
  /** Picks what stands for one period. */
  readonly pickOfPeriod: (newestFirst: readonly Item[]) => readonly Item[];
}

export type Selected<Item> = readonly [Item, PolicyReason];

/** Only periods with a backup count, and `within` ends at the newest backup, so nothing expires while backups fail. */
function* applyPolicy<Item>(
  newestFirst: readonly Item[],
  policy: RetentionPolicy,
  calendar: PeriodNames,
  { getTime, pickLast, pickOfPeriod }: Picker<Item>,
): Generator<Selected<Item>> {
  const { keepLast = 0, within } = policy;
  const [newest] = newestFirst;
  if (newest === undefined) return;

  for (const item of pickLast(newestFirst, keepLast)) yield [item, { code: 'last', count: keepLast }];

  if (within !== undefined) {
    const since = Date.parse(getTime(newest)) - within * 1000;
    const recent = newestFirst.filter((item) => Date.parse(getTime(item)) >= since);
    for (const item of recent) yield [item, { code: 'within', seconds: within }];
  }

  for (const { rule, format } of PERIODS) {
    const count = policy[rule];
    if (count === undefined) continue;

    const periods = Map.groupBy(newestFirst, (item) => format(calendar, getTime(item)));
    for (const [period, items] of [...periods].slice(0, count))
      for (const item of pickOfPeriod(items)) yield [item, { code: 'period', period }];
  }
}

/** Selects by the time of the manifests. A period gets its newest preferred backup, or else its newest. */
export function selectByPolicy<Item extends { readonly sealedAt: string }>(
  newestFirst: readonly Item[],
  policy: RetentionPolicy,
  calendar: PeriodNames,
  isPreferred: (item: Item) => boolean,
): Selected<Item>[] {
  return Array.from(
    applyPolicy(newestFirst, policy, calendar, {
      getTime: ({ sealedAt }) => sealedAt,
      pickLast: (all, count) => all.slice(0, count),
      pickOfPeriod: (all) => [...all.filter(isPreferred), ...all].slice(0, 1),
    }),
  );
}

/** Applies `monthly` and `yearly` by the time of the data. Selects nothing if that is always the time of the manifest. */
export function selectByDataTime<Item extends Pick<Backup, 'seq' | 'sealedAt' | 'dataTime'>>(
  items: readonly Item[],
  { policy: { monthly, yearly }, calendar, now }: Pick<NodeFacts, 'policy' | 'calendar' | 'now'>,
  isPreferred: (item: Item) => boolean,
): Selected<Item>[] {
  if (items.every(({ sealedAt, dataTime = sealedAt }) => dataTime === sealedAt)) return [];

  const redated = items.map((item) => ({ ...item, sealedAt: item.dataTime ?? item.sealedAt }));
  const newestFirst = omitFuture(redated, now).sort((a, b) => Date.parse(b.sealedAt) - Date.parse(a.sealedAt));

  return selectByPolicy(newestFirst, { monthly, yearly }, calendar, isPreferred);
}

/**
 * Selects in the second account, where each database keeps its own copies, and at least one. Whoever takes over the
 * first account can forge a backup's time, so the policy is applied by the claimed time and again by a credible one.
 */
export function selectCopiesByPolicy(
  copies: readonly BackupCopy[],
  policy: RetentionPolicy,
  calendar: PeriodNames,
): Selected<BackupCopy>[] {
  return [getClaimedTime, getCredibleTime].flatMap((getTime) => {
    const dated = copies.map((copy) => ({ ...copy, takenAt: getTime(copy) }));
    const newestFirst = dated.sort((a, b) => b.takenAt.getTime() - a.takenAt.getTime());

    return Array.from(
      applyPolicy(newestFirst, policy, calendar, {
        getTime: ({ takenAt }) => takenAt.toISOString(),
        pickLast: pickLastOfEachDatabase,
        pickOfPeriod: (all) => pickLastOfEachDatabase(all, 1),
      }),
    );
  });
}

/** The backup's slot, unless that is a name, or later than the time that AWS reports. */
function getClaimedTime({ slot, takenAt }: BackupCopy): Date {
  const time = Instant.safeParse(slot).data;
  return time === undefined ? takenAt : new Date(Math.min(Date.parse(time), takenAt.getTime()));
}

/** The claimed time, unless it is further from AWS's than a copy can take. */
function getCredibleTime(copy: BackupCopy): Date {
  const claimed = getClaimedTime(copy);
  const lagMs = copy.takenAt.getTime() - claimed.getTime();

  return lagMs > MAX_COPY_LAG_SECONDS * 1000 ? copy.takenAt : claimed;
}

/** A database without a copy for longer than any schedule was replaced or removed, and keeps only its last one. */
function pickLastOfEachDatabase(newestFirst: readonly BackupCopy[], count: number): BackupCopy[] {
  const getNewestMs = ([newest]: readonly BackupCopy[]): number => Number(newest?.takenAt);
  const databases = Map.groupBy(newestFirst, ({ kind, source }) => `${kind} ${source}`);

  return [...databases.values()].flatMap((own) => {
    const hasEnded = getNewestMs(newestFirst) - getNewestMs(own) > LONG_PAUSE_MS;
    return own.slice(0, hasEnded ? 1 : Math.max(1, count));
  });
}
