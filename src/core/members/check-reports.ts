/** The test file of the first check is gone from the bucket, so other files may be gone too. */
export const EMPTIED = 'EMPTIED';

/**
 * Keeps the fault `EMPTIED` from the last report. A new check finds its own new test file, but that brings back no lost
 * file. Only a new registration ends this fault.
 */
export function preserveEmptiedFault<Report extends { readonly faults: readonly { readonly name: string }[] }>(
  previousReport: Report | null,
  report: Report,
): Report {
  const faults = [...(previousReport?.faults ?? []), ...report.faults].filter(({ name }) => name === EMPTIED).slice(-1);
  return { ...report, faults: [...faults, ...report.faults.filter(({ name }) => name !== EMPTIED)] };
}
