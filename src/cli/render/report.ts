import { createTimeFormatter } from '../../core/report/period.ts';
import { type Control, RESULT_LABELS, type Report } from '../../core/report/report.ts';
import type { WrittenReport } from '../../features/report/report.ts';
import type { VerifiedReport } from '../../features/report/verify-report.ts';
import { formatTable } from '../../features/shared/format.ts';

const MAX_ROWS_PER_CONTROL = 3;

function formatHeading(report: Pick<Report, 'network' | 'from' | 'to' | 'timeZone' | 'result'>): string {
  const { network, from, to, timeZone, result } = report;
  const formatTime = createTimeFormatter(timeZone);
  return `${network ?? 'unknown network'}, ${formatTime(from)} to ${formatTime(to)} (${timeZone}): ${RESULT_LABELS[result]}`;
}

export const formatWrittenReport = ({ report, files, stored }: WrittenReport): string[] => [
  formatHeading(report),
  ...formatTable(report.controls.flatMap(buildControlRows)),
  '',
  report.signer === null ? 'Written, without a signature:' : 'Written and signed:',
  ...files.map((path) => `  ${path}`),
  ...(stored === null ? [] : [`Stored in the vault as ${stored}`]),
];

function buildControlRows({ title, result, rows }: Control): string[][] {
  const problems = rows.filter((row) => row.result === 'not-met' || row.result === 'unknown');
  const more = problems.length - MAX_ROWS_PER_CONTROL;
  return [
    [`  ${RESULT_LABELS[result]}`, title],
    ...problems.slice(0, MAX_ROWS_PER_CONTROL).map(({ subject, text }) => ['', `  ${subject}: ${text}`]),
    ...(more > 0 ? [['', `  and ${more} more`]] : []),
  ];
}

export function formatVerifiedReport({ status, report, vault, findings }: VerifiedReport): string[] {
  if (report === null) {
    const outcome = status === 'violated' ? 'The report failed verification.' : 'The report could not be verified.';
    return [...findings.map(({ code, text }) => `${code}  ${text}`), outcome];
  }
  return [
    `The report is genuine: signed by ${report.signer}, and unchanged.`,
    vault === null ? 'Its evidence was not compared with a vault: --vault does that.' : `Its evidence is in ${vault}.`,
    `It says: ${formatHeading(report)}`,
  ];
}
