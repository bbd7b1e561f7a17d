import { createConnection } from 'node:net';
import { join } from 'node:path';

/** Whether lightningd listens on its RPC socket in this folder. Connects, because the socket file survives a crash. */
export const isNodeRunning = (folder: string): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = createConnection(join(folder, 'lightning-rpc'));
    const settle = (isListening: boolean) => {
      socket.destroy();
      resolve(isListening);
    };
    socket.once('connect', () => settle(true)).once('error', () => settle(false));
  });
