import * as z from 'zod';
import { defineRetentionRules, keepsAll, MONTH_SECONDS, RULES, YEAR_SECONDS } from '../core/sets/retention-policy.ts';
import { Seconds } from './values.ts';

const MonthsOrYears = z
  .string()
  .regex(/^[1-9]\d{0,2} ?(?:[Mm]onths?|[Yy]ears?|y)$/)
  .transform((text) => Number.parseInt(text, 10) * (/month/i.test(text) ? MONTH_SECONDS : YEAR_SECONDS));

const Period = z.union([Seconds, MonthsOrYears], {
  error: 'write a number and a unit, such as 36 hours, 2 days, 6 months or 7 years',
});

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
