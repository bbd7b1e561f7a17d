import type { Config } from '#config/schema.ts';
import { formatMemberTemplate, type TemplateKind } from '#core/members/format-template.ts';
import { MemberId } from '#core/members/members.ts';
import {
  buildDeliveryRoleArn,
  buildMemberKeyStatement,
  buildNonAwsUserPolicy,
  type MemberAccess,
} from '#core/members/policy.ts';
import {
  type AwsLocation,
  getMemberBucketName,
  type MemberBucketSpec,
  parseAccountRegionalName,
  parseKeyLocation,
} from '#core/members/template.ts';
import { getMemberPrefix } from '#core/names.ts';
import { readMember } from '#vault/members/members.ts';
import type { BaseContext, Context } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { getOperatorPartition } from '../open-destination.ts';
import { assertSpecValid, type BucketOptions, buildBucketSpec } from './bucket-spec.ts';
import type { MemberPolicy } from './json.ts';

export interface PolicyRequest extends BucketOptions {
  readonly kind: TemplateKind;
  /** The id of the member whose bucket template is built. Default: the only member in the config. */
  readonly member?: string;
  /** The address of an S3 server other than AWS. */
  readonly endpoint?: string;
}

/**
 * Builds the template or policy for a member's bucket. Changes nothing. Reads the vault only if it is outside AWS,
 * because its registry may have the member's bucket on another S3 server.
 */
export async function buildMemberTemplate(ctx: Context, request: PolicyRequest): Promise<MemberPolicy> {
  const { config } = ctx;
  const { id, bucket, account, region } = selectNamedOrOnlyMember(config, request.member);
  const nonAws = await findNonAwsBucket(ctx, id, request);
  if (nonAws !== undefined) return buildNonAwsPolicy(ctx, id, nonAws.bucket, request);
  if (config.members?.some((each) => each.id === id) !== true) warn(ctx, `the config has no member ${id} yet`);
  const spec = buildBucketSpec(config, id, bucket, request);
  return buildAwsPolicy(ctx, request.kind, spec, { account, region, partition: getOperatorPartition(config) });
}

/** Builds the template for a bucket on AWS. `account` and `region` are the member's, as far as they are known. */
export function buildAwsPolicy(
  ctx: Pick<BaseContext, 'report'>,
  kind: TemplateKind,
  spec: MemberBucketSpec,
  { account, region, partition }: { account: string | undefined; region: string | undefined; partition: string },
): MemberPolicy {
  const location = account === undefined ? undefined : findMemberLocation(account, region, spec);
  assertSpecValid(spec, location, kind);
  // If the member's AWS account and Region are unknown, takes them from a bucket name that includes both.
  const stackLocation = location ?? parseAccountRegionalName(spec.bucket ?? '');
  const template = formatMemberTemplate(kind, spec, stackLocation, partition);
  const keyStatement = buildExistingKeyStatement(spec, location, partition);
  if (keyStatement)
    warn(ctx, `the policy of the key ${spec.key} needs this statement: ${JSON.stringify(keyStatement)}`);
  const { network, member } = spec;
  return {
    network,
    member,
    bucket: spec.bucket ?? null,
    prefix: getMemberPrefix(network, member),
    role: buildDeliveryRoleArn({ ...spec, partition }),
    for: kind,
    template: template.join('\n'),
    ...(keyStatement && { keyStatement }),
  };
}

const warn = (ctx: Pick<BaseContext, 'report'>, message: string): void => ctx.report({ type: 'warning', message });

/** The member's bucket on an S3 server other than AWS, from the request or the registry. */
async function findNonAwsBucket(
  { config, openVault }: Context,
  memberId: string,
  { endpoint, bucket }: PolicyRequest,
): Promise<{ readonly bucket: string | undefined } | undefined> {
  const isOnAws = config.vault.s3 !== undefined && config.vault.s3.endpoint === undefined;
  if (isOnAws || !MemberId.safeParse(memberId).success) return endpoint === undefined ? undefined : { bucket };
  const found = (await readMember(await openVault(), memberId))?.value.destination;
  const registered = found?.kind === 'bucket' && found.endpoint !== undefined ? found.bucket : undefined;
  return endpoint === undefined && registered === undefined ? undefined : { bucket: bucket ?? registered };
}

function buildNonAwsPolicy(
  ctx: Context,
  member: string,
  bucket: string | undefined,
  { kind, grantReads }: PolicyRequest,
): MemberPolicy {
  const { network } = ctx.config;
  if (kind !== 'json') {
    throw new UsageError(
      `--for ${kind} works only on AWS, and the bucket of ${member} is on another server`,
      'Use --for json.',
    );
  }
  if (bucket === undefined) throw new UsageError('the bucket’s name is unknown', 'Give it with --bucket.');
  const policy = buildNonAwsUserPolicy({ network, member, bucket, reads: grantReads });
  warn(ctx, 'Attach this policy to the user whose keys the deliveries use. The server must support AWS’s policies.');
  warn(ctx, `The policy cannot prevent overwriting: turn on versioning in ${bucket}, so that old versions are kept.`);
  const prefix = getMemberPrefix(network, member);
  return {
    network,
    member,
    bucket,
    prefix,
    role: null,
    for: kind,
    template: JSON.stringify(policy, undefined, 2),
  };
}

interface SelectedMember {
  readonly id: string;
  readonly bucket?: string | undefined;
  /** The member's AWS account id. Undefined if the member is not in the config. */
  readonly account?: string;
  /** The AWS Region of the member's bucket, from the config. Undefined if the member registers its bucket itself. */
  readonly region?: string | undefined;
}

function selectNamedOrOnlyMember({ members = [] }: Config, requestedMemberId: string | undefined): SelectedMember {
  const ids = members.map(({ id }) => id);
  const [only, ...others] = ids;
  const id = requestedMemberId ?? (others.length === 0 ? only : undefined);
  if (id === undefined) {
    const remedy = `Name one with --member${ids.length === 0 ? ' ID' : `: ${ids.join(', ')}`}.`;
    throw new UsageError(`the config has ${ids.length} members`, remedy);
  }
  const found = members.find((member) => member.id === id);
  if (found === undefined) return { id };
  if ('folder' in found) {
    throw new UsageError(
      `the member ${id} has a folder, not a bucket`,
      'A folder needs no policy: let the user that runs Ledgerhold write into it.',
    );
  }
  if (!('account' in found))
    throw new UsageError(
      `the bucket of ${id} is not on S3`,
      'It needs no policy: give the operator the role that a vault needs there.',
    );
  return found;
}

/** The member's account and Region. If the config has no Region, it may be in the name of the bucket or key. */
function findMemberLocation(
  account: string,
  configuredRegion: string | undefined,
  { bucket = '', key = '' }: MemberBucketSpec,
) {
  const region = configuredRegion ?? (parseAccountRegionalName(bucket) ?? parseKeyLocation(key))?.region;
  return region === undefined ? undefined : { account, region };
}

/** Builds the statement that the member must add to an existing KMS key, whose policy a template cannot change. */
export function buildExistingKeyStatement(
  spec: MemberBucketSpec,
  location: AwsLocation | undefined,
  partition: string,
) {
  const at = spec.key === undefined ? undefined : parseKeyLocation(spec.key);
  if (at === undefined) return undefined;
  const access: MemberAccess = { ...spec, bucket: getMemberBucketName(spec, location ?? at), partition };
  return buildMemberKeyStatement(access, at.region);
}
