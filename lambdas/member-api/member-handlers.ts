import { getRegionPartition, parseArnPartition, REGION } from '#core/aws/partitions.ts';
import {
  ApiRefused,
  type DestinationRequest,
  type MemberRouteId,
  type MemberView,
  type ReadBackView,
} from '#core/members/api.ts';
import { wantsChainFiles } from '#core/members/delivery.ts';
import type { BucketDestination } from '#core/members/destination.ts';
import {
  MANUAL_SUSPENSION_FAULT,
  type Member,
  type MemberAction,
  type MemberFault,
  needsDestinationCheck,
} from '#core/members/members.ts';
import type { ReadBack } from '#core/members/read-back.ts';
import { isDefaultSuspensionReason } from '#core/text/released.ts';
import { listKnownChains } from '#vault/logs/manifests.ts';
import {
  assertChangeRateLimit,
  type RegistryPorts,
  readMember,
  registerDestination,
  updateMember,
} from '#vault/members/members.ts';
import { type ChainHeads, readChainHeads, readMemberStatusWithEstimate } from '#vault/members/status.ts';
import type { ApiPorts, Call, RouteHandler } from './call.ts';
import { createMemberRemovedError, isBarredFromRejoining } from './callers.ts';

type MemberRoute = Exclude<MemberRouteId, 'getReceipts' | 'getProofs' | 'getHistory' | 'getGenesis' | 'getSetup'>;

/** The routes for a member's own entry in the registry. */
export const memberHandlers: { readonly [Id in MemberRoute]: RouteHandler<Id> } = {
  getMember: async ({ id }, { vault, journal }) => {
    const member = await requireRegisteredMember(vault, id);
    // For a damaged chain the progress is unknown, so it is left out.
    const heads: ChainHeads = isBarredFromRejoining(member)
      ? new Map()
      : await readChainHeads(vault, (node, error) => journal.failure('unreadable', { node }, error));
    const status = await readMemberStatusWithEstimate(vault, member, heads);
    const { totals, lastReceiptAt, chains, progress, estimateSeconds } = status;
    const readBack = status.readBack === null ? null : toReadBackView(status.readBack);
    return { ...toMemberView(member), totals, lastReceiptAt, behind: [...chains], progress, estimateSeconds, readBack };
  },
  putDestination: async (call, ports) => {
    const destination = validateCallerOwnsDestination(call, ports);
    const registry = { ...(await openRegistryForChange(call, ports)), permit: assertMayRegister };
    const member = await registerDestination(registry, call.id, destination, call.body.again);
    if (call.body.start !== true) return toMemberView(member);
    return toMemberView((await updateMember(registry, call.id, { what: 'set', environmentBackupTarget: true })).value);
  },
  deleteDestination: async ({ id, by }, { vault, clock, network }) => {
    await requireRegisteredMember(vault, id);
    // No rate limit is needed: a member must register again before it can leave again.
    return toMemberView(
      (await updateMember({ vault, clock, network, by }, id, { what: 'leave', byItself: true })).value,
    );
  },
  patchMember: async (call, ports) => {
    const { environmentBackupTarget, chains, chainFiles } = call.body;
    await requireRegisteredMember(ports.vault, call.id);
    if (chains !== undefined && chains !== null) await assertChainsExist(chains, ports);
    return applyMemberAction(call, ports, {
      what: 'set',
      ...(environmentBackupTarget !== undefined && { environmentBackupTarget }),
      ...(chains !== undefined && { chains }),
      ...(chainFiles !== undefined && { chainFiles }),
    });
  },
  postCheck: async (call, ports) => {
    await requireRegisteredMember(ports.vault, call.id);
    return applyMemberAction(call, ports, { what: 'ask' });
  },
};

async function requireRegisteredMember(vault: ApiPorts['vault'], memberId: string): Promise<Member> {
  const found = await readMember(vault, memberId);
  if (found !== undefined) return found.value;
  throw new ApiRefused(
    'NotRegistered',
    `${memberId} is not registered yet`,
    `\`ledgerhold member register\` or PUT /members/${memberId}/destination registers it.`,
  );
}

async function openRegistryForChange({ id, by }: Call, { vault, clock, network }: ApiPorts): Promise<RegistryPorts> {
  const registry = { vault, clock, network, by };
  await assertChangeRateLimit(registry, id);
  return registry;
}

async function applyMemberAction(call: Call, ports: ApiPorts, action: MemberAction): Promise<MemberView> {
  return toMemberView((await updateMember(await openRegistryForChange(call, ports), call.id, action)).value);
}

