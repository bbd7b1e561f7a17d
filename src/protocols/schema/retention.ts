import { defineRetentionRules, keepsAll, RULES } from '#core/sets/retention-policy.ts';
import { Period } from './values.ts';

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
