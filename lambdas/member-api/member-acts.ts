import {
  ApiRefused,
  type AskedDestination,
  type MemberView,
  type ReadBackView,
  type RouteId,
} from '../../src/core/members/api.ts';
import { takesFiles } from '../../src/core/members/delivery.ts';
import type { BucketDestination } from '../../src/core/members/destination.ts';
import {
  isCheckWanted,
  type Member,
  type MemberAct,
  type MemberFault,
  SUSPENDED_BY_HAND,
} from '../../src/core/members/members.ts';
import type { ReadBack } from '../../src/core/members/read-back.ts';
import { partitionIn, partitionOf, REGION } from '../../src/core/partitions.ts';
import { chainsKnown } from '../../src/vault/manifests.ts';
import { actOn, type RegistryPorts, readMember, refuseHaste, register } from '../../src/vault/members/members.ts';
import { type ChainHeads, chainHeads, memberStatus } from '../../src/vault/members/status.ts';
import type { Act, ApiPorts, Call } from './call.ts';
import { isTakenOut, takenOut } from './taken-out.ts';

type MemberRoute = Extract<RouteId, 'getMember' | 'putDestination' | 'deleteDestination' | 'patchMember' | 'postCheck'>;

/** The routes for a member's own entry in the registry. */
export const memberActs: { readonly [Id in MemberRoute]: Act<Id> } = {
  getMember: async ({ id }, { vault, journal }) => {
    const member = await registered(vault, id);
    // For a damaged chain the progress is unknown, so it is left out.
    const heads: ChainHeads = isTakenOut(member)
      ? new Map()
      : await chainHeads(vault, (node, error) => journal.failure('unreadable', { node }, error));
    const status = await memberStatus(vault, member, heads);
    const { totals, lastReceiptAt, chains, progress, estimateSeconds } = status;
    const readBack = status.readBack === null ? null : readBackViewOf(status.readBack);
    return { ...viewOf(member), totals, lastReceiptAt, behind: [...chains], progress, estimateSeconds, readBack };
  },
  putDestination: async (call, ports) => {
    const destination = destinationOf(call, ports);
    const registry = await registryOf(call, ports);
    return viewOf(await register({ ...registry, permit: refuseSuspended }, call.id, destination, call.body.again));
  },
  deleteDestination: async ({ id, by }, { vault, clock, network }) => {
    await registered(vault, id);
    // Not limited, because each further call follows a new registration.
    return viewOf((await actOn({ vault, clock, network, by }, id, { what: 'leave', byItself: true })).value);
  },
  patchMember: async (call, ports) => {
    const { environmentBackupTarget, chains, chainFiles } = call.body;
    await registered(ports.vault, call.id);
    if (chains !== undefined && chains !== null) await refuseUnknownChains(chains, ports);
    return acted(call, ports, {
      what: 'set',
      ...(environmentBackupTarget !== undefined && { environmentBackupTarget }),
      ...(chains !== undefined && { chains }),
      ...(chainFiles !== undefined && { chainFiles }),
    });
  },
  postCheck: async (call, ports) => {
    await registered(ports.vault, call.id);
    return acted(call, ports, { what: 'ask' });
  },
};

async function registered(vault: ApiPorts['vault'], id: string): Promise<Member> {
  const found = await readMember(vault, id);
  if (found !== undefined) return found.value;
  throw new ApiRefused('NotRegistered', `${id} is not registered yet`, `PUT /members/${id}/destination registers it.`);
}

async function registryOf({ id, by }: Call, { vault, clock, network }: ApiPorts): Promise<RegistryPorts> {
  const registry = { vault, clock, network, by };
  await refuseHaste(registry, id);
  return registry;
}

async function acted(call: Call, ports: ApiPorts, act: MemberAct): Promise<MemberView> {
  return viewOf((await actOn(await registryOf(call, ports), call.id, act)).value);
}

function viewOf(member: Member): MemberView {
  const { member: id, n, at, by, state, destination, environmentBackupTarget, targetSince, chains } = member;
  const { check, fault: found, retry } = member;
  const fault = found && withoutLogin(found);
  // The principal of a member is an ARN. Any other name is shown as the operator.
  const standing = {
    member: id,
    n,
    at,
    by: by.startsWith('arn:') ? by : 'operator',
    state,
    destination,
    environmentBackupTarget,
    targetSince,
    chains,
  };
  return { ...standing, chainFiles: takesFiles(member), check, checkWanted: isCheckWanted(member), fault, retry };
}

/** Without a reason from the operator the fault has the operator's login and host. Members must not see them. */
const withoutLogin = (fault: MemberFault): MemberFault =>
  fault.name === SUSPENDED_BY_HAND && /^suspended by \S+@\S+$/.test(fault.message)
    ? { ...fault, message: 'suspended by the operator' }
    : fault;

const readBackViewOf = ({ seq, at, day, whole, objects, bytes, unread, fault, proven }: ReadBack): ReadBackView => ({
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
function refuseSuspended(before: Member | undefined): void {
  if (before !== undefined && isTakenOut(before)) throw takenOut(before.member);
  if (before?.state !== 'suspended' || before.fault?.name !== SUSPENDED_BY_HAND) return;
  throw new ApiRefused(
    'SuspendedByOperator',
    withoutLogin(before.fault).message,
    'Ask the operator: only the operator can end this.',
  );
}

/** `<name>-<account>-<region>-an`: only this account can ever have a bucket with this name. */
const REGIONAL_NAME = new RegExp(`-(\\d{12})-(${REGION})-an$`);

/** The bucket in the caller's own account. Throws `ApiRefused`. */
function destinationOf(
  { body, account, by }: Pick<Call, 'account' | 'by'> & { readonly body: AskedDestination },
  { vaultBucket }: ApiPorts,
): BucketDestination {
  const { bucket, region, kmsKey } = body;
  // The caller is in our partition, because no other one can call us.
  if (partitionOf(region) !== partitionIn(by)) {
    const message = `region: ${region} belongs to another partition of AWS, where nothing can be delivered`;
    throw new ApiRefused('RequestInvalid', message, `Name a bucket in a Region of the partition ${partitionIn(by)}.`);
  }
  const [, ofName, regionOfName] = REGIONAL_NAME.exec(bucket) ?? [];
  if (ofName !== undefined && (ofName !== account || regionOfName !== region)) {
    const remedy = 'Correct the name or the Region, or call with the account that owns the bucket.';
    throw new ApiRefused('NameElsewhere', `by its name ${bucket} belongs to ${ofName} in ${regionOfName}`, remedy);
  }
  const [, , , regionOfKey, ofKey] = kmsKey?.split(':') ?? [];
  if (kmsKey !== undefined && (ofKey !== account || regionOfKey !== region)) {
    const remedy = 'Name a key in your own account and in the Region of the bucket.';
    throw new ApiRefused('KeyElsewhere', `${kmsKey} is not a key of ${account} in ${region}`, remedy);
  }
  if (bucket === vaultBucket) {
    throw new ApiRefused('VaultItself', `${bucket} is the vault’s own bucket`, 'Name a bucket of the member.');
  }
  return { kind: 'bucket', bucket, region, account, ...(kmsKey !== undefined && { kmsKey }) };
}

async function refuseUnknownChains(wanted: readonly string[], { vault, chains }: ApiPorts): Promise<void> {
  const known = await chainsKnown(vault, Object.keys(chains));
  const unknown = wanted.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  throw new ApiRefused('NoSuchChain', `the network has no chain ${unknown}`, 'GET the member: `behind` names them.');
}
