import * as z from 'zod';
import { defineError } from '../errors.ts';
import { Instant, NetworkName, Sha256 } from '../names.ts';
import { stillEmptied } from './check-reports.ts';
import { MemberDestination } from './destination.ts';
import { retryAfter, retryNow } from './retry.ts';

/** An organisation with a bucket of its own. Lower-case letters, digits and hyphens, at most 40. */
export const MemberId = z
  .string()
  .max(40)
  .regex(/^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/)
  .brand('MemberId');
export type MemberId = z.infer<typeof MemberId>;

/** A problem at a member, with a remedy for a person there. */
export const MemberFault = z.strictObject({ name: z.string(), message: z.string(), remedy: z.string() });
export type MemberFault = z.infer<typeof MemberFault>;

/** The result of checking a destination before anything is delivered. */
export const CheckReport = z.strictObject({
  at: Instant,
  /** Empty if the destination is fine. */
  faults: z.array(MemberFault),
  /** Whether the member allows reading back; absent if this was not tested. */
  reads: z.boolean().optional(),
});
export type CheckReport = z.infer<typeof CheckReport>;

/** The fault's name if an operator has suspended the member. */
export const SUSPENDED_BY_HAND = 'SUSPENDED';

const MemberState = z.enum(['invited', 'checked', 'active', 'degraded', 'suspended', 'left']);
type MemberState = z.infer<typeof MemberState>;

/** `members/<id>/<n>.json`: one version of a member, written once. The newest one applies. */
export const Member = z.strictObject({
  format: z.literal('ledgerhold/member/1'),
  network: NetworkName,
  member: MemberId,
  n: z.int().min(1),
  /** SHA-256 of the bytes of version `n - 1`; null for the first. */
  previous: Sha256.nullable(),
  at: Instant,
  /** Who made the change: a principal on AWS, or user and host. */
  by: z.string().min(1).max(300),
  /** The act that made this version. */
  what: z.enum(['invite', 'register', 'ask', 'check', 'set', 'degrade', 'recover', 'suspend', 'resume', 'leave']),
  state: MemberState,
  destination: MemberDestination.nullable(),
  /** The version that registered the current destination; 0 if there is none. Earlier deliveries do not count. */
  since: z.int().min(0),
  /** Whether the member gets the histories. After a pause, it also gets what it missed. */
  environmentBackupTarget: z.boolean(),
  /** Since when it is a target; null if it is not. */
  targetSince: Instant.nullable(),
  /** Chains that it takes; null: all. */
  chains: z.array(z.string()).nullable(),
  /** False if it takes only records, agreements and manifests, and no chain files. */
  chainFiles: z.literal(false).optional(),
  /** Last check of this destination; null before the first. */
  check: CheckReport.nullable(),
  /** Since when a check is asked for. The next delivery makes it. A new destination is checked anyway. */
  checkAsked: Instant.optional(),
  /** Present once a check of this destination found no fault. From then on, the check's test file must stay there. */
  wasSound: z.literal(true).optional(),
  /** Present if the member left by itself: it may register again. If an operator removed it, only an operator can. */
  mayReturn: z.literal(true).optional(),
  /** Why it is degraded or suspended. In other states, why the last check could not be made. */
  fault: MemberFault.nullable(),
  /** While degraded: the number of failures in a row, and the time of the next try. */
  retry: z.strictObject({ failures: z.int().min(1), at: Instant }).nullable(),
  /** SHA-256 of this document without this field. Versions are not signed, so this shows edits. */
  self: Sha256,
});
export type Member = z.infer<typeof Member>;

/** Acts about a destination do not count if another one was registered meanwhile. */
interface OfRegistration {
  /** The member's `since` at that time; absent: the current destination. */
  readonly since?: number;
}

/** Settings that a member may change. */
type Wishes = Pick<Member, 'environmentBackupTarget' | 'chains'> & { readonly chainFiles: boolean };

/** What can be done to a member. */
export type MemberAct =
  | { readonly what: 'invite' }
  | { readonly what: 'register'; readonly destination: MemberDestination }
  | { readonly what: 'ask' }
  | ({ readonly what: 'check'; readonly report: CheckReport } & OfRegistration)
  | ({ readonly what: 'set' } & Partial<Wishes>)
  | ({ readonly what: 'degrade'; readonly fault: MemberFault } & OfRegistration)
  | ({ readonly what: 'recover' } & OfRegistration)
  | ({ readonly what: 'suspend'; readonly fault: MemberFault } & OfRegistration)
  | { readonly what: 'resume' }
  | { readonly what: 'leave'; readonly byItself?: boolean };

