import * as z from 'zod';
import { defineError } from '../errors.ts';
import { Instant, NetworkName, Sha256, toInstant } from '../names.ts';
import { isInFuture } from '../time/future.ts';
import { addFaults, isFileFault, keepOpenFaults } from './check-reports.ts';
import { MemberDestination } from './destination.ts';

/** The id of a consortium member. Lower-case letters, digits and hyphens, at most 40. */
export const MemberId = z
  .string()
  .max(40)
  .regex(/^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/, 'use lower-case letters, digits and inner hyphens')
  .brand('MemberId');
export type MemberId = z.infer<typeof MemberId>;

/** A problem with a member's destination, and the remedy for that member's administrator. */
export const MemberFault = z.strictObject({ name: z.string(), message: z.string(), remedy: z.string() });
export type MemberFault = z.infer<typeof MemberFault>;

/** The result of checking a destination before anything is delivered. */
export const CheckReport = z.strictObject({
  at: Instant,
  /** Empty if the destination is fine. */
  faults: z.array(MemberFault),
  /** Whether the member allows reading, so that the check has looked for every file. Absent if this was not tested. */
  reads: z.boolean().optional(),
});
export type CheckReport = z.infer<typeof CheckReport>;

/** The fault's name if an operator has suspended the member. */
export const MANUAL_SUSPENSION_FAULT = 'SUSPENDED';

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
  /** The action that created this version. */
  what: z.enum(['invite', 'register', 'ask', 'check', 'set', 'degrade', 'recover', 'suspend', 'resume', 'leave']),
  state: MemberState,
  destination: MemberDestination.nullable(),
  /** The number of the member version that registered the current destination, or 0. Earlier deliveries are ignored. */
  since: z.int().min(0),
  /** Whether chain backups are delivered to the member. After a pause, it also gets what it missed. */
  environmentBackupTarget: z.boolean(),
  /** When the member became a backup target; null if it is not one, or if it `isAwaited`. */
  targetSince: Instant.nullable(),
  /** The chains that the member subscribes to; null for all. */
  chains: z.array(z.string()).nullable(),
  /** False if the member wants only records, agreements and manifests, and no chain files. */
  chainFiles: z.literal(false).optional(),
  /** Last check of this destination; null before the first. */
  check: CheckReport.nullable(),
  /** When a check was requested. The next delivery runs it. A new destination is always checked. */
  checkAsked: Instant.optional(),
  /** Present once a check of this destination found no fault. From then on, the check's test file must stay there. */
  wasSound: z.literal(true).optional(),
  /** Present if the member left by itself: it may register again. If an operator removed it, only an operator can. */
  mayReturn: z.literal(true).optional(),
  /** Why the member is degraded or suspended. In other states: why a check that is still due has not passed. */
  fault: MemberFault.nullable(),
  /** While degraded: the number of failures in a row, and the time of the next try. */
  retry: z.strictObject({ failures: z.int().min(1), at: Instant }).nullable(),
  /** SHA-256 of this document without this field. Versions are not signed, so this shows edits. */
  self: Sha256,
});
export type Member = z.infer<typeof Member>;

/** Ties an action to one registration: the action is refused if another destination was registered meanwhile. */
interface RegistrationRef {
  /** The member version that registered the destination that this action is for. Absent: the current destination. */
  readonly since?: number;
}

/** Settings that a member may change. */
type MemberOptions = Pick<Member, 'environmentBackupTarget' | 'chains'> & { readonly chainFiles: boolean };

interface Registration {
  readonly what: 'register';
  readonly destination: MemberDestination;
  readonly isInvitation?: boolean;
  /** An operator's suspension continues with the new destination. */
  readonly keepsSuspension?: boolean;
}

interface CheckAction extends RegistrationRef {
  readonly what: 'check';
  readonly report: CheckReport;
  /** The files whose bytes the check has compared, or that it has found removed. */
  readonly comparedKeys?: readonly string[];
}

/** What can be done to a member. */
export type MemberAction =
  | { readonly what: 'invite' }
  | Registration
  | { readonly what: 'ask' }
  | CheckAction
  | ({ readonly what: 'set' } & Partial<MemberOptions>)
  | ({ readonly what: 'degrade'; readonly fault: MemberFault } & RegistrationRef)
  | ({ readonly what: 'recover' } & RegistrationRef)
  | ({ readonly what: 'suspend'; readonly fault: MemberFault } & RegistrationRef)
  | { readonly what: 'resume' }
  | { readonly what: 'leave'; readonly byItself?: boolean };

