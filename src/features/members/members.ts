import { hostname } from 'node:os';
import type { CliContext } from '../../cli/command.ts';
import { getRegionForNames } from '../../config/named-region.ts';
import type { Config } from '../../config/schema.ts';
import { type BucketDestination, MemberDestination } from '../../core/members/destination.ts';
import {
  createAnotherOwnerFault,
  createMissingRoleDestination,
  createRefusingDestination,
} from '../../core/members/destinations-on-aws.ts';
import { type Member, MemberId } from '../../core/members/members.ts';
import { buildDeliveryRoleArn } from '../../core/members/policy.ts';
import { normalizeServerUrl } from '../../core/normalize-url.ts';
import { getRegionPartition } from '../../core/partitions.ts';
import type { Clock } from '../../core/ports.ts';
import type { Vault } from '../../core/vault.ts';
import { readUserName } from '../../io/system/user.ts';
import { createFolderDestination } from '../../local/members/folder-destination.ts';
import { SealedFiles } from '../../local/members/sealed-files.ts';
import { claimVaultFormat } from '../../vault/format.ts';
import type { CheckPorts } from '../../vault/members/check.ts';
import { readMember } from '../../vault/members/members.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openWritableVault } from '../shared/vaults.ts';

/** The registry in the config's vault, the current user, and the members' stores. */
export interface OpenRegistry extends CheckPorts {
  readonly loaded: LoadedConfig;
  readonly vault: Vault;
}

export async function openRegistry(
  { clock, signal }: Pick<CliContext, 'clock' | 'signal'>,
  loaded: LoadedConfig,
): Promise<OpenRegistry> {
  const { config, path } = loaded;
  const vault = await openWritableVault(config.vault, path);
  await claimVaultFormat(vault, config.network);
  return {
    loaded,
    vault,
    clock,
    signal,
    network: config.network,
    destinationOf: await destinationsOf(loaded, clock),
    by: whoActs(),
  };
}

/** User and host, for the records of members. */
export const whoActs = (): string => `${readUserName()}@${hostname()}`;

/** Opens destinations. Makes no calls. */
export async function destinationsOf(
  { config, path }: Pick<LoadedConfig, 'config' | 'path'>,
  clock: Clock,
): Promise<OpenRegistry['destinationOf']> {
  // Loads the AWS SDK only for buckets.
  const { openS3Destination } = await import('../../aws/open.ts');
  const { s3, folder } = config.vault;
  const files = folder === undefined ? undefined : new SealedFiles(path(folder));
  return ({ network, member, destination, wasSound }) => {
    if (destination === null) throw new UsageError(`${member} has no destination`, 'Register one: `members add`.');
    if (destination.kind === 'folder')
      return createFolderDestination(destination.path, network, member, { wasSound, files });
    const listed = config.members?.find(({ id }) => String(id) === member);
    if (listed !== undefined && 'account' in listed && listed.account !== destination.account) {
      return createRefusingDestination(
        `the destination of ${member}`,
        createAnotherOwnerFault(member, destination.account),
      );
    }
    const address = { destination, network, member, wasSound };
    if (destination.endpoint !== undefined) return openS3Destination(address, clock);
    const operatorAccount = operatorAccountOf(config);
    if (operatorAccount === undefined) return createMissingRoleDestination(member);
    // Only S3 on AWS can copy without overwriting. Other servers get the bytes from here.
    const copied = s3 !== undefined && s3.endpoint === undefined ? s3 : undefined;
    // The key of the vault's bucket is unknown here. The role's policy names it.
    const partition = operatorPartitionOf(config);
    const source = copied && { ...copied, kmsKey: `arn:${partition}:kms:*:${operatorAccount}:key/*` };
    const roleArn = buildDeliveryRoleArn({
      network,
      operatorAccount,
      operatorRegion: getRegionForNames(config),
      partition,
    });
    return openS3Destination({ ...address, roleArn, ...(source && { source }) }, clock);
  };
}

/** The account and Region of the delivery role: of the deployed network, else of a vault on AWS. */
export const operatorAccountOf = ({ aws, vault: { s3 } }: Config): string | undefined =>
  aws?.account ?? (s3?.endpoint === undefined ? s3?.account : undefined);

/** The partition of the same: China and GovCloud have their own. */
export const operatorPartitionOf = ({ aws, vault: { s3 } }: Config): string =>
  getRegionPartition(aws?.region ?? (s3?.endpoint === undefined ? s3?.region : undefined) ?? '');

