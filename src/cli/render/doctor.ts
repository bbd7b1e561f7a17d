import type { Severity } from '../../core/checks/findings.ts';
import { WORST_SEVERITY_FIRST } from '../../core/checks/results.ts';
import { formatCount } from '../../core/text/format-count.ts';
import type { DoctorReport } from '../../features/doctor/doctor.ts';
import type { RenderAdvice } from '../command.ts';
import { formatLevel } from './assessment.ts';

type Finding = DoctorReport['checks'][number]['findings'][number];

/** The verdict comes first, then the problems, each with its remedy. What is fine follows only with `isVerbose`, or as a note if it has advice. */
export function formatDoctorReport(report: DoctorReport, isVerbose: boolean, render: RenderAdvice): string[] {
  const all = report.checks.flatMap(({ check, findings }) => findings.map((finding) => ({ ...finding, check })));
  const causes = all.filter(({ check, level }) => check.id === 'databases' && level === 'fail');
  const repeated = all.filter((finding) => !isVerbose && causes.some((cause) => isCausedBy(finding, cause)));
  const counted = all.filter((finding) => !repeated.includes(finding));
  // A node that `doctor` has started again is no detail.
  const shown = counted.filter(
    ({ level, text, remedy }) => isVerbose || level !== 'ok' || remedy !== undefined || report.restarted.includes(text),
  );
  const getLevel = (text: string) => {
    const assessed = report.assessment?.findings.find(({ message }) => message === text);
    return assessed === undefined ? '' : formatLevel(assessed);
  };
  const lines = WORST_SEVERITY_FIRST.map((severity) => shown.filter(({ level }) => level === severity)).flatMap(
    (findings) => [
      ...(findings.length === 0 ? [] : ['']),
      ...findings.flatMap(({ level, check, text, remedy, followsDatabaseError }) => [
        // A finding about this machine has its advice in its text.
        ...(check.id === 'machine' ? render(text).split(/(?<=\.) /) : [`${render(text)}${getLevel(text)}`]).map(
          (line, index) =>
            `${(index === 0 ? `${(level === 'ok' && remedy !== undefined ? 'note' : level).padEnd(7)}  ${check.title}` : '').padEnd(9 + TITLE_WIDTH)}  ${line}`,
        ),
        // Its remedy is to run `doctor`.
        ...(remedy === undefined || followsDatabaseError === true ? [] : [`         → ${render(remedy)}`]),
      ]),
    ],
  );
  const counts = WORST_SEVERITY_FIRST.flatMap((severity) => {
    const count = counted.filter(({ level }) => level === severity).length;
    return count === 0 ? [] : [formatCount(count, ...SUMMARY_LABELS[severity])];
  });
  const verdict = `${report.status === 'HEALTHY' ? 'Healthy' : 'NEEDS ATTENTION'}: ${counts.join(', ')}`;
  if (repeated.length > 0)
    lines.push('', `${formatCount(repeated.length, 'more check')} could not pass because of the database error.`);
  return [`${verdict}${isVerbose ? '' : ' (--verbose lists all)'}.`, ...lines];
}

/** Whether a finding only quotes a database's error, or refers to `doctor` for it. */
const isCausedBy = ({ level, text, followsDatabaseError }: Finding, cause: Finding): boolean =>
  level !== 'fail' && (followsDatabaseError === true || text.endsWith(cause.text.replace(/^\w+: /, '')));

/** Most titles fit. A column for the longest would leave the text half of a terminal. */
const TITLE_WIDTH = 15;

const SUMMARY_LABELS: Readonly<Record<Severity, readonly [one: string, many: string]>> = {
  fail: ['problem', 'problems'],
  unknown: ['check without a result', 'checks without a result'],
  warn: ['warning', 'warnings'],
  ok: ['check passed', 'checks passed'],
};
