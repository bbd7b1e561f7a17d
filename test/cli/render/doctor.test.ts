import { expect, test } from '@jest/globals';
import { createAdviceRenderer } from '#cli/render/advice.ts';
import { formatDoctorReport } from '#cli/render/doctor.ts';
import type { Assessment } from '#core/checks/findings.ts';
import type { DoctorFinding } from '#features/doctor/doctor.ts';

const createFinding = (id: string, fields: Partial<DoctorFinding>): DoctorFinding => ({
  check: { id, title: id, needs: 'node' },
  subject: 'bank',
  nodes: ['bank'],
  severity: 'warn',
  problem: id,
  message: `${id} has a problem`,
  remedy: `Correct ${id}.`,
  ...fields,
});

const cause = 'WrongPassword bank';
const DATABASES = createFinding('databases', { severity: 'fail', cause });
const OTHERS = [
  createFinding('replication', { severity: 'unknown', cause, preventedCheck: 'replication' }),
  createFinding('positions', { cause, preventedCheck: 'positions' }),
  createFinding('disk', {}),
];

const format = (findings: DoctorFinding[], isVerbose = false): string =>
  formatDoctorReport({ status: 'UNHEALTHY', problemKinds: [], findings }, isVerbose, createAdviceRenderer()).join('\n');

test('doctor reports a wrong database password once, with the checks that it prevented and one remedy', () => {
  expect(format([DATABASES, ...OTHERS]).split('\n')).toEqual([
    'NEEDS ATTENTION: 1 problem, 1 warning (--verbose lists all).',
    '',
    'fail     databases        bank: databases has a problem',
    '         Not checked: replication, positions.',
    '         → Correct databases.',
    '',
    'warn     disk             bank: disk has a problem',
    '         → Correct disk.',
  ]);
});

test('with --verbose, doctor lists every finding of a cause', () => {
  expect(format([DATABASES, ...OTHERS], true).match(/has a problem/g)).toHaveLength(4);
});

test('doctor shows a prevented check if no other finding explains it', () => {
  expect(format(OTHERS)).toMatch(/^unknown +replication .*\n +Not checked: replication, positions\./m);
});

test.each([
  [true, 'NEEDS ATTENTION'],
  [false, 'Healthy'],
])('with only warnings and `needsAttention: %s`, doctor begins with "%s"', (needsAttention, verdict) => {
  const assessment = { needsAttention } as Assessment;
  const report = {
    status: 'HEALTHY',
    problemKinds: [],
    findings: [createFinding('last-run', {})],
    assessment,
  } as const;

  expect(formatDoctorReport(report, false, createAdviceRenderer())[0]).toBe(
    `${verdict}: 1 warning (--verbose lists all).`,
  );
});
