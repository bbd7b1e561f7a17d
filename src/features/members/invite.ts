import { isDeepStrictEqual } from 'node:util';
import { stringify } from 'yaml';
import type { Config } from '#config/schema.ts';
import { getStackName } from '#core/aws/deployed-names.ts';
import { dropFailure } from '#core/errors.ts';
import { isAwsBucketDestination, type MemberDestination } from '#core/members/destination.ts';
import { formatInvitationPage, type InvitationKind } from '#core/members/invitation.ts';
import { isAwaited, type Member, MemberActRefused, MemberId } from '#core/members/members.ts';
import {
  type AwsLocation,
  buildMemberCloudFormation,
  getAccountRegionalPrefix,
  getMemberBucketName,
  type MemberBucketSpec,
  parseKeyLocation,
} from '#core/members/template.ts';
import { formatTerraformModule } from '#core/members/terraform.ts';
import { getMemberPrefix } from '#core/names.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { readMember, updateMember } from '#vault/members/members.ts';
import { openSigner } from '../shared/config.ts';
import type { Context } from '../shared/context.ts';
import type { Json } from '../shared/json.ts';
import { UsageError } from '../shared/usage-error.ts';
import { getOperatorPartition } from './open-destination.ts';
import { assertSpecValid, type BucketOptions, buildBucketSpec } from './policy/bucket-spec.ts';
import type { InvitationJson } from './policy/json.ts';
import { buildExistingKeyStatement } from './policy/policy.ts';
import { type OpenRegistry, openOrInitializeMemberRegistry } from './registry.ts';
import { resolveDestination } from './resolve-destination.ts';

export interface InviteRequest extends Omit<BucketOptions, 'bucket' | 'kms'> {
  readonly member: string;
  readonly kind: InvitationKind;
  /** Default: that of the member's registered bucket or its entry in the config, or else the operator's. */
  readonly region?: string;
  /** The ARN of an existing key. A key that the template creates would have an ARN that the operator cannot know. */
  readonly kmsKey?: string;
}

/**
 * Writes a member's invitation, and registers the bucket that it will create. Deliveries begin when that passes a check.
 * Repeating it changes nothing. Rejects with `MemberActRefused` if the member has joined with another destination.
 */
export async function inviteMember(ctx: Context, request: InviteRequest): Promise<Json<typeof InvitationJson>> {
  const { config } = ctx;
  const { member, kind } = request;
  const listed = requireInvitableMember(config, member);
  const registry = await openOrInitializeMemberRegistry(ctx);
  const before = MemberId.safeParse(member).success ? (await readMember(registry.vault, member))?.value : undefined;
  const last = before?.state === 'left' ? null : (before?.destination ?? null);
  const kept = isAwsBucketDestination(last) && last.account === listed.account ? last : undefined;
  const { region = listed.region ?? kept?.region ?? config.aws?.region ?? config.vault.s3?.region ?? '' } = request;
  const { kmsKey = kept?.region === region ? kept.kmsKey : undefined } = request;
  if (kmsKey !== undefined && parseKeyLocation(kmsKey) === undefined)
    throw new UsageError('--kms-key is not the ARN of a key', 'Give the full ARN, arn:aws:kms:…:key/….');
  const location = { account: listed.account, region };
  const asked = buildBucketSpec(config, member, listed.bucket, { ...request, ...(kmsKey && { kms: kmsKey }) });
  const spec = withDistinctName(asked, location, kept?.bucket);
  const bucket = getMemberBucketName(spec, location);
  const destination = resolveDestination(ctx, member, { ...location, bucket, ...(kmsKey && { kmsKey }) });
  assertSpecValid(spec, location, kind);
  const fingerprint = await (await openSigner(ctx)).fingerprint();
  await registerInvitation(registry, member, before, destination);
  if (listed.bucket !== undefined) {
    const message = `this file creates ${bucket}, which the config names. If it exists, use \`ledgerhold members policy --for json\` instead`;
    ctx.report({ type: 'warning', message });
  }

  const copy = `s3://${bucket}/${getMemberPrefix(config.network, member)}?region=${region}`;
  const keyStatement = buildExistingKeyStatement(spec, location, getOperatorPartition(config));
  const api = await findMemberApi(ctx);
  const page = formatInvitationPage({ kind, spec, ...location, copy, fingerprint, keyStatement, api });
  const template =
    kind === 'terraform'
      ? formatTerraformModule(spec, location).join('\n')
      : // CloudFormation reads YAML 1.1, where an unquoted `2012-10-17` is a date.
        stringify(buildMemberCloudFormation(spec, location), { version: '1.1', lineWidth: 0 }).trimEnd();
  const invitation = [...page, '', template].join('\n');
  return { network: config.network, member, for: kind, ...location, bucket, copy, fingerprint, invitation };
}

