import { tryRead } from '#core/errors.ts';
import { type Destination, isSubscribedToChain, toMemberFault } from '#core/members/delivery.ts';
import {
  isDeliveryDue,
  isDeliveryEnabled,
  type Member,
  MemberActRefused,
  type MemberFault,
} from '#core/members/members.ts';
import { allowsReadBack } from '#core/members/read-back.ts';
import { type DeliveryTotals } from '#core/verify/delivery-totals.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { FORMAT_KEY, getChainManifestKey } from '../layout/layout.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';
import { type CheckPorts, checkMemberOrMarkDegraded, inspectWithProgress } from './check.ts';
import { VaultOutdated } from './compare-logs.ts';
import { readDeliveredState } from './deliveries.ts';
import { type DeliverySessionPorts, MemberDeliverySession } from './delivery-session.ts';
import { type DeliverBounds, deliverChains } from './delivery-walk.ts';
import { listLostFileFaults, readDeliveredFiles } from './inspect-copy.ts';
import { type RegistryPorts, readMember, updateMember } from './members.ts';
import type { ReportComparison } from './newer-copy.ts';
import { shareComparisons } from './newer-copy.ts';

export type { DeliverBounds } from './delivery-walk.ts';

export interface DeliverPorts extends DeliverySessionPorts, RegistryPorts, Pick<CheckPorts, 'onProgress'> {
  /** Returns the destination for a member's files. Makes no network call. */
  readonly openDestination: (member: Member) => Destination;
  /** Which delivered files to look for afterwards, if the member allows reading. Default: none. */
  readonly looksFor?: 'all' | 'oldest';
  /** Called when the delivery to one member has ended. */
  readonly onArrived?: (member: string, end: DeliveryResult | undefined) => void;
}

export interface DeliverOptions extends DeliverBounds {
  /** Deliver now, even to a member whose next try is later. */
  readonly now?: boolean;
}

/** How a delivery ended for one member. */
export interface DeliveryResult {
  readonly member: string;
  /** `whole`: all was delivered. `more`: the member still lacks objects. `later`: the member is degraded, and its next try comes later. */
  readonly outcome: 'whole' | 'more' | 'failed' | 'suspended' | 'later' | 'off';
  /** Objects stored in this delivery. */
  readonly objects: number;
  readonly totals: DeliveryTotals;
  readonly fault?: MemberFault;
}

/** How a delivery ended for one member, and the errors on our side. */
interface Delivery {
  /** Absent if the member's receipts, the registry or the vault failed. */
  readonly end?: DeliveryResult;
  readonly failures: readonly unknown[];
}

interface Comparing {
  readonly reportComparison: ReportComparison;
}

/** Members to deliver to at once. Each delivery keeps four files open. */
const MEMBER_CONCURRENCY = 50;

/**
 * Delivers to each member what it lacks of the histories. Members wait for each other only briefly, before the first write. `failures` are errors on
 * our side, such as a damaged chain, an error of the vault or the reason of `signal`. Everything else is still delivered
 * and recorded.
 */
export async function deliverToMembers(
  ports: DeliverPorts,
  members: readonly Member[],
  options: DeliverOptions = {},
): Promise<{ readonly results: DeliveryResult[]; readonly failures: readonly unknown[] }> {
  const asOf = ports.clock.now();
  const getReporter = shareComparisons(members.slice(0, MEMBER_CONCURRENCY));
  const deliver = async (member: Member) => {
    const reportComparison = getReporter(member);
    const delivery = await deliverToMember(ports, member, asOf, { ...options, reportComparison });
    // A member that was skipped, or has failed, has nothing to report.
    void reportComparison();
    ports.onArrived?.(member.member, delivery.end);
    return delivery;
  };
  const all = await mapConcurrent(members, deliver, MEMBER_CONCURRENCY);
  // Damage in the vault gives the same error for every member, so each error is returned once.
  const failures = new Map(all.flatMap(({ failures }) => failures).map((error) => [String(error), error]));
  return { results: all.flatMap(({ end }) => end ?? []), failures: [...failures.values()] };
}

/** Delivers to one member, based on its registry state as it was read at the given time. Never rejects. */
async function deliverToMember(
  ports: DeliverPorts,
  member: Member,
  memberReadAt: Date,
  options: DeliverOptions & Comparing,
): Promise<Delivery> {
  try {
    if (!(options.now === true ? isDeliveryEnabled(member) : isDeliveryDue(member, memberReadAt)))
      return { end: await buildSkippedResult(ports, member), failures: [] };
    const { share, damages } = await sendMissingObjects(ports, member, memberReadAt, options);
    const failures = [...new Set(share.internalError === undefined ? damages : [...damages, share.internalError])];
    if (share.internalError !== undefined && share.refusal === undefined) return { failures };
    // The member is not at fault, so nothing is recorded about it.
    if (failures.some((error) => error instanceof VaultOutdated))
      return { end: { member: member.member, outcome: 'failed', objects: 0, totals: share.totals }, failures };
    return await recordDeliveryOutcome(ports, share).then(
      (end) => ({ end, failures }),
      (error: unknown) => ({ failures: [...failures, error] }),
    );
  } catch (error) {
    return { failures: [error] };
  }
}

