import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Replica } from '#ledgers/lightning/replication/connect.ts';
import type { BenchResult } from '../result.ts';
import { buildKilobyteWrite, startReplica } from '../support/lightning.ts';
import { computeMedian, measureInterleaved, measureSeconds } from '../support/rounds.ts';
import { chooseSize } from '../support/size.ts';

const NODES = chooseSize(16, 2);
const ROUNDS = chooseSize(7, 1);
const WRITES = chooseSize(500, 5);
const MIN_RATIO = 5;

/** Measures the combined write rate of 16 nodes to one replica's disk, against a single node. */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(process.env['BENCH_FOLDER'] ?? tmpdir(), 'ledgerhold-lightning-group-'));
  mkdirSync(join(folder, 'replica'));
  try {
    await using replica = await startReplica(join(folder, 'replica'), NODES);
    const nodes = await Promise.all(Array.from({ length: NODES }, (_, n) => replica.connect(n)));
    const versions = new Map<Replica, number>();
    const write = async (node: Replica) => {
      for (let n = 0; n < WRITES; n += 1) {
        const version = (versions.get(node) ?? 0) + 1;
        await node.append(buildKilobyteWrite(version));
        versions.set(node, version);
      }
    };
    const rates = await measureInterleaved(ROUNDS, ['one', 'all'], async (kind) => {
      const writing = kind === 'one' ? nodes.slice(0, 1) : nodes;
      return (writing.length * WRITES) / (await measureSeconds(() => Promise.all(writing.map(write))));
    });
    await Promise.all(nodes.map((node) => node.close()));
    const one = computeMedian(rates.one);
    const all = computeMedian(rates.all);
    return {
      name: 'lightning-group',
      unit: 'writes/s',
      ours: all,
      ratio: all / one,
      peer: { name: 'one node alone', value: one },
      limit: { name: `${MIN_RATIO} × one node alone`, value: MIN_RATIO * one },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}
