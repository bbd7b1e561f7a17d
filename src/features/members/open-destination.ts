import { getRegionIfUsedInNames } from '#config/aws/named-region.ts';
import { type Config, type VaultLocation } from '#config/schema.ts';
import { getRegionPartition } from '#core/aws/partitions.ts';
import { getStoreUrl } from '#core/members/destination.ts';
import {
  createAccountMismatchFault,
  createDestinationFailingWithMissingRole,
  createRefusingDestination,
} from '#core/members/destinations-on-aws.ts';
import { buildDeliveryRoleArn } from '#core/members/policy.ts';
import { getMemberPrefix } from '#core/names.ts';
import { normalizeServerUrl } from '#core/parsing/normalize-url.ts';
import type { Clock } from '#core/ports.ts';
import { createFolderDestination } from '#local/members/folder-destination.ts';
import { SealedFiles } from '#local/members/sealed-files.ts';
import { getBucketSettings, withBucketSettings } from '#stores/kinds.ts';
import type { CheckPorts } from '#vault/members/check.ts';
import { createStoreDestination } from '#vault/members/store-destination.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { UsageError } from '../shared/usage-error.ts';
import {
  formatVaultLocation,
  openVault,
  parseVaultLocation,
  toStoreSources,
  type VaultSources,
} from '../shared/vaults.ts';

/** Returns a function that opens a member's folder or bucket. Opening makes no network calls. */
export async function createDestinationOpener(
  ctx: VaultSources & Pick<LoadedConfig, 'config'>,
  clock: Clock,
): Promise<CheckPorts['openDestination']> {
  const { config, path } = ctx;
  // Loads the AWS SDK only for buckets.
  const { toCredentialsReader } = await import('#stores/s3/open.ts');
  const { openS3Destination } = await import('#aws/open.ts');
  const { s3, folder } = config.vault;
  // A copy by the operating system cannot be slowed down.
  const isLimited = config.backgroundRateLimit !== undefined;
  const files = folder === undefined || isLimited ? undefined : new SealedFiles(path(folder));
  return ({ network, member, destination, wasSound }) => {
    if (destination === null) throw new UsageError(`${member} has no destination`, 'Register one: `members add`.');
    if (destination.kind === 'folder')
      return createFolderDestination(destination.path, network, member, { wasSound, files });
    if (destination.kind === 'store') {
      const prefix = getMemberPrefix(network, member);
      const open = () => openMemberStore(ctx, member, destination.address, prefix);
      return createStoreDestination(open, getStoreUrl(destination.address, prefix), wasSound);
    }
    const listed = config.members?.find(({ id }) => String(id) === member);
    if (listed !== undefined && 'account' in listed && listed.account !== destination.account) {
      return createRefusingDestination(
        `the destination of ${member}`,
        createAccountMismatchFault(member, destination.account),
      );
    }
    const address = { destination, network, member, wasSound };
    if (destination.endpoint !== undefined) {
      const own =
        listed !== undefined &&
        'account' in listed &&
        normalizeServerUrl(listed.endpoint ?? '') === normalizeServerUrl(destination.endpoint)
          ? listed
          : {};
      return openS3Destination({ ...address, ...toCredentialsReader(own, toStoreSources(ctx)) }, clock);
    }
    const operatorAccount = getOperatorAwsAccount(config);
    if (operatorAccount === undefined) return createDestinationFailingWithMissingRole(member);
    // Only S3 on AWS can copy without overwriting. For other servers, this process uploads the bytes.
    const copySource = s3 !== undefined && s3.endpoint === undefined ? s3 : undefined;
    // The KMS key of the vault's bucket is unknown here, so allow any: the role's own policy limits it.
    const partition = getOperatorPartition(config);
    const source = copySource && { ...copySource, kmsKey: `arn:${partition}:kms:*:${operatorAccount}:key/*` };
    const roleArn = buildDeliveryRoleArn({
      network,
      operatorAccount,
      operatorRegion: getRegionIfUsedInNames(config),
      operatorRolePath: config.aws?.rolePath,
      partition,
    });
    return openS3Destination({ ...address, roleArn, ...(source && { source }) }, clock);
  };
}

/** The bucket at Google or Azure that the config has for a member. */
export function findListedStore({ members }: Config, member: string): VaultLocation | undefined {
  const listed = members?.find(({ id }) => String(id) === member);
  if (listed === undefined || 'account' in listed || 'folder' in listed) return undefined;
  const { id: _, enabled: __, ...location } = listed;
  return location;
}

/** The registry has only the address. The config's credentials are used if it has the same one. */
function openMemberStore(
  ctx: VaultSources & Pick<LoadedConfig, 'config'>,
  member: string,
  address: string,
  memberPrefix: string,
) {
  const listed = findListedStore(ctx.config, member);
  const location =
    listed && formatVaultLocation(listed, ctx.path) === address ? listed : parseVaultLocation(address, '/');
  const folder = getBucketSettings(location)?.prefix?.replace(/(?<=[^/])$/, '/') ?? '';
  return openVault(withBucketSettings(location, { prefix: folder + memberPrefix }), ctx);
}

/** The AWS account of the delivery role: the deployed network's account, or else the account of the vault's bucket. */
export const getOperatorAwsAccount = ({ aws, vault: { s3 } }: Config): string | undefined =>
  aws?.account ?? (s3?.endpoint === undefined ? s3?.account : undefined);

/** The AWS partition of the delivery role. China and GovCloud are separate partitions. */
export const getOperatorPartition = ({ aws, vault: { s3 } }: Config): string =>
  getRegionPartition(aws?.region ?? (s3?.endpoint === undefined ? s3?.region : undefined) ?? '');
