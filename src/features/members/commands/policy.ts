import type { CliContext, CommandResult } from '../../../cli/command.ts';
import { memberTemplate, type TemplateKind } from '../../../cli/render/members/templates.ts';
import { getRegionForNames } from '../../../config/named-region.ts';
import type { Config } from '../../../config/schema.ts';
import { MemberId } from '../../../core/members/members.ts';
import {
  buildDeliveryRoleArn,
  buildMemberKeyStatement,
  buildNonAwsUserPolicy,
  type MemberAccess,
} from '../../../core/members/policy.ts';
import {
  type AwsLocation,
  getMemberBucketName,
  MemberBucketSpec,
  parseAccountRegionalName,
  parseKeyLocation,
} from '../../../core/members/template.ts';
import { getMemberPrefix } from '../../../core/names.ts';
import { readMember } from '../../../vault/members/members.ts';
import { type LoadedConfig, loadConfig } from '../../shared/config.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openVault } from '../../shared/vaults.ts';
import { operatorAccountOf, operatorPartitionOf } from '../members.ts';

export interface MembersPolicyFlags {
  readonly for: TemplateKind;
  readonly member?: string;
  readonly bucket?: string;
  readonly kms?: string | true;
  readonly objectLockDays?: string;
  readonly grantReads?: true;
  readonly endpoint?: string;
}

/**
 * Prints only the template to stdout. Changes nothing. Reads only a vault outside AWS: its registry knows members with
 * buckets on other servers.
 */
export async function membersPolicy(shell: CliContext, flags: MembersPolicyFlags): Promise<CommandResult> {
  const loaded = await loadConfig(shell);
  const { config } = loaded;
  const { id, bucket, account, region } = destinationOf(config, flags.member);
  const elsewhere = await onOtherServer(loaded, id, flags);
  if (elsewhere !== undefined) return otherServers(shell, { network: config.network, member: id, ...elsewhere }, flags);
  if (config.members?.some((each) => each.id === id) !== true) shell.warn(`the configuration has no member ${id} yet`);
  const spec = specOf(config, id, bucket, flags);
  const place = account === undefined ? undefined : placeOf(account, region, spec);
  agree(spec, place, flags.for);
  // An account-regional name contains the account and the Region.
  const partition = operatorPartitionOf(config);
  const template = memberTemplate(flags.for, spec, place ?? parseAccountRegionalName(spec.bucket ?? ''), partition);
  const keyStatement = keyStatementOf(spec, place, partition);
  if (keyStatement)
    shell.warn(`the policy of the key ${spec.key} needs this statement: ${JSON.stringify(keyStatement)}`);
  const { network, member } = spec;
  return {
    exit: 0,
    code: 'POLICY',
    data: {
      network,
      member,
      bucket: spec.bucket ?? null,
      prefix: getMemberPrefix(network, member),
      role: buildDeliveryRoleArn({ ...spec, partition }),
      for: flags.for,
      template: template.join('\n'),
      ...(keyStatement && { keyStatement }),
    },
    text: template,
    isDocument: true,
  };
}

/** The member's bucket on an S3 server other than AWS, from the options or the registry. */
async function onOtherServer(
  { config, path }: LoadedConfig,
  id: string,
  { endpoint, bucket }: MembersPolicyFlags,
): Promise<{ readonly bucket: string | undefined } | undefined> {
  const isOnAws = config.vault.s3 !== undefined && config.vault.s3.endpoint === undefined;
  if (isOnAws || !MemberId.safeParse(id).success) return endpoint === undefined ? undefined : { bucket };
  const found = (await readMember(await openVault(config.vault, path), id))?.value.destination;
  const registered = found?.kind === 'bucket' && found.endpoint !== undefined ? found.bucket : undefined;
  return endpoint === undefined && registered === undefined ? undefined : { bucket: bucket ?? registered };
}

function otherServers(
  { warn }: CliContext,
  of: { readonly network: string; readonly member: string; readonly bucket: string | undefined },
  { for: kind, grantReads }: MembersPolicyFlags,
): CommandResult {
  const { network, member, bucket } = of;
  if (kind !== 'json') {
    throw new UsageError(
      `--for ${kind} works only on AWS, and the bucket of ${member} is on another server`,
      'Use --for json.',
    );
  }
  if (bucket === undefined) throw new UsageError('the bucket’s name is unknown', 'Give it with --bucket.');
  const policy = buildNonAwsUserPolicy({ network, member, bucket, reads: grantReads });
  warn('Attach it to the user whose keys the deliveries use. It works on servers with the same policies as AWS.');
  warn(`It cannot forbid to overwrite files: turn on versions in ${bucket}, so that old versions are kept.`);
  const text = JSON.stringify(policy, undefined, 2).split('\n');
  const prefix = getMemberPrefix(network, member);
  return { exit: 0, code: 'POLICY', data: { ...of, prefix, role: null, for: kind, template: text.join('\n') }, text };
}

