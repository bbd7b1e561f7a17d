import { toAssessment } from '#core/checks/assessment.ts';
import { toErrorFinding, toUnreadFinding } from '#core/checks/results.ts';
import type { LedgerholdError } from '#core/errors.ts';
import { type Expectation, markFailedReads } from '#features/checks/failed-reads.ts';

const now = new Date('2026-11-01T00:00:00Z');

/** One check throws the error, and another shows it. */
export function assessError(error: LedgerholdError, { reachable = [], isPatient = true }: Partial<Expectation> = {}) {
  const results = [toErrorFinding(error), toUnreadFinding('a fact', error)].map((finding, n) => ({
    check: { id: `check-${n}`, title: `check ${n}`, needs: 'node' as const },
    subject: 'bank',
    checkedAt: now,
    findings: [finding],
  }));
  const recovery = [{ node: 'bank', restorable: 'yes' as const }];
  return toAssessment({
    now,
    results: markFailedReads(results, { nodes: ['bank'], reachable, isPatient }),
    skipped: [],
    recovery,
  });
}
