import { describe, expect, test } from '@jest/globals';
import { toAssessment } from '#core/checks/assessment.ts';
import { listProblems, listProblemsOf } from '#core/checks/problems.ts';
import { type ProblemFinding, toFailFinding, toWarnFinding } from '#core/checks/results.ts';
import { abbreviate } from '#web/page/format.ts';
import { describeMissingScheduler, explainNodeState } from '#web/page/verdict.ts';

const now = new Date('2026-11-03T00:00:00Z');

function assess(...findings: ProblemFinding[]) {
  const check = { id: 'some', title: 'some', needs: 'vault' } as const;
  const recovery = ['a', 'b'].map((node) => ({ node, restorable: 'yes' as const, maxLossSeconds: 60 }));
  return toAssessment({ now, recovery, skipped: [], results: [{ check, subject: 'a', checkedAt: now, findings }] });
}

function explainRow(node: string, ...findings: ProblemFinding[]): string | undefined {
  const assessment = assess(...findings);
  const verdict = assessment.nodes.find((each) => each.node === node);
  return verdict && explainNodeState(assessment, verdict);
}

describe('a node’s row', () => {
  const failure = toFailFinding('FLAW', 'a: the disk is full', '');
  const warning = toWarnFinding('DOUBT', 'a: the clock is slow', '');

  test('names its worst problem, and counts those that are as bad', () => {
    expect(explainRow('a', warning)).toBe('the clock is slow');
    expect(explainRow('a', warning, failure)).toBe('the disk is full');
    expect(explainRow('a', failure, toFailFinding('OTHER', 'a: the key is gone', ''))).toBe(
      '2 problems, the first: the disk is full',
    );
  });

  test('names neither another node’s problem nor one that its other columns show', () => {
    expect(explainRow('b', failure)).toBeUndefined();
    expect(explainRow('a', toWarnFinding('UNCONFIRMED', 'a: restore never tested', ''))).toBeUndefined();
  });

  test('abbreviates a long message between words', () => {
    expect(abbreviate('word '.repeat(100))).toMatch(/^(word ){20,24}…$/);
  });

  test('says that no scheduler was seen only if none was', () => {
    expect(describeMissingScheduler(undefined)).toBe('No scheduler seen');
    expect(describeMissingScheduler(now.toISOString())).toBe('Scheduler seems stopped');
  });
});

test('a node’s view shows a shared cause under that node’s name', () => {
  const cause = { error: 'DatabaseUnavailable', source: 'db' };
  const assessment = assess(
    ...['a', 'b'].map((subject) => ({ ...toFailFinding('FLAW', `${subject}: no answer`, ''), subject, cause })),
  );

  expect(listProblems(assessment)[0]?.names).toEqual(['a', 'b']);
  expect(listProblemsOf(assessment, ['b'])).toMatchObject([
    { main: { subject: 'b', problem: 'FLAW' }, others: [] },
    { main: { subject: 'b', problem: 'NO_SCHEDULER' }, others: [] },
  ]);
});