/** The member's state does not allow this act. */
export const MemberActRefused = defineError('MemberActRefused', 'refused');
export type MemberActRefused = InstanceType<typeof MemberActRefused>;

/**
 * Too many changes within a day. Versions are kept forever, and each registration costs a check and a full delivery.
 */
export const TooManyActs = defineError('TooManyActs', 'refused');
export type TooManyActs = InstanceType<typeof TooManyActs>;

/** The part of a member that acts change. The registry adds the rest. */
export type Standing = Pick<
  Member,
  'state' | 'destination' | 'since' | 'environmentBackupTarget' | 'targetSince' | 'chains' | 'check' | 'fault' | 'retry'
> &
  Partial<Pick<Member, 'chainFiles' | 'checkAsked' | 'wasSound' | 'mayReturn'>>;

const NOBODY: Standing = {
  state: 'invited',
  destination: null,
  since: 0,
  environmentBackupTarget: false,
  targetSince: null,
  chains: null,
  check: null,
  fault: null,
  retry: null,
};

/** The state of a member that is neither suspended nor failing. */
const stateWithoutFault = ({ destination, check, environmentBackupTarget }: Standing): MemberState => {
  if (destination === null || check === null || check.faults.length > 0) return 'invited';
  return environmentBackupTarget ? 'active' : 'checked';
};

/**
 * The member after an act, as version `n`. Throws `MemberActRefused`. Only a person can end a suspension: with `resume`
 * after a check without faults, or with a new registration, after which earlier deliveries do not count. The exception
 * is a disk that was missing: a check ends that suspension, because the test file shows that it is the same disk.
 */
export function afterAct(before: Member | undefined, act: MemberAct, n: number, now: Date): Standing {
  const was: Standing = before === undefined ? NOBODY : { ...NOBODY, ...standingOf(before) };
  if (was.state === 'left' && !['invite', 'register', 'leave'].includes(act.what)) throw refusedActOn(before, act);
  if ('since' in act && act.since !== undefined && act.since !== was.since) {
    throw refusedActOn(before, act, 'another destination was registered meanwhile');
  }
  if ((act.what === 'ask' || act.what === 'check') && was.destination === null) throw refusedActOn(before, act);
  const at = Instant.parse(now.toISOString());
  switch (act.what) {
    case 'invite':
      return was.state === 'left' ? NOBODY : was;
    case 'register':
      return { ...NOBODY, chains: was.chains, chainFiles: was.chainFiles, destination: act.destination, since: n };
    case 'ask':
      return { ...was, retry: retryNow(was.retry, now), ...(!isCheckWanted(was) && { checkAsked: at }) };
    case 'check':
      return afterCheck(was, act.report);
    case 'set':
      return afterSet(was, act, at);
    case 'degrade':
      // An invited or checked member gets only checks: the fault says why the last one could not be made.
      if ((was.state === 'invited' || was.state === 'checked') && isCheckWanted(was))
        return { ...was, fault: act.fault };
      if (was.state !== 'active' && was.state !== 'degraded') throw refusedActOn(before, act);
      return { ...was, state: 'degraded', fault: act.fault, retry: retryAfter(was.retry, now) };
    case 'recover':
      return was.state === 'degraded' ? withoutFault(was) : was;
    case 'suspend':
      return afterSuspend(was, act.fault, at);
    case 'resume':
      if (was.state !== 'suspended' && was.state !== 'degraded') return was;
      if (was.destination !== null && (was.check?.faults.length !== 0 || was.checkAsked !== undefined)) {
        throw refusedActOn(before, act, 'no check has found its destination without faults since then');
      }
      return withoutFault(was);
    case 'leave':
      return afterLeave(was, act.byItself === true);
  }
}

const settled = (standing: Standing): Standing => ({ ...standing, state: stateWithoutFault(standing) });

const withoutFault = (was: Standing): Standing => settled({ ...was, fault: null, retry: null });

function afterCheck(was: Standing, found: CheckReport): Standing {
  const { checkAsked: _, ...rest } = was;
  const report = stillEmptied(was.check, found);
  const wasSound = was.wasSound === true || report.faults.length === 0;
  const checked = { ...rest, check: report, ...(wasSound && { wasSound }) };
  const [fault] = report.faults;
  if (was.state === 'suspended' && (fault !== undefined || !isAway(was))) return checked;
  if (fault === undefined) return was.state === 'degraded' ? checked : settled({ ...checked, fault: null });
  if (was.state === 'invited') return { ...checked, fault: null };
  return { ...checked, state: 'suspended', fault, retry: null };
}

