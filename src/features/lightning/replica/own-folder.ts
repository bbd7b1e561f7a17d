import { existsSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { newPrivateKey } from '../identity.ts';
import { syncFolder, UNFINISHED } from '../log/files.ts';
import { FolderInUse } from './errors.ts';

/**
 * Reserves the folder until the result is closed or this process ends, however it ends. Two replicas in one folder would
 * write over each other. Rejects with `FolderInUse`.
 */
export async function reserveFolder(folder: string): Promise<Server> {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const { dev, ino } = statSync(folder);
  const reservation = createServer((socket) => socket.destroy()).unref();
  // Only Linux has such names, which are in no file system and end with their process.
  if (process.platform !== 'linux') return reservation;
  return new Promise((resolve, reject) => {
    const name = `\0ledgerhold-replica-${dev}-${ino}`;
    reservation.once('error', () => reject(new FolderInUse(folder))).listen(name, () => resolve(reservation));
  });
}

/** The replica's private key. It is made at the first start, and stays: the nodes know its pin. */
export function ownKey(folder: string): string {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const file = join(folder, 'key.pem');
  if (!existsSync(file)) {
    writeFileSync(file + UNFINISHED, newPrivateKey(), { mode: 0o600, flush: true });
    renameSync(file + UNFINISHED, file);
    syncFolder(folder);
  }
  return readFileSync(file, 'utf8');
}