function toMemberView(member: Member): MemberView {
  const { member: id, n, at, by, state, destination, environmentBackupTarget, targetSince, chains } = member;
  const { check, fault, retry } = member;
  // `by` shows who changed the entry: a member's ARN as it is, and any other login only as `operator`.
  return {
    member: id,
    n,
    at,
    by: by.startsWith('arn:') ? by : 'operator',
    state,
    destination,
    environmentBackupTarget,
    targetSince,
    chains,
    chainFiles: wantsChainFiles(member),
    check,
    checkWanted: needsDestinationCheck(member),
    fault: fault && redactOperatorLogin(fault),
    retry,
    mayReturn: state === 'left' ? !isBarredFromRejoining(member) : undefined,
  };
}

/** If the operator gave no reason for a suspension, the message has their login and host. Members must not see it. */
const redactOperatorLogin = (fault: MemberFault): MemberFault =>
  fault.name === MANUAL_SUSPENSION_FAULT && isDefaultSuspensionReason(fault.message)
    ? { ...fault, message: 'suspended by the operator' }
    : fault;

const toReadBackView = ({ seq, at, day, whole, objects, bytes, unread, fault, proven }: ReadBack): ReadBackView => ({
  seq,
  at,
  day,
  whole,
  objects,
  bytes,
  unread,
  fault,
  proven,
});

/** A new registration ends a suspension, unless the operator ordered it. Throws `ApiRefused`. */
function assertMayRegister(existingMember: Member | undefined): void {
  if (existingMember !== undefined && isBarredFromRejoining(existingMember))
    throw createMemberRemovedError(existingMember.member);
  if (existingMember?.state !== 'suspended' || existingMember.fault?.name !== MANUAL_SUSPENSION_FAULT) return;
  throw new ApiRefused(
    'SuspendedByOperator',
    `${existingMember.member} is suspended: ${redactOperatorLogin(existingMember.fault).message}`,
    'Ask the operator: only the operator can end this.',
  );
}

/** `<name>-<account>-<region>-an`: only this account can ever have a bucket with this name. */
const REGIONAL_NAME = new RegExp(`-(\\d{12})-(${REGION})-an$`);

/** Checks that the requested bucket and key belong to the caller's account and Region. Throws `ApiRefused`. */
function validateCallerOwnsDestination(
  { body, account, by }: Pick<Call, 'account' | 'by'> & { readonly body: DestinationRequest },
  { vaultBucket }: ApiPorts,
): BucketDestination {
  const { bucket, region, kmsKey } = body;
  // The caller's ARN gives our AWS partition, because calls cannot cross partitions.
  if (getRegionPartition(region) !== parseArnPartition(by)) {
    const message = `region: ${region} belongs to another partition of AWS, where nothing can be delivered`;
    throw new ApiRefused(
      'RequestInvalid',
      message,
      `Name a bucket in a Region of the partition ${parseArnPartition(by)}.`,
    );
  }
  const [, accountOfName, regionOfName] = REGIONAL_NAME.exec(bucket) ?? [];
  if (accountOfName !== undefined && (accountOfName !== account || regionOfName !== region)) {
    const remedy = 'Correct the name or the Region, or call with the account that owns the bucket.';
    throw new ApiRefused(
      'NameElsewhere',
      `by its name ${bucket} belongs to ${accountOfName} in ${regionOfName}`,
      remedy,
    );
  }
  const [, , , regionOfKey, accountOfKey] = kmsKey?.split(':') ?? [];
  if (kmsKey !== undefined && (accountOfKey !== account || regionOfKey !== region)) {
    const remedy = 'Name a key in your own account and in the Region of the bucket.';
    throw new ApiRefused('KeyElsewhere', `${kmsKey} is not a key of ${account} in ${region}`, remedy);
  }
  if (bucket === vaultBucket) {
    throw new ApiRefused('VaultItself', `${bucket} is the vault’s own bucket`, 'Name a bucket of the member.');
  }
  return { kind: 'bucket', bucket, region, account, ...(kmsKey !== undefined && { kmsKey }) };
}

async function assertChainsExist(chainNames: readonly string[], { vault, chains }: ApiPorts): Promise<void> {
  const known = await listKnownChains(vault, Object.keys(chains));
  const unknown = chainNames.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  throw new ApiRefused('NoSuchChain', `the network has no chain ${unknown}`, 'GET the member: `behind` names them.');
}
