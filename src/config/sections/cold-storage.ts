import * as z from 'zod';
import { TransitionClass } from '#core/storage/storage-classes.ts';
import { LongDays } from '#stores/s3/kind.ts';

/** S3's minimum for Standard-IA. It also gives the read-back time to verify a copy before it is archived. */
const MIN_DAYS = 30;

export const ColdStorage = z
  .strictObject({
    after: LongDays.refine((days) => days >= MIN_DAYS, { error: `write at least ${MIN_DAYS} days` }).describe(
      'The age at which a file moves, such as `90 days`',
    ),
    storageClass: TransitionClass.default('GLACIER').describe('The S3 storage class'),
  })
  .describe('On AWS: moves old backup files to a colder storage class. Default: nothing moves');

export const COLD_STORAGE_NEEDS_STACK =
  'this needs a bucket that `aws` deploys: remove it, and give the bucket a lifecycle rule as in docs/cold-storage.md';
