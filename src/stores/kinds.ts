import type * as z from 'zod';
import type { BucketSettings } from './address.ts';
import { azure } from './azure/kind.ts';
import { folder } from './folder/kind.ts';
import { gcs } from './gcs/kind.ts';
import type { VaultKind } from './kind.ts';
import { s3 } from './s3/kind.ts';

/** Every kind of vault. Its name is its key in the config, and the folder that has its `kind.ts` and `open.ts`. */
const KINDS = { folder, s3, gcs, azure };

type KindName = keyof typeof KINDS;
type Schemas = { [Name in KindName]: (typeof KINDS)[Name]['schema'] };
type Location = { readonly [Name in KindName]?: z.infer<Schemas[Name]> };

export const VAULT_KINDS = Object.entries(KINDS) as [KindName, VaultKind<unknown>][];

export const LOCATION_SCHEMAS = Object.fromEntries(VAULT_KINDS.map(([name, { schema }]) => [name, schema])) as Schemas;

/** Such as `a path, file:///… or s3://bucket/prefix`. */
export const ADDRESS_FORMS = ['a path', ...VAULT_KINDS.map(([, { example }]) => example)]
  .join(', ')
  .replace(/, (?!.*, )/, ' or ');

/** The kind of a valid location, and its settings. */
export function getVaultKind(location: Location) {
  const [name, kind] = VAULT_KINDS.find(([each]) => location[each] !== undefined) ?? [];
  if (name === undefined || kind === undefined) throw new Error('a location needs a kind');
  return { name, kind, settings: location[name] };
}

/** Undefined for a folder. */
export function getBucketSettings(
  location: Location,
): (BucketSettings & { readonly credentials?: unknown }) | undefined {
  const { settings } = getVaultKind(location);
  return typeof settings === 'string' ? undefined : settings;
}

/** The same bucket with other settings. */
export const withBucketSettings = <Place extends Location>(location: Place, settings: object): Place => ({
  ...location,
  [getVaultKind(location).name]: { ...getBucketSettings(location), ...settings },
});

/** The command that fetches an object of a bucket into a file. Undefined for a path. */
export const getDownloadCommand = (url: string, file: string): string[] | undefined =>
  VAULT_KINDS.find(([, { scheme }]) => url.startsWith(`${scheme}://`))?.[1].getDownloadCommand?.(url, file);