async function buildSkippedResult({ vault }: DeliverPorts, member: Member): Promise<DeliveryResult> {
  const { totals } = await readDeliveredState(vault, member);
  const waits = member.state === 'degraded' && member.environmentBackupTarget;
  const outcome = waits ? 'later' : member.state === 'suspended' ? 'suspended' : 'off';
  return { member: member.member, outcome, objects: 0, totals, ...(member.fault && { fault: member.fault }) };
}

/** Sends the objects that the member is missing. Restarts if the member switches chain files on or off. */
async function sendMissingObjects(
  ports: DeliverPorts,
  member: Member,
  memberReadAt: Date,
  bounds: DeliverBounds & Comparing,
): Promise<{ readonly share: MemberDeliverySession; readonly damages: readonly unknown[] }> {
  for (let now = member, count = 0; ;) {
    const state = await readDeliveredState(ports.vault, now);
    const share = new MemberDeliverySession(
      ports,
      { member: now, asOf: memberReadAt, state, destination: ports.openDestination(now) },
      count,
    );
    const damages = await deliverChains(ports, share, bounds, bounds.reportComparison).catch((error: unknown) => {
      share.stop(error);
      return [error];
    });
    await share.waitForUploadsAndWriteReceipts();
    if (!share.needsRestart || share.internalError !== undefined) return { share, damages };
    now = await reloadMemberIfSameRegistration(ports, now);
    count = share.count;
  }
}

/** Records the result in the registry. */
async function recordDeliveryOutcome(ports: DeliverPorts, session: MemberDeliverySession): Promise<DeliveryResult> {
  const { count, totals } = session;
  const { member, since, state } = session.member;
  const end = { member, objects: count, totals };
  if (session.isWithdrawn) return { ...end, outcome: 'off' };
  try {
    const { refusal } = session;
    if (refusal === undefined && (await isCheckNeeded(ports, session))) {
      const { state: found, fault } = (await checkMemberOrMarkDegraded(ports, session.member)).member;
      if (fault !== null) return { ...end, outcome: found === 'suspended' ? 'suspended' : 'failed', fault };
    }

    if (refusal === undefined) {
      if (state === 'degraded') await updateMember(ports, member, { what: 'recover', since });
      return { ...end, outcome: (await isMemberUpToDate(ports, session)) ? 'whole' : 'more' };
    }
    const fault = toMemberFault(refusal);
    const suspends = refusal.kind === 'refused';
    const now = await updateMember(ports, member, { what: suspends ? 'suspend' : 'degrade', since, fault });
    return { ...end, outcome: now.value.state === 'suspended' ? 'suspended' : 'failed', fault };
  } catch (error) {
    // The member left, was switched off or registered again meanwhile, so this result no longer matters.
    if (error instanceof MemberActRefused) return { ...end, outcome: 'off' };
    throw error;
  }
}

/** A delivery shows nothing about the files that were sent before it. Only a check records what the copy has. */
async function isCheckNeeded(ports: DeliverPorts, session: MemberDeliverySession): Promise<boolean> {
  const { member, count, lastReceiptAt } = session;
  // A delivery that has sent nothing is no evidence that a fault has ended.
  if (count === 0 && member.state === 'degraded') return true;
  if (ports.looksFor === undefined || !allowsReadBack(member) || lastReceiptAt === undefined) return false;
  if (ports.looksFor === 'all' && (member.check?.at ?? '') <= lastReceiptAt) return true;

  // Each check adds a version to the registry, so a look that finds nothing new is not recorded.
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the check that follows reports the failure
  const look = await tryRead(() =>
    inspectWithProgress(ports, member, async (inspection) => {
      if (ports.looksFor === 'all')
        return (await listLostFileFaults(inspection, await readDeliveredFiles(ports.vault, member))).length > 0;

      const readSize = async (key: string) => inspection.destination.readSize?.(key, ports.signal);
      return (await mapConcurrent(listOldestDeliveredKeys(session), readSize)).includes(undefined);
    }),
  );
  return look.failure !== undefined || look.value;
}

/** The oldest files, which go first if a copy is emptied or its files expire. */
function listOldestDeliveredKeys({ member, cursors, totals }: MemberDeliverySession): string[] {
  if (totals.objects === 0) return [];
  const chains = Object.keys(cursors).filter((node) => isSubscribedToChain(member, node));
  return [FORMAT_KEY, ...chains.map((node) => getChainManifestKey(node, 1))];
}

/** Returns the member's newest version, or `member` unchanged if the member has registered again since. */
async function reloadMemberIfSameRegistration({ vault }: DeliverPorts, member: Member): Promise<Member> {
  const now = (await readMember(vault, member.member))?.value;
  return now?.since === member.since ? now : member;
}

/** Whether the member has received everything that it currently subscribes to. */
async function isMemberUpToDate(ports: DeliverPorts, session: MemberDeliverySession): Promise<boolean> {
  const { vault } = ports;
  const member = await reloadMemberIfSameRegistration(ports, session.member);
  for (const node of await listVaultSubfolderNames(vault, 'chain')) {
    const next = getChainManifestKey(node, (session.getDeliveredChainPosition(node)?.seq ?? 0) + 1);
    if (isSubscribedToChain(member, node) && (await vault.stat(next)) !== undefined) return false;
  }
  return true;
}
