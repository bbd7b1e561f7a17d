import { once } from 'node:events';
import { fdatasyncSync, mkdirSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { deflateSync } from 'node:zlib';
import { packStatements } from '../src/features/lightning/statements.ts';
import type { BenchResult } from './result.ts';
import { kilobyte, percentile, startChild, startReplica } from './support/lightning.ts';

const ROUNDS = 20;
const WRITES = 250;
/** Of the reference protocol, which takes some hundred times as long. */
const SLOW_WRITES = 50;
const MOST = { p50: 1, p99: 5 } as const;

/**
 * Milliseconds until a write of 1 KB is on the replica's disk, by TLS over loopback, against the protocol of the reference
 * plugin, which syncs nothing. The floor is a sync alone. All meet the same disk in turns.
 */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(process.env['BENCH_FOLDER'] ?? tmpdir(), 'ledgerhold-lightning-write-'));
  mkdirSync(join(folder, 'replica'));
  try {
    await using replica = await startReplica(join(folder, 'replica'), 1);
    const node = await replica.connect(0);
    const file = openSync(join(folder, 'floor'), 'w');
    const ours: number[] = [];
    const floor: number[] = [];
    let version = 0;
    for (let round = 0; round < ROUNDS; round += 1) {
      await measure(WRITES, ours, () => node.append(kilobyte((version += 1))));
      await measure(WRITES, floor, async () => {
        writeSync(file, packStatements(kilobyte(1).statements));
        fdatasyncSync(file);
      });
    }
    await node.close();
    const peer = await reference(folder);
    const said = (name: string, values: readonly number[]) =>
      console.log(
        `${name.padEnd(24)} p50 ${percentile(values, 0.5).toFixed(3)}, p99 ${percentile(values, 0.99).toFixed(3)} ms`,
      );
    said('ours', ours);
    said('a sync alone', floor);
    said('the reference protocol', peer);
    console.log(`limits                   p50 ${MOST.p50}, p99 ${MOST.p99} ms`);
    const [p50, other] = [percentile(ours, 0.5), percentile(peer, 0.5)];
    return {
      ...{ name: 'lightning-write', unit: 'ms', ours: p50, ratio: p50 / other },
      peer: { name: 'the reference protocol, without a sync', value: other },
      limit: { name: 'a sync alone', value: percentile(floor, 0.5) },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function measure(count: number, into: number[], act: () => Promise<void>): Promise<void> {
  for (let n = 0; n < count; n += 1) {
    const start = performance.now();
    await act();
    into.push(performance.now() - start);
  }
}

async function reference(folder: string): Promise<number[]> {
  await using server = await startChild({ serve: 'reference', folder });
  const socket = connect(server.port, '127.0.0.1');
  const times: number[] = [];
  await measure(SLOW_WRITES, times, async () => {
    const payload = deflateSync(kilobyte(1).statements.join('\0'));
    const header = Buffer.alloc(9);
    header[0] = 1;
    header.writeUInt32BE(payload.length + 4, 1);
    socket.write(header);
    socket.write(payload);
    for (let received = 0; received < 9; ) received += ((await once(socket, 'data')) as [Buffer])[0].length;
  });
  socket.destroy();
  return times;
}
