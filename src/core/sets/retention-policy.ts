import * as z from 'zod';
import { formatCount } from '../text/format-count.ts';
import type { Calendar } from '../time/calendar.ts';
import { formatSeconds } from '../time/format-seconds.ts';

/** The longest month and year, so that a period is never shorter than in the calendar. */
export const MONTH_SECONDS = 31 * 86_400;
export const YEAR_SECONDS = 366 * 86_400;

const defineCount = (max: number, description: string) => z.int().min(1).max(max).describe(description);

/** The rules of a policy. `duration` parses a duration into seconds. */
export const defineRetentionRules = <Duration extends z.ZodType<number>>(duration: Duration) =>
  z
    .strictObject({
      keepLast: defineCount(10_000, 'The newest backups'),
      within: duration.describe('Every backup of this period before the newest one, such as 2 days'),
      daily: defineCount(10_000, 'Days of which the last backup is kept'),
      weekly: defineCount(10_000, 'Weeks of which the last backup is kept'),
      monthly: defineCount(1200, 'Months of which the last backup is kept'),
      yearly: defineCount(100, 'Years of which the last backup is kept'),
      history: z
        .union([duration, z.literal('forever')], { error: 'write a duration such as 7 years, or forever' })
        .describe('The fewest backups that contain all transactions of this period, such as 7 years, or forever'),
    })
    .partial();

/** Which backups of one node to keep, with durations in seconds. A policy without a rule keeps all. */
export const RetentionPolicy = defineRetentionRules(z.int().min(1));
export type RetentionPolicy = Readonly<z.infer<typeof RetentionPolicy>>;

export const RULES = RetentionPolicy.keyof().options;

/** In the manifests of a node with a policy of its own, so that the network's never takes its place unnoticed. */
export const OWN_RETENTION_FACT = 'ownRetention';

export const keepsAll = (policy: RetentionPolicy): boolean => RULES.every((rule) => policy[rule] === undefined);

/** Names the day and week of a time in the config's time zone, such as `2026-11-21` and `2026-W47`. */
export type PeriodNames = Pick<Calendar, 'formatDay' | 'formatWeek'>;

/** The rules that keep one backup of each period. `days` is the period's greatest length. */
export const PERIODS = [
  { rule: 'daily', days: 1, format: (names, instant) => names.formatDay(instant) },
  { rule: 'weekly', days: 7, format: (names, instant) => names.formatWeek(instant) },
  { rule: 'monthly', days: 31, format: (names, instant) => names.formatDay(instant).slice(0, 7) },
  { rule: 'yearly', days: 366, format: (names, instant) => names.formatDay(instant).slice(0, 4) },
] as const satisfies readonly {
  rule: keyof RetentionPolicy;
  days: number;
  format: (names: PeriodNames, instant: string) => string;
}[];

/**
 * The rules between whose backups the gap rule applies. The others only add backups: closing the gaps between yearly
 * backups would keep one of every month.
 */
export function getAnchoringRules(policy: RetentionPolicy): RetentionPolicy {
  const { keepLast, daily, weekly } = policy;
  const anchoring = { keepLast, daily, weekly };
  return keepsAll(anchoring) && !keepsAll(policy) ? { keepLast: 1 } : anchoring;
}

export const getAddingRules = ({ within, monthly, yearly }: RetentionPolicy): RetentionPolicy => ({
  within,
  monthly,
  yearly,
});

/** The rule that keeps a backup. */
export type PolicyReason =
  | { readonly code: 'last'; readonly count: number }
  | { readonly code: 'within'; readonly seconds: number }
  | { readonly code: 'period'; readonly period: string };

export function describePolicyReason(reason: PolicyReason): string {
  if (reason.code === 'last') return `one of the last ${reason.count}`;
  return reason.code === 'within' ? `within ${formatPeriod(reason.seconds)}` : `the last of ${reason.period}`;
}

/** Formats a duration of a policy as it was written, such as `7 years`. */
export function formatPeriod(seconds: number): string {
  if (seconds % YEAR_SECONDS === 0) return formatCount(seconds / YEAR_SECONDS, 'year');
  return seconds % MONTH_SECONDS === 0 ? formatCount(seconds / MONTH_SECONDS, 'month') : formatSeconds(seconds);
}

/** Formats a policy as in the config, such as `keepLast: 6, daily: 7`. */
export const formatRetention = (policy: RetentionPolicy): string =>
  RULES.flatMap((rule) => {
    const value = policy[rule];
    const isDuration = typeof value === 'number' && (rule === 'within' || rule === 'history');
    return value === undefined ? [] : `${rule}: ${isDuration ? formatPeriod(value) : value}`;
  }).join(', ');

const UNIT_SECONDS: Readonly<Record<string, number>> = {
  year: YEAR_SECONDS,
  month: MONTH_SECONDS,
  day: 86_400,
  h: 3600,
  min: 60,
  s: 1,
};

/** Reads what `formatRetention` has written into an audit's record. A duration has only its two largest units. */
export function parseRetention(text: string | undefined): RetentionPolicy | undefined {
  if (text === undefined) return undefined;

  const parseValue = (value: string): number | string => {
    const parts = [...value.replaceAll(',', '').matchAll(/(\d+) ?(year|month|day|h|min|s)?/g)];
    if (parts.length === 0) return value;

    return parts.reduce((sum, [, count, unit = 's']) => sum + Number(count) * (UNIT_SECONDS[unit] ?? 1), 0);
  };

  const rules = text === '' ? [] : text.split(', ').map((rule) => rule.split(': '));
  return RetentionPolicy.safeParse(Object.fromEntries(rules.map(([name, value = '']) => [name, parseValue(value)])))
    .data;
}