/** The member's state does not allow this action. */
export const MemberActRefused = defineError('MemberActRefused', 'refused');
export type MemberActRefused = InstanceType<typeof MemberActRefused>;

/**
 * Too many changes within a day. Versions are kept forever, and each registration costs a check and a full delivery.
 */
export const TooManyActs = defineError('TooManyActs', 'refused');
export type TooManyActs = InstanceType<typeof TooManyActs>;

/** The fields of a member that actions change. The registry adds the rest. */
export type MemberFields = Pick<
  Member,
  'state' | 'destination' | 'since' | 'environmentBackupTarget' | 'targetSince' | 'chains' | 'check' | 'fault' | 'retry'
> &
  Partial<Pick<Member, 'chainFiles' | 'checkAsked' | 'wasSound' | 'mayReturn'>>;

const INITIAL_FIELDS: MemberFields = {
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
const deriveHealthyState = ({ destination, check, environmentBackupTarget }: MemberFields): MemberState => {
  if (destination === null || check === null || check.faults.length > 0) return 'invited';
  return environmentBackupTarget ? 'active' : 'checked';
};

/**
 * Computes a member's next version from an action. Throws `MemberActRefused`. Ending a suspension takes a manual
 * `resume` after a passed check, or a new registration, which discards earlier deliveries. The exception is a missing
 * disk: a passed check ends that suspension, because the test file shows that it is the same disk.
 */
export function applyMemberAction(
  previousVersion: Member | undefined,
  action: MemberAction,
  newVersionNumber: number,
  now: Date,
): MemberFields {
  const current: MemberFields =
    previousVersion === undefined ? INITIAL_FIELDS : { ...INITIAL_FIELDS, ...pickMemberFields(previousVersion) };
  if (current.state === 'left' && !['invite', 'register', 'leave'].includes(action.what))
    throw createActionRefusedError(previousVersion, action);
  if ('since' in action && action.since !== undefined && action.since !== current.since) {
    throw createActionRefusedError(previousVersion, action, 'another destination was registered meanwhile');
  }
  if ((action.what === 'ask' || action.what === 'check') && current.destination === null)
    throw createActionRefusedError(previousVersion, action);
  const at = toInstant(now);
  switch (action.what) {
    case 'invite':
      return current.state === 'left' ? INITIAL_FIELDS : current;
    case 'register':
      return {
        ...INITIAL_FIELDS,
        // Otherwise mending or moving a bucket would end the deliveries, and their alarms with them.
        environmentBackupTarget: current.environmentBackupTarget,
        targetSince: current.targetSince === null ? null : at,
        ...(action.isInvitation === true && { environmentBackupTarget: true, targetSince: null }),
        ...(action.keepsSuspension === true && pickManualSuspension(current)),
        chains: current.chains,
        chainFiles: current.chainFiles,
        destination: action.destination,
        since: newVersionNumber,
      };
    case 'ask':
      return {
        ...current,
        retry: scheduleImmediateRetry(current.retry, now),
        ...(!isCheckPending(current) && { checkAsked: at }),
      };
    case 'check':
      return (isAwaited(current) ? applyCheckWhileAwaited : applyCheckReport)(current, action);
    case 'set':
      return applyMemberOptions(current, action, at);
    case 'degrade':
      // Nothing is delivered to an invited or checked member yet, so only record why its check could not run.
      if ((current.state === 'invited' || current.state === 'checked') && needsDestinationCheck(current))
        return { ...current, fault: action.fault };
      if (current.state !== 'active' && current.state !== 'degraded')
        throw createActionRefusedError(previousVersion, action);
      return { ...current, state: 'degraded', fault: action.fault, retry: scheduleNextRetry(current.retry, now) };
    case 'recover':
      return current.state === 'degraded' ? withoutFault(current) : current;
    case 'suspend':
      return applySuspension(current, action.fault, at);
    case 'resume':
      if (current.state !== 'suspended' && current.state !== 'degraded') return current;
      if (current.destination !== null && (current.check?.faults.length !== 0 || current.checkAsked !== undefined)) {
        throw createActionRefusedError(previousVersion, action, 'its destination must first pass a check');
      }
      return withoutFault(current);
    case 'leave':
      return applyDeparture(current, action.byItself === true);
  }
}

const withDerivedState = (fields: MemberFields): MemberFields => ({ ...fields, state: deriveHealthyState(fields) });

const withoutFault = (current: MemberFields): MemberFields =>
  withDerivedState({ ...current, fault: null, retry: null });

/**
 * Whether the member was invited, and its bucket has not passed a check yet. It becomes a backup target when it does.
 * Until then nothing is due to it.
 */
export const isAwaited = (member: Pick<MemberFields, 'environmentBackupTarget' | 'targetSince'>): boolean =>
  member.environmentBackupTarget && member.targetSince === null;

const INVITATION_MS = 7 * 86_400_000;

/** Whether an invitation has been open without any change for a week. It then raises BACKFILL_STALLED. */
export const isInvitationOverdue = (member: Member, now: Date): boolean =>
  member.state === 'invited' && isAwaited(member) && now.getTime() - Date.parse(member.at) > INVITATION_MS;

/** A check that fails as the last one did changes nothing, because an invitation may stay open for years. */
function applyCheckWhileAwaited(current: MemberFields, action: CheckAction): MemberFields {
  const [fault] = action.report.faults;
  if (fault === undefined) return applyCheckReport({ ...current, targetSince: action.report.at }, action);
  const { checkAsked: _, ...rest } = current;
  return current.state === 'suspended' || current.fault?.name === fault.name ? rest : { ...rest, fault };
}

function applyCheckReport(current: MemberFields, action: CheckAction): MemberFields {
  const { checkAsked: _, ...rest } = current;
  const report = keepOpenFaults(current.check?.faults ?? [], action.report, action.comparedKeys);
  const wasSound = current.wasSound === true || report.faults.length === 0;
  const checked = { ...rest, check: report, ...(wasSound && { wasSound }) };
  const [fault] = report.faults;
  if (current.state === 'suspended' && !isSuspendedForMissingDisk(current)) return checked;
  if (fault === undefined) return withoutFault(checked);
  if (current.state === 'invited') return { ...checked, fault: null };
  return { ...checked, state: 'suspended', fault, retry: null };
}

function applyMemberOptions(current: MemberFields, options: Partial<MemberOptions>, changedAt: Instant): MemberFields {
  const { environmentBackupTarget = current.environmentBackupTarget, chains = current.chains } = options;
  const chainFiles: false | undefined = (options.chainFiles ?? current.chainFiles) === false ? false : undefined;
  const wantsMore =
    current.chains !== null && (chains === null || chains.some((each) => !current.chains?.includes(each)));
  // A member that now subscribes to more counts as a new target, because the backfill may take long.
  const keepsTargetSince =
    isAwaited(current) ||
    (current.environmentBackupTarget && !wantsMore && (current.chainFiles !== false || chainFiles === false));
  const targetSince = environmentBackupTarget ? (keepsTargetSince ? current.targetSince : changedAt) : null;
  const set = { ...current, environmentBackupTarget, targetSince, chains, chainFiles };
  return current.state === 'suspended' || current.state === 'degraded' ? set : withDerivedState(set);
}

function applySuspension(before: MemberFields, fault: MemberFault, suspendedAt: Instant): MemberFields {
  // The report keeps the fault of a file until a check has disproved it, also if the reason of the suspension changes.
  const check = before.check !== null && isFileFault(fault) ? addFaults(before.check, [fault]) : before.check;
  const current = { ...before, check };
  // A later fault does not replace a suspension by an operator.
  if (current.state === 'suspended' && isManualSuspension(current.fault) && !isManualSuspension(fault)) return current;
  const suspended: MemberFields = { ...current, state: 'suspended', fault, retry: null };
  // After the store denied access, the last check is out of date, so request a new one.
  if (isManualSuspension(fault) || current.destination === null) return suspended;
  return { ...suspended, checkAsked: current.checkAsked ?? suspendedAt };
}

function applyDeparture(current: MemberFields, isRequestedByMember: boolean): MemberFields {
  const { mayReturn: before, ...rest } = current;
  // A member cannot undo an operator's decision by leaving.
  const isRemoved = current.state === 'left' ? before === undefined : isManualSuspension(current.fault);
  const left = { ...rest, state: 'left', environmentBackupTarget: false, targetSince: null } as const;
  return { ...left, fault: null, retry: null, ...(isRequestedByMember && !isRemoved && { mayReturn: true }) };
}

/** Faults of a folder whose disk is not mounted or not writable. */
const DISK_FAULTS = ['NO_SUCH_FOLDER', 'ANOTHER_FOLDER', 'NOT_WRITABLE'];

/** Whether a member is suspended because its disk is missing. The disk may come back. */
export const isSuspendedForMissingDisk = ({
  state,
  destination,
  fault,
}: Pick<MemberFields, 'state' | 'destination' | 'fault'>): boolean =>
  state === 'suspended' && destination?.kind === 'folder' && DISK_FAULTS.includes(fault?.name ?? '');

const isManualSuspension = (fault: MemberFault | null): boolean => fault?.name === MANUAL_SUSPENSION_FAULT;

const pickManualSuspension = ({ state, fault }: MemberFields) => (isManualSuspension(fault) ? { state, fault } : {});

function pickMemberFields(member: Member): MemberFields {
  const { state, destination, since, environmentBackupTarget, targetSince, chains, check, fault, retry } = member;
  const fields = { state, destination, since, environmentBackupTarget, targetSince, chains, check, fault, retry };
  const { chainFiles, checkAsked, wasSound, mayReturn } = member;
  return { ...fields, chainFiles, checkAsked, wasSound, mayReturn };
}

/** Whether the next delivery must check the destination: it is new, or somebody asked for a check. */
export const needsDestinationCheck = (
  member: Pick<MemberFields, 'state' | 'destination' | 'check' | 'checkAsked'>,
): boolean =>
  member.destination !== null && member.state !== 'left' && (member.check === null || member.checkAsked !== undefined);

/** Whether a check has yet to be answered. The further checks of an awaited member are not recorded, so none is. */
const isCheckPending = (member: MemberFields): boolean =>
  needsDestinationCheck(member) && !(isAwaited(member) && member.fault !== null && member.checkAsked === undefined);

function createActionRefusedError(member: Member | undefined, { what }: MemberAction, why?: string): MemberActRefused {
  const id = member?.member ?? 'the member';
  if (member?.state === 'left')
    return new MemberActRefused(
      `${id} has left the network`,
      `To undo that: \`ledgerhold members add ${id} --again\`.`,
    );
  const reason = why ?? (member?.destination ? `it is ${member.state}` : 'it has no destination');
  const remedy = 'See `ledgerhold members list`. Fix the fault and run `ledgerhold members check`, or register again.';
  return new MemberActRefused(`the action \`${what}\` is not possible for ${id}: ${reason}`, remedy);
}

/** Whether deliveries to a member are enabled, even if they are waiting for a retry. */
export const isDeliveryEnabled = ({ environmentBackupTarget, destination, state }: Member): boolean =>
  environmentBackupTarget && destination !== null && (state === 'active' || state === 'degraded');

/** Whether a member gets files now. A degraded one waits for its next try. */
export const isDeliveryDue = (member: Member, now: Date): boolean =>
  isDeliveryEnabled(member) && (member.state === 'active' || (member.retry !== null && isRetryDue(member.retry, now)));

const WEEK_MS = 7 * 86_400_000;

/** Whether to check now: the destination is new, a check was requested, or the last one is a week old. */
export const isDestinationCheckDue = (member: Member, now: Date): boolean =>
  isCheckPending(member) ||
  (isDeliveryDue(member, now) && member.check !== null && isStaleDate(new Date(member.check.at), now));

const isStaleDate = (date: Date, now: Date): boolean =>
  now.getTime() - date.getTime() >= WEEK_MS || isInFuture(date, now);

/** Failures in a row at a member, and the time of the next try. */
type Retry = NonNullable<Member['retry']>;

/**
 * One minute after the first failure, doubled each time. The maximum is a little less than an hour, because deliveries
 * run every hour and would otherwise skip every second one.
 */
const computeBackoffSeconds = (failures: number): number => Math.min(60 * 2 ** (failures - 1), 50 * 60);

/** A retry that is further away than its backoff was scheduled under a wrong clock, and is due now. */
export const isRetryDue = ({ at, failures }: Retry, now: Date): boolean =>
  Date.parse(at) <= now.getTime() || isInFuture(new Date(Date.parse(at) - computeBackoffSeconds(failures) * 1000), now);

export function scheduleNextRetry(previousRetry: Retry | null, now: Date): Retry {
  const failures = (previousRetry?.failures ?? 0) + 1;
  return {
    failures,
    at: toInstant(new Date(now.getTime() + computeBackoffSeconds(failures) * 1000)),
  };
}

/** Cancels the backoff so that the next delivery retries. Used when a user requests a check. */
const scheduleImmediateRetry = (retry: Retry | null, now: Date): Retry | null =>
  retry === null || Date.parse(retry.at) <= now.getTime() ? retry : { ...retry, at: toInstant(now) };
