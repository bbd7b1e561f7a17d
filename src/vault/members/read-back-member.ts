import { MemberRefused, MemberUnavailable, toMemberFault } from '#core/members/delivery.ts';
import { isDeliveryDue, type Member, MemberActRefused, type MemberFault } from '#core/members/members.ts';
import { allowsReadBack, findNextReadBackPosition, isReadBackDue } from '#core/members/read-back.ts';
import type { SigningPorts } from '../logs/trust.ts';
import { type CheckPorts, runDestinationCheck } from './check.ts';
import { updateMember } from './members.ts';
import { appendReadBack, loadNewestReadBack } from './read-backs.ts';
import { type ReadBounds, ReadsTakenBack, readBackObjectsOfDay } from './read-day.ts';

export type { ReadBounds } from './read-day.ts';

interface ReadBackPorts extends CheckPorts, SigningPorts {
  readonly signal: AbortSignal;
}

/** The result of reading back one member's files. */
interface ReadBackSummary {
  /** `idle`: nothing was due, or the member does not let us read. `more`: the next run continues. */
  readonly outcome: 'idle' | 'whole' | 'more' | 'suspended' | 'failed';
  /** Objects that were read and match the receipts. */
  readonly objects: number;
  readonly bytes: number;
  readonly fault?: MemberFault;
}

const IDLE: ReadBackSummary = { outcome: 'idle', objects: 0, bytes: 0 };

/**
 * Reads the files that are due at a member, if the member allows it, and compares their SHA-256 with the receipts. A
 * difference suspends the member. Writes nothing at the member. Rejects with errors on our side.
 */
export async function readBackMemberFiles(
  ports: ReadBackPorts,
  member: Member,
  bounds: ReadBounds,
): Promise<ReadBackSummary> {
  const destination = ports.openDestination(member);
  if (!allowsReadBack(member) || !isDeliveryDue(member, ports.clock.now()) || destination.read === undefined)
    return IDLE;
  let backs = await loadNewestReadBack(ports.vault, member);
  if (!isReadBackDue(backs.newest, ports.clock.now())) return IDLE;
  const sum = { objects: 0, bytes: 0 };
  for (;;) {
    const position = findNextReadBackPosition(backs.newest, ports.clock.now());
    if (position === undefined) return { outcome: 'whole', ...sum };
    const remaining = { ...bounds, bytes: bounds.bytes - sum.bytes };
    const reading = await readBackObjectsOfDay(
      ports,
      { member, destination, place: position, backs },
      remaining,
      bounds.bytes,
    );
    const written = reading.shouldRecord ? await appendReadBack(ports, member, backs, reading.read) : undefined;
    sum.objects += reading.read.objects;
    sum.bytes += reading.read.bytes;
    if (reading.error !== undefined)
      return { ...(await updateMemberAfterReadBackError(ports, member, reading.error)), ...sum };
    if (written === undefined || !reading.read.whole) return { outcome: 'more', ...sum };
    backs = written;
  }
}

/** Records an error in the registry. Rejects with errors that the member did not cause. */
async function updateMemberAfterReadBackError(
  ports: ReadBackPorts,
  member: Member,
  error: unknown,
): Promise<Pick<ReadBackSummary, 'outcome' | 'fault'>> {
  const { member: id, since } = member;
  try {
    if (error instanceof ReadsTakenBack) {
      await runDestinationCheck(ports, member);
      return { outcome: 'idle' };
    }
    if (!(error instanceof MemberRefused || error instanceof MemberUnavailable)) throw error;
    const fault = toMemberFault(error);
    const suspends = error instanceof MemberRefused;
    await updateMember(ports, id, { what: suspends ? 'suspend' : 'degrade', since, fault });
    return { outcome: suspends ? 'suspended' : 'failed', fault };
  } catch (failure) {
    // The member left, was switched off or registered again meanwhile, so this result no longer matters.
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the outcome is `failed`
    if (failure instanceof MemberActRefused || failure instanceof MemberUnavailable) return { outcome: 'failed' };
    throw failure;
  }
}
