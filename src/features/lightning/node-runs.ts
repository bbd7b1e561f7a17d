import { createConnection } from 'node:net';
import { join } from 'node:path';

/** Whether lightningd listens in the folder of its network. After a crash its socket is still there. */
export const nodeRuns = (folder: string): Promise<boolean> =>
  new Promise((resolve) => {
    const line = createConnection(join(folder, 'lightning-rpc'));
    const end = (isThere: boolean) => {
      line.destroy();
      resolve(isThere);
    };
    line.once('connect', () => end(true)).once('error', () => end(false));
  });
