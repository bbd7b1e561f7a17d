import { join } from 'node:path';
import { isListening } from '../../io/http/is-listening.ts';

/** Whether lightningd listens on its RPC socket in this folder. Connects, because the socket file survives a crash. */
export const isNodeRunning = (folder: string): Promise<boolean> => isListening({ path: join(folder, 'lightning-rpc') });
