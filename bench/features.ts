import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BenchResult } from './result.ts';
import { startBucketServer } from './support/bucket-server.ts';
import { type Cost, measureRow } from './support/features/measure.ts';
import { describeRow, ROWS, type Row } from './support/features/rows.ts';
import { openSite, type Site } from './support/features/site.ts';
import { describeVault, listSizes, type VaultKind } from './support/features/vaults.ts';
import { CannotRun } from './support/requirements.ts';
import { chooseSize } from './support/size.ts';

const MAX_PLAN_REQUESTS = 250;

/**
 * Counts the requests, CPU time and memory of each feature, in a small and in a large vault on a mock of S3. Each
 * figure is of a new process, with its start. `ROWS` is a regular expression that selects rows, such as
 * `^backups: status`. `TIMES` multiplies the large sizes. `VAULTS` names a folder that keeps the generated vaults for the next runs of that day.
 */
export async function run(): Promise<BenchResult> {
  const pattern = new RegExp(process.env['ROWS'] ?? '');
  const rows = ROWS.filter((row) => pattern.test(`${row.vault}: ${describeRow(row)}`));
  if (rows.length === 0) throw new CannotRun(`ROWS matches no row, such as "backups: status"`);

  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'bench', AWS_SECRET_ACCESS_KEY: 'bench' });
  const root = mkdtempSync(join(tmpdir(), 'ledgerhold-features-'));
  const s3 = await startBucketServer();
  try {
    console.log(
      '| Vault | Interface | Feature | Requests | Listings among them | CPU seconds | MB |\n|---|---|---|--:|--:|--:|--:|',
    );
    const results: Result[] = [];
    for (const [kind, own] of Map.groupBy(rows, ({ vault }) => vault)) {
      const [small, large] = listSizes(kind);
      const open = (size: number) => openSite({ root, s3, cache: process.env['VAULTS'] ?? root }, kind, size);
      await using smallSite = await open(small);
      await using largeSite = await open(large);
      results.push(...(await measureRows(kind, own, smallSite, largeSite)));
    }
    return summarize(results);
  } finally {
    s3.stop();
    rmSync(root, { recursive: true, force: true });
  }
}

interface Result {
  readonly row: Row;
  readonly small: Cost;
  readonly large: Cost;
}

const compiled = new Set<string | undefined>(['function']);

async function measureRows(kind: VaultKind, rows: readonly Row[], smallSite: Site, largeSite: Site): Promise<Result[]> {
  const results: Result[] = [];
  for (const row of rows) {
    // The first use of a command compiles its code, which later ones find in the cache.
    const program = row.through === 'command' ? row.line.split(' ')[0] : row.through;
    const warmUps = compiled.has(program) ? 0 : chooseSize(1, 0);
    for (let n = 0; n < warmUps; n += 1) await measureRow(smallSite, row);
    compiled.add(program);

    const small = await measureRow(smallSite, row);
    const large = await measureRow(largeSite, row);
    results.push({ row, small, large });

    const format = (key: keyof Cost, digits: number) => {
      const precision = { minimumFractionDigits: digits, maximumFractionDigits: digits };
      return [small, large].map((cost) => cost[key].toLocaleString('en', precision)).join(' → ');
    };
    const figures = [format('requests', 0), format('listings', 0), format('cpuSeconds', 1), format('peakMegabytes', 0)];
    const vault = row === rows[0] ? describeVault(kind) : '';
    console.log(`| ${[vault, row.through, `\`${describeRow(row)}\``, ...figures].join(' | ')} |`);
  }
  return results;
}

/** The requests of a plan, or else of the first row. */
function summarize(results: readonly Result[]): BenchResult {
  const plan = results.find(({ row }) => row.vault === 'years' && describeRow(row) === 'restore plan');
  const { row, small, large } = plan ?? (results[0] as Result);
  const result = {
    name: 'features',
    unit: 'requests',
    ours: large.requests,
    peer: { name: `${describeRow(row)} in the small vault`, value: small.requests },
    ratio: large.requests / small.requests,
  };
  return plan === undefined ? result : { ...result, limit: { name: 'goal', value: MAX_PLAN_REQUESTS } };
}
