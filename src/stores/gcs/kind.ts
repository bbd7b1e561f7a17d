import * as z from 'zod';
import { Secret } from '#protocols/schema/values.ts';
import { BUCKET_PARAMETERS, formatBucketAddress, parseBucketSettings } from '../address.ts';
import { BUCKET_FIELDS, type VaultKind } from '../kind.ts';

const GcsSettings = z.strictObject({
  bucket: z.string().regex(/^[a-z0-9][a-z0-9._-]{2,221}$/, { error: 'write the name of the bucket, without gs://' }),
  ...BUCKET_FIELDS,
  credentials: z
    .strictObject({ serviceAccountKey: Secret.describe('The key, as JSON') })
    .optional()
    .describe('Default: Application Default Credentials, such as workload identity'),
});
export type GcsSettings = z.infer<typeof GcsSettings>;

/** A bucket on Google Cloud Storage. */
export const gcs: VaultKind<GcsSettings> = {
  schema: GcsSettings,
  scheme: 'gs',
  example: 'gs://bucket/prefix',
  parameters: BUCKET_PARAMETERS,
  parseAddress: (url) =>
    url.hostname === '' ? undefined : { bucket: url.hostname, ...parseBucketSettings(url, url.pathname) },
  formatAddress: (settings) => formatBucketAddress(`gs://${settings.bucket}`, settings),
  getDownloadCommand: (url, file) => ['gcloud', 'storage', 'cp', url, file],
};
