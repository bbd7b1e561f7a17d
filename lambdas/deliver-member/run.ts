import { isCheckDue, isDue, type Member, MemberActRefused } from '../../src/core/members/members.ts';
import type { Journal } from '../../src/core/ports.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import { checkOrDegrade } from '../../src/vault/members/check.ts';
import { type DeliverPorts, deliverAll } from '../../src/vault/members/deliver.ts';
import { isDamage } from '../../src/vault/members/deliverables.ts';
import { isActedOn, readMember } from '../../src/vault/members/members.ts';
import { proveMember } from '../../src/vault/members/prove-member.ts';
import { chainHeads, memberStanding } from '../../src/vault/members/status.ts';
import type { deliverMember } from './contract.ts';

export interface DeliverMemberPorts extends Omit<DeliverPorts, 'signal'> {
  readonly journal: Journal;
  /** Whether this delivery serves the member. Its destination may have changed since it was listed. */
  readonly serves: (member: Member) => boolean;
  /** Milliseconds after which no new object begins. */
  readonly turn: number;
}

/** S3 makes the copies, so they cost us no time. This many stay below S3's limit for one prefix. */
const COPIES_AT_ONCE = 32;

export async function run(
  { member: id }: InputOf<typeof deliverMember>,
  ports: DeliverMemberPorts,
): Promise<OutputOf<typeof deliverMember>> {
  const found = (await readMember(ports.vault, id))?.value;
  if (found === undefined || !ports.serves(found)) return { outcome: 'off', more: false, objects: 0 };
  const member = isCheckDue(found, ports.clock.now()) ? await checked(ports, found) : found;
  if (typeof member === 'string') return { outcome: member, more: member === 'off', objects: 0 };
  const until = new Date(ports.clock.now().getTime() + ports.turn);
  const work = { ...ports, signal: AbortSignal.any([]) };
  const { outcome, objects, damages } = await delivered(work, member, until);
  // A damaged chain does not stop the others. The execution fails at its end, after all sound files were delivered and
  // read back.
  const goesOn = damages.length === 0 || (objects > 0 && ports.clock.now() >= until);
  if (outcome === 'more' && goesOn) return { outcome, more: true, objects };
  const reads = outcome === 'whole' || outcome === 'more';
  const isOld = reads
    ? await readBack(work, member, until)
    : outcome === 'off' || (await isActedOn(ports, id, found.n));
  if (damages.length > 0) throw damages[0];
  return { outcome, more: isOld && (await isWanted(ports, id)), objects };
}

/**
 * Whether the member lacks something new. While this execution runs, nobody starts another one for the member, so it
 * must look again before it ends.
 */
async function isWanted({ vault, clock }: DeliverMemberPorts, id: string): Promise<boolean> {
  const member = (await readMember(vault, id))?.value;
  if (member === undefined) return false;
  if (isCheckDue(member, clock.now())) return true;
  if (!isDue(member, clock.now())) return false;
  // This turn has already logged the damage.
  const { chains } = await memberStanding(vault, member, await chainHeads(vault, () => {}));
  return chains.some(({ manifests }) => manifests > 0);
}

/** The result of the delivery, with the damage found in the vault. Rejects with any other error of our own side. */
async function delivered(ports: DeliverPorts & DeliverMemberPorts, member: Member, until: Date) {
  const { ends, failures } = await deliverAll(ports, [member], { until, atOnce: COPIES_AT_ONCE });
  const [end] = ends;
  const ours = failures.filter((error) => end === undefined || !isDamage(error));
  if (ours.length > 0) throw ours[0];
  if (end === undefined) throw new TypeError('a delivery to one member has one end');
  const { outcome, objects, fault } = end;
  const about = { member: member.member };
  ports.journal.note('delivered', { ...about, outcome, objects, ...(fault && { fault: fault.name }) });
  for (const error of failures) ports.journal.failure('damaged', about, error);
  return { outcome, objects, damages: failures };
}

/** A Lambda reads and hashes this in about two minutes. */
const READ_IN_A_TURN = 8 * 2 ** 30;

/**
 * Reads delivered files back if the member allows it. Resolves to whether the registry or the history may have changed
 * since the delivery looked.
 */
async function readBack(ports: DeliverPorts & DeliverMemberPorts, member: Member, until: Date): Promise<boolean> {
  const now = (await readMember(ports.vault, member.member))?.value;
  if (now === undefined) return false;
  const { outcome, objects, bytes, fault } = await proveMember(ports, now, { bytes: READ_IN_A_TURN, until });
  if (outcome === 'idle') return now.n !== member.n;
  const about = { member: member.member, outcome, objects, bytes };
  ports.journal.note('read back', { ...about, ...(fault && { fault: fault.name }) });
  return true;
}

/**
 * `failed`: its store does not answer. The registry says so, and the next hour tries again. `off`: the member has left
 * or registered again, and the next turn looks at its new entry.
 */
async function checked(ports: DeliverMemberPorts, found: Member): Promise<Member | 'failed' | 'off'> {
  try {
    const { member, unanswered } = await checkOrDegrade(ports, found);
    if (unanswered === undefined) return member;
    ports.journal.failure('not checked', { member: member.member }, unanswered);
    return 'failed';
  } catch (error) {
    if (error instanceof MemberActRefused) return 'off';
    throw error;
  }
}
