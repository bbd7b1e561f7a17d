import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { logFile } from '../src/features/lightning/log/files.ts';
import { encodeRecord, RECORD } from '../src/features/lightning/log/record.ts';
import type { Write } from '../src/features/lightning/ports.ts';
import { packStatements } from '../src/features/lightning/statements.ts';
import type { BenchResult } from './result.ts';
import { percentile, startReplica } from './support/lightning.ts';

const VERSIONS = Number(process.env['VERSIONS'] ?? 100_000);
const ROWS = 1_000;
const MOST = { seconds: 60, wait: 20 } as const;

/**
 * The longest that a write waits while 100,000 versions of 9 KB become a snapshot, against as many writes without a
 * compaction. Also how long the compaction takes.
 */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(process.env['BENCH_FOLDER'] ?? tmpdir(), 'ledgerhold-lightning-compact-'));
  try {
    const log = join(folder, 'node-0');
    mkdirSync(log);
    const fd = openSync(logFile(log, 1), 'w');
    for (let version = 1; version <= VERSIONS; version += 1) writeSync(fd, recorded(change(version)));
    closeSync(fd);
    await using replica = await startReplica(folder, 1, VERSIONS * 5_000);
    const node = await replica.connect(0);
    let version = VERSIONS;
    /** Milliseconds that a write waits, for each of those that are sent while `isGoingOn`. */
    const waits = async (isGoingOn: () => boolean | Promise<boolean>): Promise<number[]> => {
      const all: number[] = [];
      while (await isGoingOn()) {
        const write = change((version += 1));
        const before = performance.now();
        await node.append(write);
        all.push(performance.now() - before);
      }
      return all;
    };
    const start = performance.now();
    const during = await waits(async () => (await node.status()).compactedAt === undefined);
    const seconds = (performance.now() - start) / 1000;
    const end = version + during.length;
    const after = await waits(() => version < end);
    await node.close();
    console.log(`${VERSIONS} versions became a snapshot in ${seconds.toFixed(1)} s, at most ${MOST.seconds} s`);
    say('meanwhile', during);
    say('without a compaction', after);
    const [ours, peer] = [Math.max(...during), Math.max(...after)];
    return {
      ...{ name: 'lightning-compact', unit: 'ms', ours, ratio: ours / peer },
      peer: { name: 'the same without a compaction', value: peer },
      limit: { name: 'the goal', value: MOST.wait },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function say(when: string, waits: readonly number[]): void {
  const [p50, p99, p999] = [0.5, 0.99, 0.999].map((part) => percentile(waits, part).toFixed(1));
  console.log(`${waits.length} writes ${when}: p50 ${p50}, p99 ${p99}, p99.9 ${p999} ms`);
}

const recorded = ({ version, statements }: Write): Buffer =>
  encodeRecord(RECORD.write, version, packStatements(statements)).bytes;

const change = (version: number): Write => ({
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