function afterSet(was: Standing, wishes: Partial<Wishes>, at: Instant): Standing {
  const { environmentBackupTarget = was.environmentBackupTarget, chains = was.chains } = wishes;
  const chainFiles: false | undefined = (wishes.chainFiles ?? was.chainFiles) === false ? false : undefined;
  const wantsMore = was.chains !== null && (chains === null || chains.some((each) => !was.chains?.includes(each)));
  // A member that now takes more counts as a new target: the older files may take long to deliver.
  const goesOn = was.environmentBackupTarget && !wantsMore && (was.chainFiles !== false || chainFiles === false);
  const targetSince = environmentBackupTarget ? (goesOn ? was.targetSince : at) : null;
  const set = { ...was, environmentBackupTarget, targetSince, chains, chainFiles };
  return was.state === 'suspended' || was.state === 'degraded' ? set : settled(set);
}

function afterSuspend(was: Standing, fault: MemberFault, at: Instant): Standing {
  // A later fault does not replace a suspension by an operator.
  if (was.state === 'suspended' && byHand(was.fault) && !byHand(fault)) return was;
  const suspended: Standing = { ...was, state: 'suspended', fault, retry: null };
  // After a refusal the last check is out of date, so ask for a new one.
  if (byHand(fault) || was.destination === null) return suspended;
  return { ...suspended, checkAsked: was.checkAsked ?? at };
}

function afterLeave(was: Standing, byItself: boolean): Standing {
  const { mayReturn: before, ...rest } = was;
  // A member cannot undo an operator's decision by leaving.
  const isRemoved = was.state === 'left' ? before === undefined : byHand(was.fault);
  const left = { ...rest, state: 'left', environmentBackupTarget: false, targetSince: null } as const;
  return { ...left, fault: null, retry: null, ...(byItself && !isRemoved && { mayReturn: true }) };
}

/** Faults of a folder whose disk is not mounted or not writable. */
const DISK_FAULTS = ['NO_SUCH_FOLDER', 'ANOTHER_FOLDER', 'NOT_WRITABLE'];

/** Whether a member is suspended because its disk is missing. The disk may come back. */
export const isAway = ({ state, destination, fault }: Pick<Standing, 'state' | 'destination' | 'fault'>): boolean =>
  state === 'suspended' && destination?.kind === 'folder' && DISK_FAULTS.includes(fault?.name ?? '');

const byHand = (fault: MemberFault | null): boolean => fault?.name === SUSPENDED_BY_HAND;

function standingOf(member: Member): Standing {
  const { state, destination, since, environmentBackupTarget, targetSince, chains, check, fault, retry } = member;
  const standing = { state, destination, since, environmentBackupTarget, targetSince, chains, check, fault, retry };
  const { chainFiles, checkAsked, wasSound, mayReturn } = member;
  return { ...standing, chainFiles, checkAsked, wasSound, mayReturn };
}

/** Whether the next delivery must check the destination: it is new, or somebody asked for a check. */
export const isCheckWanted = (member: Pick<Standing, 'state' | 'destination' | 'check' | 'checkAsked'>): boolean =>
  member.destination !== null && member.state !== 'left' && (member.check === null || member.checkAsked !== undefined);

function refusedActOn(member: Member | undefined, { what }: MemberAct, why?: string): MemberActRefused {
  const state = member?.state ?? 'not yet invited';
  return new MemberActRefused(
    `${member?.member ?? 'the member'} is ${state}, so it cannot ${what}${why === undefined ? '' : `: ${why}`}`,
    'See `ledgerhold members list`. Run `ledgerhold members check` when the fault is corrected, or register the member again.',
  );
}

/** Whether a member gets files, now or at its next try. */
export const isServed = ({ environmentBackupTarget, destination, state }: Member): boolean =>
  environmentBackupTarget && destination !== null && (state === 'active' || state === 'degraded');

/** Whether a member gets files now. A degraded one waits for its next try. */
export const isDue = (member: Member, now: Date): boolean =>
  isServed(member) && (member.state === 'active' || Date.parse(member.retry?.at ?? '') <= now.getTime());

const WEEK_MS = 7 * 86_400_000;

/** Whether to check now: the destination is new, a check was requested, or the last one is a week old. */
export const isCheckDue = (member: Member, now: Date): boolean =>
  isCheckWanted(member) || (isDue(member, now) && now.getTime() - Date.parse(member.check?.at ?? '') >= WEEK_MS);
