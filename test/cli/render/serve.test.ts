import { expect, test } from '@jest/globals';
import { createAdviceRenderer } from '#cli/render/advice.ts';
import { formatServeResult } from '#cli/render/serve.ts';
import { toServeJson } from '#features/serve/json.ts';
import { type ServedSlot } from '#features/serve/slots/slot-work.ts';
import { toTestAssessment } from '../../support/alarms/assessment.ts';

const formatServedSlots = (slots: ServedSlot[], assessment = toTestAssessment()) =>
  formatServeResult({ slots, failures: [], assessment }, createAdviceRenderer());

test('`serve` logs a backup as successful even if deleting old backups fails afterwards', () => {
  const run = { outcome: 'sealed', set: 'bank/3', verdict: 'proven' } as const;
  const served = {
    node: 'bank',
    slot: '2026-12-01T08:00:00Z',
    end: { state: 'failed', errors: [new Error('no right')], run },
  } as const;
  const [text] = formatServedSlots([served]);
  expect(text).toMatch(/^bank: the backup for \S+ finished as bank\/3, .* failed: .*no right/);
  expect(toServeJson({ slots: [served], failures: [] })).toMatchObject({
    nodes: [{ state: 'failed', set: 'bank/3', errors: [{}] }],
  });
  const failed = { ...served, end: { state: 'failed', errors: [new Error('no room')] } } as const;
  expect(formatServedSlots([failed])[0]).toMatch(/backup for \S+ failed: .*no room/);
});

test('an error that several runs and checks have met is printed once, and other findings stay', () => {
  const end = { state: 'failed', errors: [Object.assign(new Error('7 s ahead'), { name: 'OrderViolated' })] } as const;
  const found = [
    { id: 'positions', subject: 'a', alarm: 'ORDER_VIOLATED', message: 'a: 8 s ahead', remedy: 'Restore it.' },
    { id: 'last-run', subject: 'a', alarm: 'ORDER_VIOLATED', message: 'a failed: 7 s ahead' },
    { id: 'clock', subject: 'a', alarm: 'CLOCK_WRONG', message: 'in the future' },
  ] as const;
  const findings = found.map((each) => ({
    ...each,
    problem: each.id,
    code: each.id,
    nodes: ['a'],
    runbook: 'r.md',
    severity: 'fail' as const,
    level: 'page' as const,
    checkedAt: '',
  }));
  const slots = ['a', 'b'].map((node) => ({ node, slot: 'noon', end }));
  expect(formatServedSlots(slots, { ...toTestAssessment(), findings })).toEqual([
    'a: the backup for noon failed: 7 s ahead',
    'b: the backup for noon failed: the same error as above',
    'fail     a: see the error above [page]',
    '         → Restore it.',
    '         → Runbook: `ledgerhold status --runbook ORDER_VIOLATED` (r.md)',
    'fail     a: in the future [page]',
    '         → Runbook: `ledgerhold status --runbook CLOCK_WRONG` (r.md)',
  ]);
});
