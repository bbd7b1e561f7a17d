import { closeSync, constants, copyFileSync, fdatasyncSync, openSync, readSync, writeSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

/*
 * Large files beside a journal. While a disk stores or frees much at once, it syncs no write of a node, so everything here is
 * done in steps.
 */

/** Bytes that are stored at once. */
const STORED = 4 * 1024 * 1024;
/** Bytes that are freed at once, and milliseconds until the next. */
const FREED = { bytes: 16 * 1024 * 1024, pause: 20 } as const;

/** Copies to a new file. Where the file system can, both share their blocks. */
export function copyInSteps(from: string, to: string): void {
  try {
    copyFileSync(from, to, constants.COPYFILE_FICLONE_FORCE);
    return;
  } catch {
    // It cannot. Another failure comes again below.
  }
  const source = openSync(from, 'r');
  const target = openSync(to, 'w', 0o600);
  try {
    const piece = Buffer.allocUnsafe(STORED);
    for (let read = readSync(source, piece); read > 0; read = readSync(source, piece)) {
      for (let written = 0; written < read; ) written += writeSync(target, piece, written, read - written);
      fdatasyncSync(target);
    }
  } finally {
    closeSync(source);
    closeSync(target);
  }
}

/**
 * Passes on what a database is made of, and syncs its file now and then. SQLite loses its locks on the file at the end: nobody
 * else may use it.
 */
export function* syncingInSteps<Piece extends { readonly bytes: Uint8Array }>(
  pieces: Iterable<Piece>,
  file: string,
): Generator<Piece> {
  const fd = openSync(file, 'a', 0o600);
  try {
    let passed = 0;
    for (const piece of pieces) {
      yield piece;
      passed += piece.bytes.length;
      if (passed < STORED) continue;
      fdatasyncSync(fd);
      passed = 0;
    }
  } finally {
    closeSync(fd);
  }
}

/** The file loses its name at once. Whoever still reads it has to look whether it has one: it is cut. */
export async function removeInSteps(file: string): Promise<void> {
  await using handle = await open(file, 'r+');
  await rm(file);
  for (let { size } = await handle.stat(); size > FREED.bytes; await sleep(FREED.pause)) {
    size -= FREED.bytes;
    await handle.truncate(size);
  }
}
