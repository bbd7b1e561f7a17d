import { WORST_SEVERITY_FIRST } from '../../core/checks/results.ts';
import type { Severity } from '../../core/findings.ts';
import type { DoctorReport } from '../../features/doctor/doctor.ts';

/** The counts come first, then the problems, each with its remedy. What is fine follows, by check. */
export function formatDoctorReport({ checks, hasRestarted }: DoctorReport): string[] {
  const all = checks.flatMap(({ check: { title }, findings }) => findings.map((finding) => ({ ...finding, title })));
  const sections = WORST_SEVERITY_FIRST.map((severity) => all.filter(({ level }) => level === severity));
  const lines = sections.flatMap((findings) => [
    ...(findings.length === 0 ? [] : ['']),
    ...findings.flatMap(({ level, title, text, remedy }) => [
      `${level.padEnd(7)}  ${title.padEnd(TITLE_WIDTH)}  ${text}`,
      ...(remedy === undefined ? [] : [`         → ${remedy}`]),
    ]),
  ]);
  const counts = sections.flatMap(([first, ...more]) =>
    first ? `${more.length + 1} ${SUMMARY_LABELS[first.level]}` : [],
  );
  return [`${counts.join(', ')}. ${hasRestarted ? 'Nothing else' : 'Nothing'} was changed.`, ...lines];
}

/** Most titles fit. A column for the longest would leave the text half of a terminal. */
const TITLE_WIDTH = 15;

const SUMMARY_LABELS: Readonly<Record<Severity, string>> = {
  fail: 'to fix',
  unknown: 'unknown',
  warn: 'to review',
  ok: 'fine',
};
