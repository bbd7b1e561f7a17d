import { existsSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { writeFileAtomicallySync } from '#io/system/replace-file.ts';
import { generatePrivateKey } from '../identity.ts';
import { FolderInUse } from './errors.ts';

/**
 * Locks the folder until the result is closed or this process exits for any reason. Two replicas in one folder would
 * overwrite each other's files. Rejects with `FolderInUse` if another `holder` has the lock.
 */
export async function lockFolderWithSocket(folder: string, holder: 'replica' | 'check' = 'replica'): Promise<Server> {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const { dev, ino } = statSync(folder);
  const reservation = createServer((socket) => socket.destroy()).unref();
  // The lock is an abstract socket, which has no file and is released with its process. Only Linux has these.
  if (process.platform !== 'linux') return reservation;
  return new Promise((resolve, reject) => {
    const name = `\0ledgerhold-${holder}-${dev}-${ino}`;
    reservation.once('error', () => reject(new FolderInUse(folder, holder))).listen(name, () => resolve(reservation));
  });
}

/** Returns the replica's private key. It is created at the first start and never changes: the nodes pin it. */
export function loadOrCreateKey(folder: string): string {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const file = join(folder, 'key.pem');
  if (!existsSync(file)) writeFileAtomicallySync(file, generatePrivateKey());
  return readFileSync(file, 'utf8');
}
