import { ALARMS, type AlarmName } from '../../../src/core/alarms/alarms.ts';
import type { Assessment, HealthFinding } from '../../../src/core/checks/findings.ts';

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
      checkedAt,
    }),
  );
  return { checkedAt, needsAttention: findings.length > 0, recovery: [], findings, notChecked: [] };
}
