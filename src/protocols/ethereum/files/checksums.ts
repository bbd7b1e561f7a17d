import { createHash } from 'node:crypto';
import { dirname, relative, resolve } from 'node:path';
import { defineError } from '../../../core/errors.ts';
import type { ByteReader } from '../../../io/compression/byte-reader.ts';
import type { HistoryProblem } from '../history.ts';

/** The files of a folder are not those that a list of checksums beside them names. */
export const ChecksumsWrong = defineError('ChecksumsWrong', 'violation', (what: string) => [
  what,
  'Use another copy of the files. If the list is of other files, give the files without it.',
]);

/** A list of checksums, as it lies beside files of blocks. */
export interface Checksums {
  readonly name: string;
  /** SHA-256, as hexadecimal digits. */
  readonly sums: readonly string[];
}

export interface HashedFile {
  readonly name: string;
  /** Its SHA-256, then those of its pieces if it has several. Empty if it was not read to its end, because it is damaged. */
  readonly sums: readonly string[];
}

/** A line of `geth export-history` (`0x…`), of `sha256sum` (`… file`), or of `shasum --tag` and `openssl` (`SHA256 (file) = …`). */
const FIRST_LINE = /^(?:(?:0x)?[0-9a-f]{64}\s|(?:0x)?[0-9a-f]{64}$|SHA(?:2-)?256 ?\()/i;
const SUM = /(?:^(?:0x)?|= ?)([0-9a-f]{64})(?=\s|$)/i;

/** Enough for 20,000 files. */
const MOST_BYTES = 4 * 1024 * 1024;

export const areChecksums = (head: Buffer): boolean => FIRST_LINE.test(head.toString('latin1'));

export async function readChecksums(content: ByteReader, name: string): Promise<Checksums> {
  const text = await content.look(MOST_BYTES + 1);
  if (text.length > MOST_BYTES) throw new ChecksumsWrong('the list is larger than 4 MiB');
  const lines = text
    .toString('latin1')
    .split(/\r?\n/)
    .filter((line) => line.trim() !== '');
  const sums = lines.map((line, at) => {
    const sum = SUM.exec(line)?.[1];
    if (sum === undefined) throw new ChecksumsWrong(`line ${at + 1} has no SHA-256`);
    return sum.toLowerCase();
  });
  return { name, sums };
}

/** Passes bytes on and hashes them. */
export function hashed(source: AsyncIterable<Uint8Array>): {
  readonly bytes: AsyncGenerator<Uint8Array>;
  /** Undefined until the last byte was read. */
  sha256(): string | undefined;
} {
  const hash = createHash('sha256');
  let sum: string | undefined;
  async function* bytes(): AsyncGenerator<Uint8Array> {
    for await (const piece of source) {
      hash.update(piece);
      yield piece;
    }
    sum = hash.digest('hex');
  }
  return { bytes: bytes(), sha256: () => sum };
}

/**
 * Compares files with the lists of checksums in their folder, or in the nearest folder above it. Names in the lists do not
 * count, because geth writes none. If files are missing, the last one has the problem.
 */
export function checksumProblems(lists: readonly Checksums[], files: readonly HashedFile[]): HistoryProblem[] {
  const byFolder = Map.groupBy(lists, ({ name }) => resolve(dirname(name)));
  const deepestFirst = [...byFolder.keys()].toSorted((a, b) => b.length - a.length);
  const listed = Map.groupBy(files, ({ name }) => deepestFirst.find((folder) => isIn(folder, name)));
  return [...byFolder].flatMap(([folder, beside]) => folderProblems(beside, listed.get(folder) ?? [], files.at(-1)));
}

const isIn = (folder: string, name: string): boolean => !relative(folder, resolve(name)).startsWith('..');

function folderProblems(
  lists: readonly Checksums[],
  files: readonly HashedFile[],
  last = files.at(-1),
): HistoryProblem[] {
  const names = lists.map(({ name }) => name).join(', ');
  const listed = new Set(lists.flatMap(({ sums }) => sums));
  const others = files.filter(({ sums: [whole = '', ...pieces] }) => {
    return !listed.has(whole) && !(pieces.length > 0 && pieces.every((piece) => listed.has(piece)));
  });
  const there = new Set(files.flatMap(({ sums }) => sums));
  // Each other file may be one that the list has with another content.
  const missing = [...listed].filter((sum) => !there.has(sum)).length - others.length;
  return [
    ...others.flatMap(({ name, sums: [sum] }) =>
      sum === undefined ? [] : [problemOf(name, `its SHA-256 is ${sum}, which ${names} does not have`)],
    ),
    ...(last !== undefined && missing > 0
      ? [problemOf(last.name, `files are missing: ${names} has ${missing} more than there are`)]
      : []),
  ];
}

function problemOf(file: string, what: string): HistoryProblem {
  const { name, message } = new ChecksumsWrong(what);
  return { file, error: name, text: message };
}
