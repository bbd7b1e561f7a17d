import { once } from 'node:events';
import { mkdir, rm } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { getErrorCode } from '#core/errors.ts';
import type { Deployment } from './pipeline.ts';

// A kept demo is found by a socket, not by a process id, which after a crash may be another program's.

/** Relative to the working directory, because a socket's path must be short. */
const SOCKET = '.ledgerhold/demo-aws/socket';

export interface KeptDemo {
  readonly deployment: Deployment;
  /** Resolves when everything is removed. */
  stop(): Promise<void>;
  /** Leaves it running. */
  disconnect(): void;
}

/** Tells each caller about the deployment, and calls `onStop` when one writes. Connections end with this process. */
export async function serveKeptDemo(deployment: Deployment, onStop: () => void): Promise<AsyncDisposable> {
  await mkdir(dirname(SOCKET), { recursive: true, mode: 0o700 });
  await rm(SOCKET, { force: true });
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy()).on('data', onStop);
    socket.write(`${JSON.stringify(deployment)}\n`);
  });
  await once(server.listen(SOCKET), 'listening');
  return { [Symbol.asyncDispose]: () => rm(dirname(SOCKET), { recursive: true, force: true }) };
}

export async function findKeptDemo(folder = '.'): Promise<KeptDemo | undefined> {
  const socket = await connectIfListening(join(folder, SOCKET));
  if (socket === undefined) return undefined;
  // A demo that ends resets its connections.
  socket.on('error', () => socket.destroy());
  const [line] = (await once(createInterface({ input: socket }), 'line')) as [string];
  return {
    deployment: JSON.parse(line),
    disconnect: () => void socket.destroy(),
    async stop() {
      socket.write('stop');
      await new Promise((resolve) => socket.once('close', resolve));
    },
  };
}

async function connectIfListening(path: string): Promise<Socket | undefined> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return socket;
  } catch (error) {
    if (['ENOENT', 'ECONNREFUSED'].includes(getErrorCode(error) ?? '')) return undefined;
    throw error;
  }
}
