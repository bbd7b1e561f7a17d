import { MANUAL_SUSPENSION_FAULT } from '#core/members/members.ts';
import type { Standing } from '#core/members/standing.ts';
import type { OutcomeJson, ProblemJson } from './contract.ts';

export const succeed = (message: string): OutcomeJson => ({ severity: 'ok', message, details: [] });

export const formatFault = ({ message, remedy }: ProblemJson): string => `${message}. ${remedy}`;

/** The result of an action on a member is the state that it has left, whichever action that was. */
export function describeStanding(member: string, standing: Standing, events: readonly string[] = []): OutcomeJson {
  const { phase, summary, needsAttention, next } = standing;
  const faults = standing.faults.filter(({ name }) => name !== MANUAL_SUSPENSION_FAULT);
  const message = `${member} ${summary}`;
  const details = [...events, ...faults.map(formatFault), ...(next === null ? [] : [next.text])];

  if (faults.length > 0) return { severity: 'fail', message, details };
  const isWaiting = phase === 'checking' || phase === 'invited' || phase === 'unregistered';
  return { severity: needsAttention || isWaiting ? 'warn' : 'ok', message, details };
}
