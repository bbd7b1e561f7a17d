import { randomUUID } from 'node:crypto';
import { access, constants, type FileHandle, link, lstat, mkdir, open, readdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { succeeds } from '#io/async/succeeds.ts';
import { unpackTar } from '#io/compression/unpack.ts';
import { getWriteRemedy } from '#io/system/file-errors.ts';
import type { BaseContext } from '../../shared/context.ts';
import { FileExists, FileNotWritten } from '../../shared/system/new-file.ts';

/**
 * Writes a file that only its owner can read. Atomic, also after a kill, and never overwrites. Rejects with `FileExists` or
 * `FileNotWritten`.
 */
export async function writeSecretFile(
  path: string,
  bytes: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  await assertPathFree(path);
  await removeStaleTemporaryFiles(path);
  const unfinished = `${path}.unfinished-${randomUUID()}`;
  const file = await open(unfinished, 'wx', 0o600).catch((cause: unknown) => {
    throw new FileNotWritten(`${path} cannot be written`, 'Name another file with --to.', { cause });
  });
  try {
    await writeDurably(file, path, bytes, signal);
    await link(unfinished, path).catch((cause: NodeJS.ErrnoException) => {
      if (cause.code === 'EEXIST') throw createFileExistsError(path, { cause });
      throw new FileNotWritten(`${path} cannot be created`, 'Name a file on another file system with --to.', {
        cause,
      });
    });
  } finally {
    await rm(unfinished, { force: true });
  }
}

/**
 * Unpacks an archive into a new folder that only its owner can read, or into an empty one. The folder appears when all of its
 * files are there. Rejects with `FileExists`, `FileNotWritten` or `NotUnpacked`.
 */
export const unpackSecretFolder = (
  path: string,
  archive: AsyncIterable<Uint8Array>,
  { childEnv, signal }: BaseContext,
): Promise<void> => fillSecretFolder(path, (unfinished) => unpackTar(archive, unfinished, childEnv, signal));

/** Like `unpackSecretFolder`, but `fill` writes the files. If it rejects, or if `isWanted` refuses its result, none is left. */
export async function fillSecretFolder<T>(
  path: string,
  fill: (unfinished: string) => Promise<T>,
  isWanted: (result: T) => boolean = () => true,
): Promise<T> {
  await assertFolderAbsentOrEmpty(path);
  const unfinished = `${path}.unfinished-${randomUUID()}`;
  await removeStaleTemporaryFiles(path);
  await mkdir(unfinished, { recursive: true, mode: 0o700 }).catch((cause: unknown) => {
    throw new FileNotWritten(`${path} cannot be written`, 'Name another folder with --to.', { cause });
  });
  try {
    const result = await fill(unfinished);
    if (!isWanted(result)) return result;
    // Replaces an empty folder, and nothing else.
    await rename(unfinished, path).catch((cause: unknown) => {
      throw createFileExistsError(path, { cause });
    });
    return result;
  } finally {
    await rm(unfinished, { recursive: true, force: true });
  }
}

/**
 * Removes the temporary files of a killed run, which may contain unencrypted keys. If another run is writing the same
 * file now, that run fails: two runs cannot both create the file.
 */
async function removeStaleTemporaryFiles(path: string): Promise<void> {
  const folder = dirname(path);
  const start = `${basename(path)}.unfinished-`;
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only cleans up
  const names = await readdir(folder).catch(() => []);
  for (const name of names) if (name.startsWith(start)) await rm(join(folder, name), { force: true, recursive: true });
}

/** Rejects with `FileExists` unless the path is free or an empty folder. */
export async function assertFolderAbsentOrEmpty(path: string): Promise<void> {
  if ((await doesPathExist(path)) && !(await isEmptyFolder(path))) throw createFileExistsError(path);
}

const isEmptyFolder = (path: string): Promise<boolean> =>
  readdir(path).then(
    (names) => names.length === 0,
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the folder is then refused
    () => false,
  );

/** Rejects with `FileExists` if anything exists at `path`, and with `FileNotWritten` if its folder takes no new file. */
export async function assertPathFree(path: string): Promise<void> {
  if (await doesPathExist(path)) throw createFileExistsError(path);
  // With the dot, a file in place of the folder fails too.
  await access(`${dirname(path)}/.`, constants.W_OK).catch((cause: unknown) => {
    const remedy = getWriteRemedy(cause, 'Create its folder, or name another file with --to.');
    throw new FileNotWritten(`${path} cannot be written`, remedy, { cause });
  });
}

/** An early check that avoids needless decryption. Any error counts as absent: the later write reports it. */
const doesPathExist = (path: string): Promise<boolean> => succeeds(lstat(path));

const createFileExistsError = (path: string, options?: ErrorOptions) =>
  new FileExists(`${path} exists; it was left as it is`, 'Name another file with --to.', options);

async function writeDurably(
  file: FileHandle,
  path: string,
  bytes: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  const throwNotWritten = (cause: unknown): never => {
    throw new FileNotWritten(
      `${path} cannot be written completely; nothing of it was left`,
      'Free space there, or name a file on another disk with --to.',
      { cause },
    );
  };
  try {
    for await (const chunk of bytes) {
      signal.throwIfAborted();
      await file.writeFile(chunk).catch(throwNotWritten);
    }
    await file.sync().catch(throwNotWritten);
  } finally {
    await file.close();
  }
}
