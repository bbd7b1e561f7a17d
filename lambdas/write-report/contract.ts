import * as z from 'zod';
import { PERIOD_UNITS } from '#core/reports/period.ts';
import { Report, ReportPolicy } from '#core/reports/report.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { ServerSideEncryption } from '#core/storage/server-side-encryption.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** `second` is absent unless the second vault is deployed on AWS. */
export const ReportSettings = z.strictObject({
  policy: ReportPolicy,
  // Not strict, because the location also has settings that only the copy needs.
  second: z
    .object({
      bucket: z.string(),
      prefix: z.string(),
      account: z.string(),
      region: z.string(),
      serverSideEncryption: ServerSideEncryption.optional(),
    })
    .optional(),
});
export type ReportSettings = z.infer<typeof ReportSettings>;

/** Stores a signed report about the last complete period in the vault. */
export const writeReport = defineStep({
  name: 'write-report',
  env: [...LOCKING_VAULT_ENV, 'SIGNING_KEY'],
  settings: ReportSettings,
  input: z.strictObject({ last: z.enum(PERIOD_UNITS) }),
  output: z.strictObject({ key: z.string(), outcome: Report.shape.result }),
  errors: [VaultUnavailable],
});