/** The registered member. Rejects with `UsageError`. */
export async function memberNamed({ vault, loaded }: OpenRegistry, id: string): Promise<Member> {
  const found = MemberId.safeParse(id).success ? await readMember(vault, id) : undefined;
  if (found !== undefined) return found.value;
  const listed = loaded.config.members?.some((each) => each.id === id) === true;
  throw new UsageError(
    `${vault.url} has no member ${id}`,
    listed ? `Register it: \`ledgerhold members add ${id}\`.` : 'See `ledgerhold members list`.',
  );
}

/** Options of `members add` for the destination. */
export interface DestinationFlags {
  readonly folder?: string;
  readonly bucket?: string;
  readonly region?: string;
  readonly account?: string;
  readonly kmsKey?: string;
  readonly endpoint?: string;
}

/** A member's destination, from the command line, else from the config. Throws `UsageError`. */
export function destinationMeant(loaded: LoadedConfig, id: string, flags: DestinationFlags): MemberDestination {
  const { config, path } = loaded;
  if (!MemberId.safeParse(id).success) {
    throw new UsageError(
      `"${id}" is not a valid name for a member`,
      'Use at most 40 lower-case letters, digits and hyphens.',
    );
  }
  const ofBucket = ['bucket', 'region', 'account', 'kmsKey', 'endpoint'] as const;
  const other = ofBucket.find((flag) => flags[flag] !== undefined);
  if (flags.folder !== undefined && other !== undefined) {
    const flag = other === 'kmsKey' ? 'kms-key' : other;
    const remedy = 'Give either the folder, or the options of a bucket.';
    throw new UsageError(`--folder and --${flag} are given together`, remedy);
  }
  if (flags.folder === '') throw new UsageError('--folder is empty', 'Name the folder for the files.');
  if (flags.endpoint !== undefined) refuseEndpoint(flags.endpoint);
  const listed = config.members?.find((each) => each.id === id);
  const { folder, bucket, region, account, kmsKey, endpoint } = { ...listed, ...flags };
  const meant = flags.bucket === undefined ? (flags.folder ?? folder) : undefined;
  if (meant !== undefined && flags.bucket === undefined) return { kind: 'folder', path: path(meant) };
  if (bucket === undefined || region === undefined || account === undefined) {
    throw new UsageError(
      `${id} has no destination`,
      'Give --folder, or --bucket with --region and --account, or list the member in the configuration.',
    );
  }
  if (listed !== undefined && 'account' in listed && listed.account !== account) {
    throw new UsageError(
      `${id} has account ${listed.account} in the configuration, not ${account}`,
      'Correct one of them: files go only to the account in the configuration.',
    );
  }
  const said = { kind: 'bucket', bucket, region, account, ...(kmsKey && { kmsKey }), ...(endpoint && { endpoint }) };
  const { data, error } = MemberDestination.safeParse(said);
  if (data?.kind === 'bucket') refuseBucket(loaded, data);
  if (data !== undefined) return data;
  const wrong = error?.issues.map(({ path: at, message }) => `--${at.join('.')}: ${message}`).join('; ');
  throw new UsageError(`${id} cannot have this bucket: ${wrong}`, 'Correct it.');
}

/** Throws `UsageError` for buckets that the API also refuses: a vault's own bucket, and one in another AWS partition. */
function refuseBucket(
  { config, secrets: { env } }: LoadedConfig,
  { bucket, region, endpoint }: BucketDestination,
): void {
  const serverOf = (given: string | undefined): string =>
    normalizeServerUrl(given ?? env['AWS_ENDPOINT_URL_S3'] ?? env['AWS_ENDPOINT_URL'] ?? '') ?? 'AWS';
  for (const { s3 } of [config.vault, config.secondVault ?? {}]) {
    if (s3?.bucket !== bucket || serverOf(s3.endpoint) !== serverOf(endpoint)) continue;
    throw new UsageError(`${bucket} is a vault's own bucket`, "Name a bucket of the member's.");
  }
  const ours = operatorPartitionOf(config);
  if (endpoint !== undefined || getRegionPartition(region) === ours) return;
  const what = `${region} is in another partition of AWS, where nothing can be delivered to`;
  throw new UsageError(what, `Name a bucket in a Region of the partition \`${ours}\`.`);
}

/** Throws `UsageError` if there is more than a server's address, since a password would be kept in the registry. */
function refuseEndpoint(endpoint: string): void {
  const url = URL.parse(endpoint);
  const isServer = url !== null && /^https?:$/.test(url.protocol) && `${url.origin}/` === url.href;
  if (isServer) return;
  throw new UsageError(
    '--endpoint is not the address of a server: http or https, without user, password and path',
    'Write it like https://s3.example.com:9000.',
  );
}
