import { constants, copyFileSync, fdatasyncSync, readSync, writeSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { openDescriptor } from './files.ts';

/*
 * Operations on large files that share a disk with the journal. Writing or freeing much data at once would delay the
 * syncs of the nodes' writes, so everything here is done in small steps.
 */

/** Bytes written between two syncs. */
const SYNC_STEP_BYTES = 4 * 1024 * 1024;
/** Bytes freed per truncation, and the pause in milliseconds between truncations. */
const TRUNCATE_STEP = { bytes: 16 * 1024 * 1024, pause: 20 } as const;

/** Copies to a new file, with a reflink if the file system supports it. */
export function copyFileWithPeriodicSync(from: string, to: string): void {
  try {
    copyFileSync(from, to, constants.COPYFILE_FICLONE_FORCE);
    return;
  } catch {
    // No reflink support. Any other failure will recur in the plain copy below.
  }
  using source = openDescriptor(from, 'r');
  using target = openDescriptor(to, 'w');
  const chunk = Buffer.allocUnsafe(SYNC_STEP_BYTES);
  for (let read = readSync(source.fd, chunk); read > 0; read = readSync(source.fd, chunk)) {
    for (let written = 0; written < read;) written += writeSync(target.fd, chunk, written, read - written);
    fdatasyncSync(target.fd);
  }
}

/**
 * Passes through the chunks that a database is built from, and periodically syncs its file. Closing the descriptor at
 * the end drops SQLite's locks on the file, so nothing else may use it.
 */
export function* withPeriodicSync<Chunk extends { readonly bytes: Uint8Array }>(
  chunks: Iterable<Chunk>,
  file: string,
): Generator<Chunk> {
  using database = openDescriptor(file, 'a');
  let passed = 0;
  for (const chunk of chunks) {
    yield chunk;
    passed += chunk.bytes.length;
    if (passed < SYNC_STEP_BYTES) continue;
    fdatasyncSync(database.fd);
    passed = 0;
  }
}

/** Unlinks the file, then truncates it gradually. A reader with an open handle must check that it is still linked. */
export async function removeGradually(file: string): Promise<void> {
  await using handle = await open(file, 'r+');
  await rm(file);
  for (let { size } = await handle.stat(); size > TRUNCATE_STEP.bytes; await sleep(TRUNCATE_STEP.pause)) {
    size -= TRUNCATE_STEP.bytes;
    await handle.truncate(size);
  }
}
