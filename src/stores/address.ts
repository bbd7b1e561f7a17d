import { toInstant } from '#core/names.ts';

/** Settings that every kind of bucket has. */
export interface BucketSettings {
  readonly prefix?: string | undefined;
  readonly endpoint?: string | undefined;
  readonly asOf?: string | undefined;
}

export const BUCKET_PARAMETERS: readonly string[] = ['endpoint', 'asOf'];

/** A misspelt `asOf` must not pass for one that works. */
export const isAsOfName = (name: string): boolean => /^as.?of$/i.test(name);

/** Reads the settings from an address. `path` is what follows the bucket's name. */
export function parseBucketSettings({ search, searchParams }: URL, path: string): BucketSettings {
  const prefix = decodeURIComponent(path.replace(/^\//, ''));
  const endpoint = searchParams.get('endpoint');
  // The `+` of an `asOf` starts a UTC offset, and is no space.
  const [, asOf] = [...new URLSearchParams(search.replaceAll('+', '%2B'))].find(([name]) => isAsOfName(name)) ?? [];
  return {
    ...(prefix !== '' && { prefix }),
    ...(endpoint !== null && { endpoint }),
    ...(asOf !== undefined && { asOf }),
  };
}

/** Appends them to `bucketUrl`, with the parameters of the bucket's own kind. */
export function formatBucketAddress(
  bucketUrl: string,
  { prefix = '', endpoint, asOf }: BucketSettings,
  parameters: Readonly<Record<string, string | undefined>> = {},
): string {
  const all = Object.entries({ ...parameters, endpoint, asOf: asOf && toInstant(new Date(asOf)) });
  const encode = (text: string) => encodeURIComponent(text).replace(/%2F|%3A/g, decodeURIComponent);
  const query = all.flatMap(([name, value]) => (value === undefined ? [] : `${name}=${encode(value)}`)).join('&');
  return `${bucketUrl}/${encode(prefix)}${query === '' ? '' : `?${query}`}`;
}
