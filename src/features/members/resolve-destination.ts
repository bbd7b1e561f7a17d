import { type VaultLocation } from '#config/schema.ts';
import { getRegionPartition } from '#core/aws/partitions.ts';
import { type BucketDestination, MemberDestination } from '#core/members/destination.ts';
import { MemberId } from '#core/members/members.ts';
import { normalizeServerUrl } from '#core/parsing/normalize-url.ts';
import { withBucketSettings } from '#stores/kinds.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { UsageError } from '../shared/usage-error.ts';
import { formatVaultLocation } from '../shared/vaults.ts';
import { findListedStore, getOperatorPartition } from './open-destination.ts';

/** A folder, or the fields of a bucket. The member's entry in the config supplies what is absent. */
export interface MemberDestinationOptions {
  /** A relative path starts at the config's folder. */
  readonly folder?: string;
  readonly bucket?: string;
  readonly region?: string;
  readonly account?: string;
  readonly kmsKey?: string;
  readonly endpoint?: string;
}

/** Builds and validates a member's destination from the options and the config. Throws `UsageError`. */
export function resolveDestination(
  ctx: LoadedConfig,
  memberId: string,
  options: MemberDestinationOptions,
): MemberDestination {
  const { config, path } = ctx;
  if (!MemberId.safeParse(memberId).success) {
    throw new UsageError(
      `"${memberId}" is not a valid name for a member`,
      'Use at most 40 lower-case letters, digits and hyphens.',
    );
  }
  const bucketFields = ['bucket', 'region', 'account', 'kmsKey', 'endpoint'] as const;
  const other = bucketFields.find((field) => options[field] !== undefined);
  if (options.folder !== undefined && other !== undefined) {
    const flag = other === 'kmsKey' ? 'kms-key' : other;
    const remedy = 'Give either the folder, or the options of a bucket.';
    throw new UsageError(`--folder and --${flag} are given together`, remedy);
  }
  if (options.folder === '') throw new UsageError('--folder is empty', 'Name the folder for the files.');
  const listed = config.members?.find((each) => each.id === memberId);
  const { folder, bucket, region, account, kmsKey, endpoint } = { ...listed, ...options };
  if (endpoint !== undefined) assertEndpointIsBareOrigin(endpoint);
  const store = other === undefined && folder === undefined ? findListedStore(config, memberId) : undefined;
  if (store !== undefined) return toStoreDestination(ctx, store);
  const folderPath = options.bucket === undefined ? (options.folder ?? folder) : undefined;
  if (folderPath !== undefined) return { kind: 'folder', path: path(folderPath) };
  if (bucket === undefined || region === undefined || account === undefined) {
    throw new UsageError(
      `${memberId} has no destination`,
      'Give --folder, or --bucket with --region and --account, or list the member in the config.',
    );
  }
  if (listed !== undefined && 'account' in listed && listed.account !== account) {
    throw new UsageError(
      `${memberId} has account ${listed.account} in the config, not ${account}`,
      'Correct one of them: files go only to the account in the config.',
    );
  }
  const candidate = {
    kind: 'bucket',
    bucket,
    region,
    account,
    ...(kmsKey && { kmsKey }),
    ...(endpoint && { endpoint }),
  };
  const { data, error } = MemberDestination.safeParse(candidate);
  if (data?.kind === 'bucket') assertBucketAllowed(ctx, data);
  if (data !== undefined) return data;
  const issues = error?.issues.map(({ path: at, message }) => `--${at.join('.')}: ${message}`).join('; ');
  throw new UsageError(`the bucket of ${memberId} is not valid: ${issues}`, 'Correct the option or the config.');
}

/**
 * For callers who may not edit the config. Throws `UsageError` unless it lists the member, and the options only repeat its
 * entry, or name a bucket in the account of an entry that has none.
 */
export function assertDestinationListed(
  { config, path }: LoadedConfig,
  memberId: string,
  options: MemberDestinationOptions,
): void {
  const entry = config.members?.find((each) => each.id === memberId);
  const remedy =
    'Ask your administrator to write it under `members` in the config, or to run `ledgerhold members add`.';
  if (entry === undefined) throw new UsageError(`the config does not list the member ${memberId}`, remedy);
  const listed: Readonly<Record<string, unknown>> = entry;
  // On another S3 server, the account does not show whose bucket it is.
  const choosesBucket = 'account' in entry && entry.bucket === undefined && entry.endpoint === undefined;
  const free = [...('account' in entry ? ['kmsKey'] : []), ...(choosesBucket ? ['bucket', 'region'] : [])];
  for (const field of ['folder', 'bucket', 'region', 'account', 'kmsKey', 'endpoint'] as const) {
    const value = options[field];
    if (value === undefined || value === listed[field] || free.includes(field)) continue;
    if (field === 'folder' && 'folder' in entry && path(value) === path(entry.folder)) continue;
    throw new UsageError(`the config does not allow this ${field} for ${memberId}`, remedy);
  }
}

/** Throws `UsageError` for a vault's own bucket. */
function toStoreDestination({ config, path }: LoadedConfig, store: VaultLocation): MemberDestination {
  const formatBucket = (each: VaultLocation) =>
    formatVaultLocation(each.folder === undefined ? withBucketSettings(each, { prefix: '' }) : each, path);
  if ([config.vault, config.secondVault].some((each) => each && formatBucket(each) === formatBucket(store)))
    throw new UsageError(`${formatBucket(store)} is a vault's own bucket`, 'Name a bucket that belongs to the member.');
  return { kind: 'store', address: formatVaultLocation(store, path) };
}

/** Throws `UsageError` for a vault's own bucket, and for one in another AWS partition. The API refuses both, too. */
function assertBucketAllowed(
  { config, secrets: { env } }: LoadedConfig,
  { bucket, region, endpoint }: BucketDestination,
): void {
  const resolveS3EndpointOrAws = (endpointUrl: string | undefined): string =>
    normalizeServerUrl(endpointUrl ?? env['AWS_ENDPOINT_URL_S3'] ?? env['AWS_ENDPOINT_URL'] ?? '') ?? 'AWS';
  for (const { s3 } of [config.vault, config.secondVault ?? {}]) {
    if (s3?.bucket !== bucket || resolveS3EndpointOrAws(s3.endpoint) !== resolveS3EndpointOrAws(endpoint)) continue;
    throw new UsageError(`the bucket ${bucket} is a vault's own bucket`, 'Name a bucket that belongs to the member.');
  }
  const partition = getOperatorPartition(config);
  if (endpoint !== undefined || getRegionPartition(region) === partition) return;
  const message = `${region} is in another partition of AWS, which deliveries cannot reach`;
  throw new UsageError(message, `Name a bucket in a Region of the partition \`${partition}\`.`);
}

/** Throws `UsageError` unless this is a bare origin: a password in the URL would be stored in the registry. */
function assertEndpointIsBareOrigin(endpoint: string): void {
  const url = URL.parse(endpoint);
  const isServer = url !== null && /^https?:$/.test(url.protocol) && `${url.origin}/` === url.href;
  if (isServer) return;
  throw new UsageError(
    '--endpoint is not the address of a server: http or https, without user, password and path',
    'Write it like https://s3.example.com:9000.',
  );
}
