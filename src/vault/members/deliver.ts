import pLimit from 'p-limit';
import { type DeliveryTotals, type Destination, faultOf, takesChain } from '../../core/members/delivery.ts';
import { isDue, isServed, type Member, MemberActRefused, type MemberFault } from '../../core/members/members.ts';
import { chainManifestKey } from '../layout.ts';
import { nodesIn } from '../manifests.ts';
import { deliveredTo } from './deliveries.ts';
import { type DeliverBounds, walk } from './delivery-walk.ts';
import { MemberShare, type SharePorts } from './member-share.ts';
import { actOn, type RegistryPorts, readMember } from './members.ts';

export type { DeliverBounds } from './delivery-walk.ts';

export interface DeliverPorts extends SharePorts, RegistryPorts {
  /** The place for a member's files. Makes no network call. */
  readonly destinationOf: (member: Member) => Destination;
  /** Called when the delivery to one member has ended. */
  readonly onArrived?: (member: string, end: DeliveryEnd | undefined) => void;
}

export interface DeliverWish extends DeliverBounds {
  /** Deliver now, even to a member whose next try is later. */
  readonly now?: boolean;
}

/** How a delivery ended for one member. */
export interface DeliveryEnd {
  readonly member: string;
  /** `more`: the member still lacks objects. `later`: the member is degraded, and its next try comes later. */
  readonly outcome: 'whole' | 'more' | 'failed' | 'suspended' | 'later' | 'off';
  /** Objects stored in this delivery. */
  readonly objects: number;
  readonly totals: DeliveryTotals;
  readonly fault?: MemberFault;
}

/** How a delivery ended for one member, and the errors on our side. */
interface Delivery {
  /** Absent if the member's receipts, the registry or the vault failed. */
  readonly end?: DeliveryEnd;
  readonly failures: readonly unknown[];
}

/** Each has four open files. */
const MEMBERS_AT_ONCE = 50;

/**
 * Delivers to each member what it lacks of the histories. Members do not wait for each other. Rejects only with errors
 * on our side, such as a damaged chain, an error of the vault or the reason of `signal`: with the first one, after
 * everything else was delivered and recorded.
 */
export async function deliver(
  ports: DeliverPorts,
  members: readonly Member[],
  wish: DeliverWish = {},
): Promise<DeliveryEnd[]> {
  const { ends, failures } = await deliverAll(ports, members, wish);
  if (failures.length > 0) throw failures[0];
  return ends;
}

/** Like `deliver`, but returns the failures instead of throwing the first. */
export async function deliverAll(
  ports: DeliverPorts,
  members: readonly Member[],
  wish: DeliverWish = {},
): Promise<{ readonly ends: DeliveryEnd[]; readonly failures: readonly unknown[] }> {
  const limit = pLimit(MEMBERS_AT_ONCE);
  const asOf = ports.clock.now();
  const deliveries = members.map((member) =>
    limit(async () => {
      const delivery = await deliverTo(ports, member, asOf, wish);
      ports.onArrived?.(member.member, delivery.end);
      return delivery;
    }),
  );
  const all = await Promise.all(deliveries);
  // Damage in the vault gives the same error for every member, so each error is returned once.
  const failures = new Map(all.flatMap(({ failures }) => failures).map((error) => [String(error), error]));
  return { ends: all.flatMap(({ end }) => end ?? []), failures: [...failures.values()] };
}

/** Delivers to one member, as the registry had it at `asOf`. Never rejects. */
async function deliverTo(ports: DeliverPorts, member: Member, asOf: Date, wish: DeliverWish): Promise<Delivery> {
  try {
    if (!(wish.now === true ? isServed(member) : isDue(member, asOf)))
      return { end: await idleEnd(ports, member), failures: [] };
    const { share, damages } = await fill(ports, member, asOf, wish);
    const failures = [...new Set(share.ours === undefined ? damages : [...damages, share.ours])];
    if (share.ours !== undefined && share.refusal === undefined) return { failures };
    return await settle(ports, share).then(
      (end) => ({ end, failures }),
      (error: unknown) => ({ failures: [...failures, error] }),
    );
  } catch (error) {
    return { failures: [error] };
  }
}

async function idleEnd({ vault }: DeliverPorts, member: Member): Promise<DeliveryEnd> {
  const { totals } = await deliveredTo(vault, member);
  const waits = member.state === 'degraded' && member.environmentBackupTarget;
  const outcome = waits ? 'later' : member.state === 'suspended' ? 'suspended' : 'off';
  return { member: member.member, outcome, objects: 0, totals, ...(member.fault && { fault: member.fault }) };
}

/** Stores what the member lacks. Starts again if the member has changed whether it takes chain files. */
async function fill(
  ports: DeliverPorts,
  member: Member,
  asOf: Date,
  bounds: DeliverBounds,
): Promise<{ readonly share: MemberShare; readonly damages: readonly unknown[] }> {
  for (let [now, count] = [member, 0]; ; ) {
    const state = await deliveredTo(ports.vault, now);
    const share = new MemberShare(ports, { member: now, asOf, state, destination: ports.destinationOf(now) }, count);
    const damages = await walk(ports, share, bounds).catch((error: unknown) => {
      share.stop(error);
      return [error];
    });
    await share.end();
    if (!share.startsAgain || share.ours !== undefined) return { share, damages };
    [now, count] = [await asItIsNow(ports, now), share.count];
  }
}

/** Records the result in the registry. */
async function settle(ports: DeliverPorts, share: MemberShare): Promise<DeliveryEnd> {
  const { count, refusal, totals } = share;
  const { member, since, state } = share.member;
  const end = { member, objects: count, totals };
  if (share.isWithdrawn) return { ...end, outcome: 'off' };
  try {
    if (refusal === undefined) {
      if (state === 'degraded') await actOn(ports, member, { what: 'recover', since });
      return { ...end, outcome: (await isWhole(ports, share)) ? 'whole' : 'more' };
    }
    const fault = faultOf(refusal);
    const suspends = refusal.kind === 'refused';
    const now = await actOn(ports, member, { what: suspends ? 'suspend' : 'degrade', since, fault });
    return { ...end, outcome: now.value.state === 'suspended' ? 'suspended' : 'failed', fault };
  } catch (error) {
    // The member left, was switched off or registered again meanwhile, so this result no longer matters.
    if (error instanceof MemberActRefused) return { ...end, outcome: 'off' };
    throw error;
  }
}

/** The member's newest version, if it is of the same registration. */
async function asItIsNow({ vault }: DeliverPorts, member: Member): Promise<Member> {
  const now = (await readMember(vault, member.member))?.value;
  return now?.since === member.since ? now : member;
}

/** Whether the member has everything that it takes now. */
async function isWhole(ports: DeliverPorts, share: MemberShare): Promise<boolean> {
  const { vault } = ports;
  const member = await asItIsNow(ports, share.member);
  for (const node of await nodesIn(vault, 'chain')) {
    const next = chainManifestKey(node, (share.reach(node)?.seq ?? 0) + 1);
    if (takesChain(member, node) && (await vault.stat(next)) !== undefined) return false;
  }
  return true;
}
