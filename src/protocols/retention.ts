import * as z from 'zod';
import { defineRetentionRules, keepsAll, MONTH_SECONDS, RULES, YEAR_SECONDS } from '../core/sets/retention-policy.ts';
import { ignoreCase } from './values.ts';

/** A lone `m` is left out: restic means months by it, and the config's other durations mean minutes. */
const UNITS = [
  ['years?|yrs?|y', YEAR_SECONDS],
  ['months?|mo', MONTH_SECONDS],
  ['weeks?|w', 7 * 86_400],
  ['days?|d', 86_400],
  ['hours?|hrs?|h', 3600],
  ['minutes?|mins?', 60],
  ['seconds?|secs?|s', 1],
] as const;

const UNIT = ignoreCase(UNITS.map(([names]) => names).join('|'));
const TERM = String.raw`(\d{1,9}(?:\.\d{1,2})?) ?(${UNIT}) ?`;

function sumSeconds(period: string): number {
  let seconds = 0;
  for (const [, amount, unit = ''] of period.matchAll(new RegExp(TERM, 'g')))
    seconds += Number(amount) * (UNITS.find(([names]) => new RegExp(`^(${names})$`, 'i').test(unit))?.[1] ?? 0);
  return Math.ceil(seconds);
}

const Period = z
  .string()
  .regex(new RegExp(`^(?=.*[1-9])(?:${TERM}){1,4}$`), {
    error: 'write a number and a unit, such as 30 minutes, 2 days, 6 months or 7 years',
  })
  .transform(sumSeconds)
  .refine((seconds) => seconds <= 100 * YEAR_SECONDS, { error: 'write at most 100 years' });

const CHOICES = RULES.filter((rule) => rule !== 'history').join(', ');

/** A retention policy in the config: of the network, a node or the second vault. */
export const Retention = defineRetentionRules(Period).superRefine(({ history, ...others }, { addIssue }) => {
  if (!keepsAll(others)) return;
  const message =
    history === undefined
      ? `give at least one of ${CHOICES}`
      : `\`history\` keeps backups for reading, not for a recovery: add at least one of ${CHOICES}`;
  addIssue({ code: 'custom', message });
});
