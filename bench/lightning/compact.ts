import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getLogPath } from '#ledgers/lightning/replication/log/files.ts';
import { encodeRecord, RECORD } from '#ledgers/lightning/replication/log/record.ts';
import type { Write } from '#ledgers/lightning/replication/ports.ts';
import { packStatements } from '#ledgers/lightning/replication/statements.ts';
import type { BenchResult } from '../result.ts';
import { computePercentile, startReplica } from '../support/lightning.ts';
import { chooseSize } from '../support/size.ts';

const VERSIONS = Number(process.env['VERSIONS'] ?? chooseSize(100_000, 200));
const ROWS = 1_000;
const LIMITS = { seconds: 60, wait: 20 } as const;

/**
 * Measures the worst write latency while 100,000 versions of 9 KB are compacted into a snapshot, against the same
 * number of writes without compaction. Also prints how long the compaction takes.
 */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(process.env['BENCH_FOLDER'] ?? tmpdir(), 'ledgerhold-lightning-compact-'));
  try {
    const log = join(folder, 'node-0');
    mkdirSync(log);
    const fd = openSync(getLogPath(log, 1), 'w');
    for (let version = 1; version <= VERSIONS; version += 1) writeSync(fd, encodeWrite(buildWrite(version)));
    closeSync(fd);
    await using replica = await startReplica(folder, 1, VERSIONS * 5_000);
    const node = await replica.connect(0);
    let version = VERSIONS;
    /** Sends a write, and more while the callback returns true. Returns each write's latency in milliseconds. */
    const waits = async (shouldContinue: () => boolean | Promise<boolean>): Promise<number[]> => {
      const all: number[] = [];
      do {
        const write = buildWrite((version += 1));
        const before = performance.now();
        await node.append(write);
        all.push(performance.now() - before);
      } while (await shouldContinue());
      return all;
    };
    const start = performance.now();
    const during = await waits(async () => (await node.status()).compactedAt === undefined);
    const seconds = (performance.now() - start) / 1000;
    const end = version + during.length;
    const after = await waits(() => version < end);
    await node.close();
    console.log(`${VERSIONS} versions became a snapshot in ${seconds.toFixed(1)} s, at most ${LIMITS.seconds} s`);
    printPercentiles('meanwhile', during);
    printPercentiles('without a compaction', after);
    const ours = Math.max(...during);
    const peer = Math.max(...after);
    return {
      name: 'lightning-compact',
      unit: 'ms',
      ours,
      ratio: ours / peer,
      peer: { name: 'the same without a compaction', value: peer },
      limit: { name: 'the goal', value: LIMITS.wait },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function printPercentiles(when: string, waits: readonly number[]): void {
  const [p50, p99, p999] = [0.5, 0.99, 0.999].map((part) => computePercentile(waits, part).toFixed(1));
  console.log(`${waits.length} writes ${when}: p50 ${p50}, p99 ${p99}, p99.9 ${p999} ms`);
}

const encodeWrite = ({ version, statements }: Write): Buffer =>
  encodeRecord(RECORD.write, version, packStatements(statements)).bytes;

const buildWrite = (version: number): Write => ({
  version,
  statements: [
    ...(version === 1
      ? [
          'CREATE TABLE vars (name TEXT PRIMARY KEY, intval INTEGER)',
          "INSERT INTO vars VALUES ('data_version', 0)",
          'CREATE TABLE channels (id INTEGER PRIMARY KEY, state BLOB)',
        ]
      : []),
    `INSERT OR REPLACE INTO channels VALUES (${version % ROWS}, x'${'5a'.repeat(4400)}');`,
    `UPDATE vars SET intval = intval + 1 WHERE name = 'data_version' AND intval = ${version - 1}`,
  ],
});
