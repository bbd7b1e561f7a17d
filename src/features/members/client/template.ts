import type { TemplateKind } from '#core/members/format-template.ts';
import { type BucketOptions, parseBucketSpec } from '../policy/bucket-spec.ts';
import type { MemberPolicy } from '../policy/json.ts';
import { buildAwsPolicy } from '../policy/policy.ts';
import { type MemberClient, readOwnStatus } from './member.ts';

/**
 * Builds the template for the member's bucket: by default for the registered one, with its key. It takes only names
 * and accounts from the API, so the operator cannot add a permission to it.
 */
export async function buildOwnTemplate(
  client: MemberClient,
  { kind, ...options }: BucketOptions & { readonly kind: TemplateKind },
): Promise<MemberPolicy> {
  const { network, account, partition, operatorAccount, operatorRegion, operatorRolePath } =
    await client.call('getSetup');
  const destination = (await readOwnStatus(client)).status?.destination;
  const isRegistered = destination?.kind === 'bucket' && (options.bucket ?? destination.bucket) === destination.bucket;
  const { bucket, region, kmsKey } = isRegistered ? destination : {};
  const parties = {
    network,
    member: client.member,
    operatorAccount,
    operatorRegion: operatorRegion ?? undefined,
    operatorRolePath,
  };
  const kms = options.kms ?? kmsKey;
  const spec = parseBucketSpec(parties, bucket, { ...options, ...(kms !== undefined && { kms }) });
  return buildAwsPolicy(client, kind, spec, { account, region, partition });
}
