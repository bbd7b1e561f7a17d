import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { connectReplica, type Replica } from '#ledgers/lightning/replication/connect.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import type { Write } from '#ledgers/lightning/replication/ports.ts';
import type { ChildTask } from './lightning-child.ts';

/** Starts a replica in a child process. The result opens connections to it, and kills it when disposed. */
export async function startReplica(folder: string, nodes: number, compactAt?: number) {
  const key = generatePrivateKey();
  const nodeKey = generatePrivateKey();
  const child = await startChild({
    serve: 'replica',
    folder,
    key,
    pin: computePublicKeyPin(nodeKey),
    nodes,
    ...(compactAt !== undefined && { compactAt }),
  });
  const address = { host: '127.0.0.1', port: child.port, pin: computePublicKeyPin(key), key: nodeKey, lease: 1 };
  return {
    connect: (node: number): Promise<Replica> => connectReplica({ ...address, node: `node-${node}` }),
    [Symbol.asyncDispose]: child[Symbol.asyncDispose],
  };
}

export async function startChild(task: ChildTask) {
  const child = fork(join(import.meta.dirname, 'lightning-child.ts'));
  child.send(task);
  const [port] = (await once(child, 'message')) as [number];
  return {
    port,
    [Symbol.asyncDispose]: async () => {
      child.kill();
      await once(child, 'exit');
    },
  };
}

export const buildKilobyteWrite = (version: number): Write => ({
  version,
  statements: [
    `INSERT INTO channel_htlcs VALUES (${version}, x'${'5a'.repeat(440)}');`,
    `UPDATE vars SET intval = intval + 1 WHERE name = 'data_version' AND intval = ${version - 1}`,
  ],
});

export const computePercentile = (values: readonly number[], part: number): number =>
  values.toSorted((a, b) => a - b)[Math.floor(values.length * part)] ?? Number.NaN;
