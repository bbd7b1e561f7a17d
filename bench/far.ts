import type { BenchResult } from './result.ts';
import { measureCappedDump, measureCappedRestore, measureSharedDump } from './support/far/database.ts';
import { measureDownload, measureRecovery, measureUpload } from './support/far/dumps.ts';
import { measureMemberCheck } from './support/far/member.ts';
import { measureFill, measureStatus } from './support/far/records.ts';
import { type Comparison, type FarSite, startFarSite } from './support/far/site.ts';
import { CannotRun } from './support/requirements.ts';

interface Row {
  readonly name: string;
  readonly maxRatio: number;
  readonly roundTripMs?: number;
  readonly measure: (site: FarSite) => Promise<Comparison>;
}

const ROWS: readonly Row[] = [
  { name: 'download', maxRatio: 1.3, measure: measureDownload },
  { name: 'upload', maxRatio: 1.1, measure: measureUpload },
  { name: 'fill', maxRatio: 1.2, measure: measureFill },
  { name: 'recovery', maxRatio: 1.5, measure: measureRecovery },
  // With a short round trip, requests that only wait for the processor would count as sequential.
  { name: 'status', maxRatio: 3, roundTripMs: 200, measure: measureStatus },
  { name: 'member', maxRatio: 0.2, measure: measureMemberCheck },
  { name: 'dump', maxRatio: 0.5, measure: measureCappedDump },
  // Thirty seconds more, at the default size and speed.
  { name: 'shared', maxRatio: 1.15, measure: measureSharedDump },
  { name: 'restore', maxRatio: 0.2, measure: measureCappedRestore },
];

/**
 * Measures the built CLI with a distant bucket or database, and prints a line for each row. `ROWS=download,upload`
 * selects rows. The result is the row that is worst against its limit.
 */
export async function run(): Promise<BenchResult> {
  const rows = process.env['ROWS']?.split(',').map(findRow) ?? ROWS;
  const results: Required<BenchResult>[] = [];

  for (const { name, maxRatio, roundTripMs, measure } of rows) {
    await using site = await startFarSite(roundTripMs);
    const { unit, ours, peer } = await measure(site);
    const ratio = ours / peer.value;

    const verdict = `${ratio.toFixed(2)} × (${ratio <= maxRatio ? 'within' : 'ABOVE'} ${maxRatio})`;
    const figures = `${ours.toFixed(1)} ${unit}; ${peer.name}: ${peer.value.toFixed(1)}`;
    console.error(`${name.padEnd(9)} ${verdict.padEnd(21)} ${figures}`);

    const limit = { name: `${name}: ${maxRatio} times that`, value: maxRatio * peer.value };
    results.push({ name: 'far', unit, ours, peer, ratio, limit });
  }

  return results.reduce((a, b) => (b.ours / b.limit.value > a.ours / a.limit.value ? b : a));
}

function findRow(name: string): Row {
  const row = ROWS.find((each) => each.name === name);
  if (row !== undefined) return row;

  throw new CannotRun(`there is no row ${name}; there are ${ROWS.map((each) => each.name).join(', ')}`);
}
