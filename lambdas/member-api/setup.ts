import { parseArnPartition } from '#core/aws/partitions.ts';
import { ApiRefused } from '#core/members/api.ts';
import { isAwsBucketDestination } from '#core/members/destination.ts';
import { formatMemberTemplate } from '#core/members/format-template.ts';
import { buildMemberKeyStatement } from '#core/members/policy.ts';
import {
  MemberBucketSpec,
  parseAccountRegionalName,
  parseKeyLocation,
  toMemberAccess,
} from '#core/members/template.ts';
import { readMember } from '#vault/members/members.ts';
import type { RouteHandler } from './call.ts';

/** Gives the template that `ledgerhold member template` prints, for a member that has nothing of ours installed. */
export const getSetup: RouteHandler<'getSetup'> = async ({ id, account, by, query }, ports) => {
  const { vault, network, operator: operatorAccount, namedRegion: operatorRegion, rolePath } = ports;
  const path = rolePath !== undefined && { operatorRolePath: rolePath };
  const found = (await readMember(vault, id))?.value.destination ?? null;
  const registered =
    isAwsBucketDestination(found) && (query.bucket ?? found.bucket) === found.bucket ? found : undefined;
  const { bucket = registered?.bucket, kms: key = registered?.kmsKey, objectLockDays: days } = query;
  for (const owner of [parseAccountRegionalName(query.bucket ?? ''), parseKeyLocation(query.kms ?? '')])
    if (owner !== undefined && owner.account !== account)
      throw new ApiRefused('RequestInvalid', `the bucket or key belongs to ${owner.account}`, 'Name your own.');
  const spec = MemberBucketSpec.parse({
    network,
    member: id,
    operatorAccount,
    operatorRegion,
    ...path,
    bucket,
    key,
    lock: days === undefined ? undefined : { mode: 'GOVERNANCE', days },
    reads: query.grantReads === 'true',
    alarm: query.alarm === undefined ? undefined : { notify: query.alarm, hours: query.alarmHours },
  });
  const partition = parseArnPartition(by);
  const template = formatMemberTemplate(query.for, spec, undefined, partition).join('\n');
  const setup = {
    network,
    account,
    partition,
    operatorAccount,
    operatorRegion: operatorRegion ?? null,
    ...path,
    template,
  };
  const location = parseKeyLocation(key ?? '');
  if (location === undefined) return setup;
  const access = toMemberAccess(spec, { ...location, partition }, '');
  return { ...setup, keyStatement: { ...buildMemberKeyStatement(access, location.region) } };
};
