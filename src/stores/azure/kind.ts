import * as z from 'zod';
import { Secret } from '#protocols/schema/values.ts';
import { BUCKET_PARAMETERS, formatBucketAddress, parseBucketSettings } from '../address.ts';
import { BUCKET_FIELDS, type VaultKind } from '../kind.ts';

const AzureSettings = z.strictObject({
  account: z.string().regex(/^[a-z0-9]{3,24}$/, { error: 'write the name of the storage account' }),
  container: z.string().regex(/^[a-z0-9-]{3,63}$/, { error: 'write the name of the container' }),
  ...BUCKET_FIELDS,
  credentials: z
    .strictObject({ accountKey: Secret })
    .optional()
    .describe('Default: AZURE_STORAGE_KEY, or else DefaultAzureCredential, such as workload identity'),
});
export type AzureSettings = z.infer<typeof AzureSettings>;

/** A container of Azure Blob Storage. */
export const azure: VaultKind<AzureSettings> = {
  schema: AzureSettings,
  scheme: 'azure',
  example: 'azure://account/container/prefix',
  parameters: BUCKET_PARAMETERS,
  parseAddress(url) {
    const [, container, path = ''] = /^\/([^/]+)(.*)$/.exec(url.pathname) ?? [];
    if (url.hostname === '' || container === undefined) return undefined;
    return { account: url.hostname, container, ...parseBucketSettings(url, path) };
  },
  formatAddress: (settings) => formatBucketAddress(`azure://${settings.account}/${settings.container}`, settings),
  getDownloadCommand(url, file) {
    const [account = '', container = '', ...key] = url.split('/').slice(2);
    return [
      'az',
      'storage',
      'blob',
      'download',
      '--auth-mode=login',
      `--account-name=${account}`,
      '-c',
      container,
      '-n',
      key.join('/'),
      '-f',
      file,
    ];
  },
};
