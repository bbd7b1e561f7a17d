import { once } from 'node:events';
import { fdatasyncSync, mkdirSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { deflateSync } from 'node:zlib';
import { packStatements } from '#ledgers/lightning/replication/statements.ts';
import type { BenchResult } from '../result.ts';
import { buildKilobyteWrite, computePercentile, startChild, startReplica } from '../support/lightning.ts';
import { chooseSize } from '../support/size.ts';

const ROUNDS = chooseSize(20, 1);
const WRITES = chooseSize(250, 5);
/** Fewer writes for the reference protocol, which is some hundred times slower. */
const SLOW_WRITES = chooseSize(50, 2);
const MAX_LATENCY_MS = { p50: 1, p99: 5 } as const;

/**
 * Measures the latency of a 1 KB write to the replica's disk over loopback TLS, against the reference plugin's
 * protocol, which does not sync. The floor is a bare `fdatasync`. All take turns on the same disk.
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
      await measureLatencies(WRITES, ours, () => node.append(buildKilobyteWrite((version += 1))));
      await measureLatencies(WRITES, floor, async () => {
        writeSync(file, packStatements(buildKilobyteWrite(1).statements));
        fdatasyncSync(file);
      });
    }
    await node.close();
    const peer = await measureReferenceProtocol(folder);
    const printPercentiles = (name: string, values: readonly number[]) =>
      console.log(
        `${name.padEnd(24)} p50 ${computePercentile(values, 0.5).toFixed(3)}, p99 ${computePercentile(values, 0.99).toFixed(3)} ms`,
      );
    printPercentiles('ours', ours);
    printPercentiles('a sync alone', floor);
    printPercentiles('the reference protocol', peer);
    console.log(`limits                   p50 ${MAX_LATENCY_MS.p50}, p99 ${MAX_LATENCY_MS.p99} ms`);
    const p50 = computePercentile(ours, 0.5);
    const other = computePercentile(peer, 0.5);
    return {
      name: 'lightning-write',
      unit: 'ms',
      ours: p50,
      ratio: p50 / other,
      peer: { name: 'the reference protocol, without a sync', value: other },
      limit: { name: 'a sync alone', value: computePercentile(floor, 0.5) },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function measureLatencies(count: number, into: number[], act: () => Promise<void>): Promise<void> {
  for (let n = 0; n < count; n += 1) {
    const start = performance.now();
    await act();
    into.push(performance.now() - start);
  }
}

async function measureReferenceProtocol(folder: string): Promise<number[]> {
  await using server = await startChild({ serve: 'reference', folder });
  const socket = connect(server.port, '127.0.0.1');
  const times: number[] = [];
  await measureLatencies(SLOW_WRITES, times, async () => {
    const payload = deflateSync(buildKilobyteWrite(1).statements.join('\0'));
    const header = Buffer.alloc(9);
    header[0] = 1;
    header.writeUInt32BE(payload.length + 4, 1);
    socket.write(header);
    socket.write(payload);
    for (let received = 0; received < 9;) received += ((await once(socket, 'data')) as [Buffer])[0].length;
  });
  socket.destroy();
  return times;
}
