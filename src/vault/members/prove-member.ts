import { faultOf, MemberRefused, MemberUnavailable } from '../../core/members/delivery.ts';
import { isDue, type Member, MemberActRefused, type MemberFault } from '../../core/members/members.ts';
import { grantsReads, isReadBackDue, placeAfter } from '../../core/members/read-back.ts';
import { type CheckPorts, checkMember } from './check.ts';
import type { ReceiptPorts } from './deliveries.ts';
import { actOn } from './members.ts';
import { appendReadBack, readBacksOf } from './read-backs.ts';
import { type ReadBounds, ReadsTakenBack, readDay } from './read-day.ts';

export type { ReadBounds } from './read-day.ts';

interface ProveMemberPorts extends CheckPorts, ReceiptPorts {
  readonly signal: AbortSignal;
}

/** The result of reading back one member's files. */
interface ReadBackEnd {
  /** `idle`: nothing was due, or the member does not let us read. `more`: the next turn goes on. */
  readonly outcome: 'idle' | 'whole' | 'more' | 'suspended' | 'failed';
  /** Objects that were read and match the receipts. */
  readonly objects: number;
  readonly bytes: number;
  readonly fault?: MemberFault;
}

const IDLE: ReadBackEnd = { outcome: 'idle', objects: 0, bytes: 0 };

/**
 * Reads the files that are due at a member, if the member allows it, and compares their SHA-256 with the receipts. A
 * difference suspends the member. Writes nothing at the member. Rejects with errors on our side, like `deliver`.
 */
export async function proveMember(ports: ProveMemberPorts, member: Member, bounds: ReadBounds): Promise<ReadBackEnd> {
  const destination = ports.destinationOf(member);
  if (!grantsReads(member) || !isDue(member, ports.clock.now()) || destination.read === undefined) return IDLE;
  let backs = await readBacksOf(ports.vault, member);
  if (!isReadBackDue(backs.newest, ports.clock.now())) return IDLE;
  const sum = { objects: 0, bytes: 0 };
  for (;;) {
    const place = placeAfter(backs.newest, ports.clock.now());
    if (place === undefined) return { outcome: 'whole', ...sum };
    const left = { ...bounds, bytes: bounds.bytes - sum.bytes };
    const reading = await readDay(ports, { member, destination, place, backs }, left, bounds.bytes);
    const written = reading.isWorthTelling ? await appendReadBack(ports, member, backs, reading.read) : undefined;
    sum.objects += reading.read.objects;
    sum.bytes += reading.read.bytes;
    if (reading.error !== undefined) return { ...(await settle(ports, member, reading.error)), ...sum };
    if (written === undefined || !reading.read.whole) return { outcome: 'more', ...sum };
    backs = written;
  }
}

/** Records an error in the registry. Rejects with errors that the member did not cause. */
async function settle(
  ports: ProveMemberPorts,
  member: Member,
  error: unknown,
): Promise<Pick<ReadBackEnd, 'outcome' | 'fault'>> {
  const { member: id, since } = member;
  try {
    if (error instanceof ReadsTakenBack) {
      await checkMember(ports, member);
      return { outcome: 'idle' };
    }
    if (!(error instanceof MemberRefused || error instanceof MemberUnavailable)) throw error;
    const fault = faultOf(error);
    const suspends = error instanceof MemberRefused;
    await actOn(ports, id, { what: suspends ? 'suspend' : 'degrade', since, fault });
    return { outcome: suspends ? 'suspended' : 'failed', fault };
  } catch (failure) {
    // The member left, was switched off or registered again meanwhile, so this result no longer matters.
    if (failure instanceof MemberActRefused || failure instanceof MemberUnavailable) return { outcome: 'failed' };
    throw failure;
  }
}
