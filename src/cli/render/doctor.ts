import type { Finding } from '../../features/checks/check.ts';
import type { DoctorReport } from '../../features/doctor/doctor.ts';

export function formatDoctorReport({ checks }: DoctorReport): string[] {
  const width = Math.max(...checks.map(({ title }) => title.length));
  const lines = checks.flatMap(({ title, findings }) =>
    findings.flatMap(({ level, text, remedy }, index) => [
      `${level.padEnd(8)}${(index === 0 ? title : '').padEnd(width)}  ${text}`,
      ...(remedy === undefined ? [] : [`${' '.repeat(8 + width)}    → ${remedy}`]),
    ]),
  );
  return [...lines, '', formatFindingCountsByLevel(checks.flatMap(({ findings }) => findings))];
}

const SUMMARY_LABELS = { fail: 'to fix', unknown: 'unknown', warn: 'to review', ok: 'fine' };

function formatFindingCountsByLevel(findings: readonly Finding[]): string {
  const parts = Object.entries(SUMMARY_LABELS).flatMap(([level, label]) => {
    const count = findings.filter((finding) => finding.level === level).length;
    return count === 0 ? [] : [`${count} ${label}`];
  });
  return `${parts.join(', ')}. Nothing was changed.`;
}
