import type { Assessment, HealthFinding } from '../../../src/core/findings.ts';

export function toTestAssessment(
  problems: readonly Pick<HealthFinding, 'id' | 'subject' | 'alarm'>[] = [],
): Assessment {
  const checkedAt = new Date(0).toISOString();
  const findings = problems.map((each) => ({ ...each, severity: 'fail' as const, message: 'wrong', checkedAt }));
  return { checkedAt, needsAttention: findings.length > 0, recovery: [], findings, notChecked: [] };
}
