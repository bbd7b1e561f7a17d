import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Replica } from '../src/features/lightning/connect.ts';
import type { BenchResult } from './result.ts';
import { kilobyte, startReplica } from './support/lightning.ts';
import { inTurns, median, timed } from './support/rounds.ts';

const NODES = 16;
const ROUNDS = 7;
const WRITES = 500;
const AT_LEAST = 5;

/** Writes a second that 16 nodes bring to one replica's disk together, against one node alone. */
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
        await node.append(kilobyte(version));
        versions.set(node, version);
      }
    };
    const rates = await inTurns(ROUNDS, ['one', 'all'], async (kind) => {
      const writing = kind === 'one' ? nodes.slice(0, 1) : nodes;
      return (writing.length * WRITES) / (await timed(() => Promise.all(writing.map(write))));
    });
    await Promise.all(nodes.map((node) => node.close()));
    const [one, all] = [median(rates.one), median(rates.all)];
    return {
      ...{ name: 'lightning-group', unit: 'writes/s', ours: all, ratio: all / one },
      peer: { name: 'one node alone', value: one },
      limit: { name: `${AT_LEAST} × one node alone`, value: AT_LEAST * one },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}
