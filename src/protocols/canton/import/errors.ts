import { defineError } from '#core/errors.ts';

export const ExportDamaged = defineError('ExportDamaged', 'violation', (why: string, options?: ErrorOptions) => [
  `the export cannot be imported: ${why}`,
  'Give the unchanged folder that `ledgerhold canton export --to` has written, or export again.',
  options,
]);

export const SignaturesUnreadable = defineError('SignaturesUnreadable', 'usage', (file: string, why: string) => [
  `${file} cannot be read: ${why}`,
  'Each line must be a JSON object such as {"party":"alice::1220…","signature":"…"}.',
]);

export const CoinsUnavailable = defineError(
  'CoinsUnavailable',
  'external',
  (party: string, why: string, options?: ErrorOptions) => [
    `Scan has not returned the contracts of ${party}: ${why}`,
    'Run this again, or name another super validator’s Scan with --scan. From Splice 0.11 on, its participant needs the repair service.',
    options,
  ],
);
