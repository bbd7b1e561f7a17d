import * as z from 'zod';
import { evaluateMemberAlarms } from './alarms.ts';
import { EMPTIED, isFileFault } from './check-reports.ts';
import { isAwsBucketDestination } from './destination.ts';
import { MANUAL_SUSPENSION_FAULT } from './members.ts';
import { findPhase, hasReadBackFault, listOpenFaults, type MemberFacts } from './phase.ts';

/** `argv`: the command for it, without the options that name a config or the API. Null if there is none. */
export const NextStep = z.object({ text: z.string(), argv: z.array(z.string()).nullable() });
export type NextStep = z.infer<typeof NextStep>;

export interface Advice {
  readonly needsAttention: boolean;
  readonly next: NextStep | null;
}

const NO_ADVICE: Advice = { needsAttention: false, next: null };

const suggest = (text: string, argv: string[] | null = null): Advice => ({
  needsAttention: false,
  next: { text, argv },
});

const demand = (text: string, argv: string[] | null = null): Advice => ({ needsAttention: true, next: { text, argv } });

export const ADVICE_BEFORE_REGISTRATION: Advice = suggest('Create your bucket from the template, then register it.', [
  'member',
  'template',
  '--for',
  'cloudformation',
]);

/** No check brings back lost files. Only a new registration does. */
const isEmptied = (facts: MemberFacts): boolean => listOpenFaults(facts).some(({ name }) => name === EMPTIED);

/** Either its disk is not mounted, or its files are gone. */
const isTestFileGone = (facts: MemberFacts): boolean =>
  listOpenFaults(facts).some(({ name }) => name === 'ANOTHER_FOLDER');

/** What has happened to delivered files. Undefined while another fault would stop their delivery. */
function findFileLoss(facts: MemberFacts): 'missing' | 'changed' | undefined {
  const faults = listOpenFaults(facts).filter(({ name }) => name !== MANUAL_SUSPENSION_FAULT);
  if (faults.length === 0 || !faults.every(isFileFault)) return undefined;
  return faults.every(({ name }) => name === 'MISSING_AT_MEMBER') ? 'missing' : 'changed';
}

/** What the operator does before it delivers all files again. Undefined if none is known to be lost. */
function describeFileRecovery(facts: MemberFacts): string | undefined {
  if (isEmptied(facts)) return 'Find out who emptied it, then deliver all files again.';
  if (isTestFileGone(facts))
    return 'If its disk was missing, check it again. If its files are lost, deliver them all again.';

  const loss = findFileLoss(facts);
  if (loss === 'missing') return 'If the files are back, check it again. If not, deliver all files again.';
  if (loss === 'changed') return 'Have the changed files moved away, then deliver all files again.';
  return undefined;
}

function findAlarm(facts: MemberFacts, now: Date): string | undefined {
  const behindSince = (facts.behind ?? []).map((chain) => chain.behindSince);
  return Object.values(evaluateMemberAlarms({ ...facts, behindSince }, now)).find((each) => each !== undefined);
}

/** Null for a destination that only the operator can register. */
function listRegisterArgs({ destination }: MemberFacts, ...options: string[]): string[] | null {
  if (!isAwsBucketDestination(destination)) return null;
  const key = destination.kmsKey === undefined ? [] : ['--kms-key', destination.kmsKey];
  return ['member', 'register', '--bucket', destination.bucket, '--region', destination.region, ...key, ...options];
}

function adviseAfterLeaving(facts: MemberFacts, canRegister: boolean): Advice {
  if (facts.mayReturn === false || !canRegister)
    return suggest('You keep your files. Only the operator can let you return.');
  return suggest('You have left, and keep your files. To return, register again.', listRegisterArgs(facts));
}

/** What the member itself should do now. */
export function adviseMember(facts: MemberFacts, now: Date): Advice {
  const phase = findPhase(facts);
  const loss = findFileLoss(facts);
  const check = ['member', 'check'];
  const again = listRegisterArgs(facts, '--again');
  const registerAgain = again === null ? 'ask the operator to deliver all files again' : 'register again';

  if (phase === 'left') return adviseAfterLeaving(facts, again !== null);
  if (phase === 'suspended') return demand('Ask the operator: only they can end this suspension.');
  if (phase === 'unregistered') return ADVICE_BEFORE_REGISTRATION;
  if (isEmptied(facts)) return demand(`Find out who emptied the bucket, then ${registerAgain}.`, again);
  if (loss === 'missing') return demand(`Put the files back and check again, or ${registerAgain}.`, again);
  if (loss === 'changed') return demand(`Move the changed files away, then ${registerAgain}.`, again);
  if (phase === 'invited') return suggest('Deploy your invitation. Deliveries begin when its bucket exists.');
  if (facts.checkWanted && facts.fault === null)
    return suggest('Your storage is being checked. See the status in a minute.');
  if (phase === 'check-failed' || phase === 'stopped') return demand('Fix the problem, then check again.', check);
  if (phase === 'repaired') {
    const alternative = again === null ? '' : ', or register again';
    return demand(`The check has passed. Ask the operator to resume deliveries${alternative}.`, again);
  }
  if (phase === 'failing') return demand('Fix the problem, then check again to continue at once.', check);
  if (hasReadBackFault(facts))
    return demand(`A delivered file is missing or has changed. Move it away, then ${registerAgain}.`, again);
  if (phase === 'paused') return suggest('Start deliveries. You also get all missed files.', ['member', 'resume']);

  const alarm = findAlarm(facts, now);
  return alarm === undefined ? NO_ADVICE : demand(`Tell the operator: ${alarm}.`);
}

/** What the operator should do now. `isStranded`: a delivery is due, and no scheduler is seen that would make it. */
export function adviseOperator(facts: MemberFacts, now: Date, isStranded: boolean): Advice {
  const { member: id } = facts;
  const phase = findPhase(facts);
  const resume = ['members', 'resume', id];
  const again = ['members', 'add', id, '--again'];
  const deliver = ['deliver', '--member', id];

  if (phase === 'left' || phase === 'disabled' || phase === 'invited' || phase === 'checking') return NO_ADVICE;

  const recovery = describeFileRecovery(facts);
  if (recovery !== undefined && phase === 'suspended')
    return demand(`${recovery} It receives them when you end its suspension.`, again);
  if (recovery !== undefined) return demand(recovery, again);

  if (phase === 'suspended') return suggest('To end the suspension, resume deliveries.', resume);
  if (phase === 'unregistered') return suggest('Register its destination.', ['members', 'add', id]);
  if (phase === 'check-failed') return demand('When that is fixed, check it again.', ['members', 'check', id]);
  if (phase === 'stopped') return demand('When that is fixed, resume deliveries.', resume);
  if (phase === 'repaired') return demand('The check has passed. Resume deliveries.', resume);
  if (hasReadBackFault(facts))
    return demand(
      'A delivered file is missing or has changed. Have it moved away, then deliver all files again.',
      again,
    );
  if (!facts.environmentBackupTarget) return suggest('To deliver all missed and new files, resume deliveries.', resume);
  if (phase === 'failing') {
    const text = isStranded
      ? 'No scheduler is seen that would retry. When that is fixed, deliver.'
      : 'When that is fixed, deliver.';
    return demand(text, deliver);
  }

  const alarm = findAlarm(facts, now);
  if (alarm !== undefined) return demand(`Deliver now: ${alarm}.`, deliver);
  return isStranded
    ? suggest('No scheduler is seen that would deliver the missing files. Deliver now.', deliver)
    : NO_ADVICE;
}
