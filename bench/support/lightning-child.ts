import { once } from 'node:events';
import { openSync, writeSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { serveReplica } from '#ledgers/lightning/replication/replica/server.ts';

/** The server that this child process runs for the Core Lightning benchmarks. */
export type ChildTask =
  | {
      readonly serve: 'replica';
      readonly folder: string;
      readonly key: string;
      readonly pin: string;
      readonly nodes: number;
      /** Log size in bytes that triggers compaction. Default: never compact. */
      readonly compactAt?: number;
    }
  | { readonly serve: 'reference'; readonly folder: string };

async function serve(task: ChildTask): Promise<number> {
  if (task.serve === 'reference') return serveReferenceProtocol(task.folder);
  const nodes = new Map(Array.from({ length: task.nodes }, (_, n) => [`node-${n}`, [task.pin]]));
  const upkeep = { compactAt: task.compactAt ?? 1e12, verifyEvery: 1e13, warn: console.error };
  return (await serveReplica({ ...task, nodes, host: '127.0.0.1', port: 0, ...upkeep })).port;
}

/**
 * Mimics the reference plugin's server as documented: each response is a header (type and length) and a payload, sent
 * in two writes. Does not sync, and leaves Nagle's algorithm on.
 */
async function serveReferenceProtocol(folder: string): Promise<number> {
  const file = openSync(join(folder, 'reference'), 'w');
  const server = createServer((socket) => {
    let bytes = Buffer.alloc(0);
    socket.on('data', (chunk: Buffer) => {
      bytes = Buffer.concat([bytes, chunk]);
      while (bytes.length >= 5 && bytes.length >= 5 + bytes.readUInt32BE(1)) {
        const end = 5 + bytes.readUInt32BE(1);
        writeSync(file, bytes, 0, end);
        bytes = bytes.subarray(end);
        socket.write(Buffer.from([6, 0, 0, 0, 4]));
        socket.write(Buffer.alloc(4));
      }
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

process.on('message', (task: ChildTask) => void serve(task).then((port) => process.send?.(port)));