/** The address of the members' API, from the stack of the construct or from its own. Only a deployment on AWS has one. */
async function findMemberApi({ config, stack, report }: Context): Promise<string | undefined> {
  const { aws, network, vault } = config;
  if (aws === undefined || (stack ?? vault.s3) === undefined) return undefined;
  const { readStackOutputs, StackUnreadable } = await import('#aws/deployment/stack-config.ts');
  for (const name of [stack ?? [], getStackName(network, 'MemberApi')].flat()) {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only looks for an address to put into the invitation
    const urls = await readStackOutputs(name, aws.region, 'MemberApiUrl').catch(dropFailure(StackUnreadable));
    if (urls?.length === 1) return urls[0];
  }
  const message =
    'the invitation lacks the address of the members’ API, because no stack output MemberApiUrl could be read. Run this with --stack NAME, or send the address yourself';
  report({ type: 'warning', message });
  return undefined;
}

/** The default name is cut if it is long, and may then be another member's or network's too. A digest sets it apart. */
function withDistinctName(spec: MemberBucketSpec, location: AwsLocation, registered?: string): MemberBucketSpec {
  const { network, member, operatorRegion } = spec;
  const prefix = getAccountRegionalPrefix(spec) ?? '';
  const whole = ['ledgerhold', operatorRegion ?? [], network, member].flat().join('-');
  if (spec.bucket !== undefined || prefix === whole || getMemberBucketName(spec, location) === registered) return spec;
  const digest = sha256(Buffer.from(whole)).slice(0, 6);
  const start = prefix.slice(0, -digest.length - 1).replace(/-+$/, '');
  return { ...spec, bucket: `${start}-${digest}-${location.account}-${location.region}-an` };
}

/** Throws `UsageError` unless the config lists the member's account on AWS: files go to no other. */
function requireInvitableMember({ members = [], aws }: Config, id: string) {
  const listed = members.find((each) => each.id === id);
  if (listed === undefined) {
    const remedy = `Add \`{ id: ${id}, account: 'DIGITS' }\` to \`members\`${aws === undefined ? '' : ', and deploy'}.`;
    throw new UsageError(`the config does not list the member ${id}`, remedy);
  }
  if (!('account' in listed) || listed.endpoint !== undefined)
    throw new UsageError(`${id} has no bucket on AWS`, `It needs no invitation: \`ledgerhold members add ${id}\`.`);
  if (listed.enabled) return listed;
  throw new UsageError(`${id} is disabled in the config (enabled: false)`, 'Remove that line to invite it.');
}

async function registerInvitation(
  registry: OpenRegistry,
  id: string,
  before: Member | undefined,
  destination: MemberDestination,
): Promise<void> {
  const hasJoined = before !== undefined && before.state !== 'invited' && before.state !== 'left';
  const isUnchanged = before !== undefined && isDeepStrictEqual(before.destination, destination);
  if (isUnchanged && (hasJoined || isAwaited(before))) return;
  if (hasJoined) {
    const remedy = `Deliveries there would end. If you want that, first run \`ledgerhold members remove ${id}\`.`;
    throw new MemberActRefused(`${id} has already joined with another destination`, remedy);
  }
  await updateMember(registry, id, { what: 'register', destination, isInvitation: true });
  if (before === undefined || !isAwaited(before)) return;
  const message = `the earlier invitation of ${id} no longer works: it has another Region, bucket or key`;
  registry.ctx.report({ type: 'warning', message });
}
