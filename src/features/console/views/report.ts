import { formatReportHtml } from '#core/reports/html.ts';
import { createCalendar } from '#core/time/calendar.ts';
import { buildReport } from '../../reports/report.ts';
import { UsageError } from '../../shared/usage-error.ts';
import type { ViewData, ViewQuery } from '../contract.ts';
import { formatVaultCommand, type VaultReader } from '../vault-reader.ts';

export async function readReport(reader: VaultReader, { from, to }: ViewQuery<'report'>): Promise<ViewData<'report'>> {
  const { ctx } = reader;
  const { formatDay } = createCalendar(ctx.findConfig()?.config.timeZone ?? 'UTC');
  const today = formatDay(ctx.clock.now().toISOString());
  if (from !== undefined && (from > today || from > (to ?? today)))
    throw new UsageError('the period is empty, or has not begun', 'Choose a “From” that is not after “To” or today.');

  const report = await buildReport(ctx, { from, to });
  // A period ends before `to`, which may be midnight.
  const lastDay = formatDay(new Date(Date.parse(report.to) - 1).toISOString());
  const name = `report-${formatDay(report.from)}-${lastDay}.html`;
  const options = Object.entries({ from, to }).flatMap(([option, date]) =>
    date === undefined ? [] : [`--${option}`, date],
  );
  return {
    report,
    html: { name, text: formatReportHtml(report) },
    command: formatVaultCommand(reader, 'report', ...options),
  };
}
