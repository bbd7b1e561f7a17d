import { basename } from 'node:path';
import { createTimeFormatter } from '#core/reports/period.ts';
import { type Control, RESULT_LABELS, type Report } from '#core/reports/report.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { WrittenReport } from '#features/reports/report.ts';
import type { VerifiedReport } from '#features/reports/verify-report.ts';
import { formatTable } from '#features/shared/format.ts';
import type { RenderAdvice } from '../command.ts';

const MAX_ROWS_PER_CONTROL = 3;

const VERDICTS: Readonly<Record<Report['result'], string>> = {
  met: 'All requirements are met',
  'not-met': 'Not all requirements are met',
  unknown: 'It is not known whether all requirements are met',
};

function formatHeading(report: Pick<Report, 'network' | 'from' | 'to' | 'timeZone' | 'result'>): string {
  const { network, from, to, timeZone, result } = report;
  const formatTime = createTimeFormatter(timeZone);
  return `${VERDICTS[result]} for ${network ?? 'this vault'}, from ${formatTime(from)} to ${formatTime(to)} (${timeZone}).`;
}

/** Without `isVerbose`, lists only the requirements that are not known to be met. */
export function formatWrittenReport(
  { report, files, stored }: WrittenReport,
  isVerbose: boolean,
  render: RenderAdvice,
): string[] {
  const shown = report.controls.filter(({ result }) => isVerbose || result === 'not-met' || result === 'unknown');
  const [page, ...others] = files;
  return [
    formatHeading(report),
    ...formatTable(shown.flatMap((each) => buildControlRows(each, render))),
    ...formatActivity(report),
    `${report.signer === null ? 'Wrote the report, without a signature' : 'Wrote and signed the report'}: ${page}`,
    `Keep it together with ${others.map((path) => basename(path)).join(' and ')}.`,
    ...(stored === null ? [] : [`Stored in the vault as ${stored}`]),
  ];
}

/** What a reader of the report will ask about, although it changes no result. */
function formatActivity({ events = [], access = [] }: Report): string[] {
  const removed = access.filter(({ kind, opensNewest }) => kind === 'recipient' && !opensNewest);
  const kinds = [...new Set(events.map(({ kind }) => kind))].join(', ');

  return [
    ...(events.length === 0 ? [] : [`It lists ${formatCount(events.length, 'event')}: ${kinds}.`]),
    ...removed.map(({ key, backups }) => `${key} does not open the newest backup, but still opens ${backups}.`),
  ];
}

function buildControlRows({ title, result, rows }: Control, render: RenderAdvice): string[][] {
  const problems = rows.filter((row) => row.result === 'not-met' || row.result === 'unknown');
  const more = problems.length - MAX_ROWS_PER_CONTROL;
  return [
    [`  ${RESULT_LABELS[result]}`, title],
    ...problems.slice(0, MAX_ROWS_PER_CONTROL).map(({ subject, text }) => ['', `  ${subject}: ${render(text)}`]),
    ...(more > 0 ? [['', `  and ${more} more`]] : []),
  ];
}

export function formatVerifiedReport({ status, report, vault, findings }: VerifiedReport): string[] {
  if (report === null) {
    const outcome = status === 'violated' ? 'The report failed verification.' : 'The report could not be verified.';
    return [outcome, ...findings.map(({ code, text }) => `  ${code}  ${text}`)];
  }
  return [
    `The report is genuine: signed by ${report.signer}, and unchanged.`,
    vault === null ? 'Its evidence was not compared with a vault: --vault does that.' : `Its evidence is in ${vault}.`,
    `It says: ${formatHeading(report)}`,
  ];
}
