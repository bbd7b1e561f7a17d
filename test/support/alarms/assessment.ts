import { ALARMS, type AlarmName } from '#core/alarms/alarms.ts';
import { type Assessment, type HealthFinding, type NotChecked } from '#core/checks/findings.ts';
import { judgeNetwork } from '#core/checks/verdict.ts';

export function toTestAssessment(
  problems: readonly Pick<HealthFinding, 'id' | 'subject' | 'alarm'>[] = [],
): Assessment {
  const checkedAt = new Date(0).toISOString();
  const findings = problems.map(
    (each): HealthFinding => ({
      ...each,
      level: each.alarm === undefined ? 'show' : ALARMS[each.alarm as AlarmName].level,
      severity: 'fail',
      message: 'wrong',
      problem: 'WRONG',
      code: 'WRONG',
      nodes: [each.subject],
      checkedAt,
    }),
  );
  const facts = { recovery: [], findings, notChecked: [] };
  return { checkedAt, ...judgeNetwork(facts), ...facts };
}

export const toTestNotChecked = (id: string, subject?: string): NotChecked => ({
  id,
  title: id,
  ...(subject !== undefined && { subject }),
  reason: 'no answer',
  problem: 'CheckTimedOut',
  nodes: subject === undefined ? [] : [subject],
});
