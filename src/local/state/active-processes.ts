import { randomUUID } from 'node:crypto';
import { readdir, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { dropFailure } from '#core/errors.ts';
import { ignoreMissingFile } from '#io/system/file-errors.ts';
import { StateFolderUnwritable, writeInStateFolder } from './state-folder.ts';

const RENEW_MS = 1000;
/** A process that is idle, or was killed, stops counting after this time. */
const ACTIVE_MS = 3 * RENEW_MS;
const ABANDONED_MS = 60_000;

/**
 * Returns a function that marks this process as active in `folder`, and resolves to the number of active processes,
 * including this one. It uses the disk once a second. If the folder cannot be written, this process counts as the only one.
 */
export function createActivityCounter(folder: string): () => Promise<number> {
  const ownName = randomUUID();
  let count = Promise.resolve(1);
  let renewedAt = -Infinity;

  return () => {
    if (performance.now() - renewedAt < RENEW_MS) return count;

    renewedAt = performance.now();
    count = writeInStateFolder(folder, () => renewAndCount(folder, ownName))
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the count only divides a rate
      .catch(dropFailure(StateFolderUnwritable))
      .then((counted) => counted ?? 1);
    return count;
  };
}

async function renewAndCount(folder: string, ownName: string): Promise<number> {
  await writeFile(join(folder, ownName), '\n');
  // The file system's clock dates all the files, and may differ from this machine's.
  const { mtimeMs: now } = await stat(join(folder, ownName));

  let others = 0;
  for (const name of (await readdir(folder)).filter((each) => each !== ownName)) {
    const { mtimeMs = now - ACTIVE_MS } = (await stat(join(folder, name)).catch(ignoreMissingFile)) ?? {};
    const ageMs = Math.abs(now - mtimeMs);

    if (ageMs < ACTIVE_MS) others += 1;
    else if (ageMs > ABANDONED_MS) await rm(join(folder, name), { force: true });
  }
  return others + 1;
}
