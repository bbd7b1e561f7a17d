import { formatReportHtml } from '../../../core/report/html.ts';
import { buildReport } from '../../report/report.ts';
import type { ViewData, ViewQuery } from '../contract.ts';
import { formatVaultCommand, type VaultReader } from '../vault-reader.ts';

export async function readReport(reader: VaultReader, { from, to }: ViewQuery<'report'>): Promise<ViewData<'report'>> {
  const report = await buildReport(reader.ctx, { from, to });
  return {
    report,
    html: { name: `report-${report.network}-${from}-${to}.html`, text: formatReportHtml(report) },
    command: formatVaultCommand(reader, 'report', '--from', from, '--to', to),
  };
}
