import { expect, test } from '@jest/globals';
import { createAdviceRenderer } from '../../../src/cli/render/advice.ts';
import { formatDoctorReport } from '../../../src/cli/render/doctor.ts';
import { toUnreadDatabaseFinding } from '../../../src/core/checks/results.ts';
import type { DoctorReport } from '../../../src/features/doctor/doctor.ts';

const CAUSE = 'database bank on db:5432: password authentication failed';
const DATABASES = { level: 'fail', text: `WrongPassword: ${CAUSE}` };
const OTHERS = {
  replication: { level: 'unknown', text: `its replication cannot be read: ${CAUSE}` },
  positions: { ...toUnreadDatabaseFinding('its offset could not be read'), remedy: 'Run `ledgerhold doctor`.' },
  disk: { level: 'warn', text: 'nearly full' },
};

function format(findings: object, isVerbose: boolean): string[] {
  const checks = Object.entries(findings).map(([id, finding]) => ({ check: { id, title: id }, findings: [finding] }));
  return formatDoctorReport({ checks, restarted: [] } as unknown as DoctorReport, isVerbose, createAdviceRenderer());
}

const listShownChecks = (findings: object, isVerbose: boolean): string[] =>
  format(findings, isVerbose).flatMap((line) => /^(?:fail|unknown|warn) +(\w+)/.exec(line)?.[1] ?? []);

test('`doctor`’s summary does not count a warning that only results from a failed database login', () => {
  expect(format({ databases: DATABASES, ...OTHERS }, false)[0]).toContain(': 1 problem, 1 warning (');
});

test('doctor reports a wrong database password once, unless --verbose is given', () => {
  expect(listShownChecks({ databases: DATABASES, ...OTHERS }, false)).toEqual(['databases', 'disk']);
  expect(listShownChecks({ databases: DATABASES, ...OTHERS }, true)).toHaveLength(4);
});

test('`doctor` shows every warning if there is no database connection failure that could explain it', () => {
  expect(listShownChecks(OTHERS, false)).toEqual(['replication', 'positions', 'disk']);
});
