import { formatReportHtml } from '../../../core/reports/html.ts';
import { buildReport } from '../../reports/report.ts';
import type { ViewData, ViewQuery } from '../contract.ts';
import { formatVaultCommand, type VaultReader } from '../vault-reader.ts';

export async function readReport(reader: VaultReader, { from, to }: ViewQuery<'report'>): Promise<ViewData<'report'>> {
  const request = { ...(from !== undefined && { from }), ...(to !== undefined && { to }) };
  const report = await buildReport(reader.ctx, request);
  const name = `report-${report.from.slice(0, 10)}-${report.to.slice(0, 10)}.html`;
  const options = Object.entries(request).flatMap(([option, date]) => [`--${option}`, date]);
  return {
    report,
    html: { name, text: formatReportHtml(report) },
    command: formatVaultCommand(reader, 'report', ...options),
  };
}