interface Destination {
  readonly id: string;
  readonly bucket?: string | undefined;
  /** Undefined if the configuration does not have the member. */
  readonly account?: string;
  /** Undefined if the member registers its bucket itself. */
  readonly region?: string | undefined;
}

function destinationOf({ members = [] }: Config, wanted: string | undefined): Destination {
  const ids = members.map(({ id }) => id);
  const [only, ...others] = ids;
  const id = wanted ?? (others.length === 0 ? only : undefined);
  if (id === undefined) {
    const remedy = `Name one with --member${ids.length === 0 ? ' ID' : `: ${ids.join(', ')}`}.`;
    throw new UsageError(`the configuration has ${ids.length} members`, remedy);
  }
  const found = members.find((member) => member.id === id);
  if (found === undefined) return { id };
  if ('folder' in found) {
    throw new UsageError(
      `the member ${id} has a folder, not a bucket`,
      'A folder needs no policy: give us the right to write into it.',
    );
  }
  const { bucket, account, region } = found;
  return { id, bucket, account, region };
}

/** The member's account and Region. If the config has no Region, it may be in the name of the bucket or key. */
function placeOf(account: string, given: string | undefined, { bucket = '', key = '' }: MemberBucketSpec) {
  const region = given ?? (parseAccountRegionalName(bucket) ?? parseKeyLocation(key))?.region;
  return region === undefined ? undefined : { account, region };
}

function specOf(
  config: Config,
  member: string,
  bucket: string | undefined,
  flags: MembersPolicyFlags,
): MemberBucketSpec {
  const operatorAccount = operatorAccountOf(config);
  if (operatorAccount === undefined) {
    const remedy = 'Write it as `account` under `aws`, or under `vault.s3` if the vault is a bucket on AWS.';
    throw new UsageError('the configuration does not have your AWS account', remedy);
  }
  const days = flags.objectLockDays;
  const made = MemberBucketSpec.safeParse({
    network: config.network,
    member,
    operatorAccount,
    operatorRegion: getRegionForNames(config),
    bucket: flags.bucket ?? bucket,
    key: flags.kms === true ? 'new' : flags.kms,
    lock: days === undefined ? undefined : { mode: 'GOVERNANCE', days: Number(days) },
    reads: flags.grantReads,
  });
  if (made.success) return made.data;
  const [issue] = made.error.issues;
  throw new UsageError(
    `${OPTIONS[String(issue?.path[0])] ?? 'the member'}: ${issue?.message}`,
    'See `ledgerhold members policy --help`.',
  );
}

const OPTIONS: Readonly<Record<string, string>> = {
  member: '--member',
  bucket: '--bucket',
  key: '--kms',
  lock: '--object-lock-days',
};

/** Throws `UsageError` for a template that would fail at the member, or give rights to a wrong account. */
function agree({ bucket, key, lock }: MemberBucketSpec, place: AwsLocation | undefined, kind: TemplateKind): void {
  const own = key === undefined ? undefined : parseKeyLocation(key);
  const named = bucket === undefined ? undefined : parseAccountRegionalName(bucket);
  const places = [place, named, own].filter((each) => each !== undefined);
  for (const { account, region } of places) {
    const [first] = places;
    if (first === undefined || (first.account === account && first.region === region)) continue;
    const remedy =
      'Bucket and key must be in the member’s account and in one Region. Check the configuration, a bucket name that ends in -an, and the key’s ARN.';
    throw new UsageError(
      `the member is in ${first.account} in ${first.region}, not in ${account} in ${region}`,
      remedy,
    );
  }
  if (kind !== 'json') return;
  const remedy =
    'Without a template the policy is for an existing bucket. Name it, or choose a template that creates one.';
  if (bucket === undefined) throw new UsageError('the bucket’s name is unknown: give --bucket', remedy);
  if (key === 'new') throw new UsageError('the key’s ARN is unknown: give --kms ARN', remedy);
  if (lock !== undefined) throw new UsageError('--object-lock-days belongs to the bucket, not to its policy', remedy);
}

/** The statement for an existing key, because a template does not change its policy. */
function keyStatementOf(spec: MemberBucketSpec, place: AwsLocation | undefined, partition: string) {
  const at = spec.key === undefined ? undefined : parseKeyLocation(spec.key);
  if (at === undefined) return undefined;
  const access: MemberAccess = { ...spec, bucket: getMemberBucketName(spec, place ?? at), partition };
  return buildMemberKeyStatement(access, at.region);
}
