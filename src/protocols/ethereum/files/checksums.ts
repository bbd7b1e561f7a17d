import { dirname, relative, resolve } from 'node:path';
import { defineError } from '#core/errors.ts';
import type { ByteReader } from '#io/compression/byte-reader.ts';
import { tapSha256 } from '#io/crypto/hash-stream.ts';
import type { HistoryProblem } from '../history.ts';

/** The files in a folder do not match that folder's checksum list. */
export const ChecksumsWrong = defineError('ChecksumsWrong', 'violation', (what: string) => [
  what,
  'Use another copy of the files. If the checksum list belongs to other files, leave it out.',
]);

/** A checksum list stored next to block files. */
export interface Checksums {
  readonly name: string;
  /** SHA-256, as hexadecimal digits. */
  readonly sums: readonly string[];
}

export interface HashedFile {
  readonly name: string;
  /** SHA-256 of the file, then of each part if it is split. Empty if damage prevented reading it to the end. */
  readonly sums: readonly string[];
}

/** A line of `geth export-history` (`0x…`), of `sha256sum` (`… file`), or of `shasum --tag` and `openssl` (`SHA256 (file) = …`). */
const FIRST_LINE = /^(?:(?:0x)?[0-9a-f]{64}\s|(?:0x)?[0-9a-f]{64}$|SHA(?:2-)?256 ?\()/i;
const SUM = /(?:^(?:0x)?|= ?)([0-9a-f]{64})(?=\s|$)/i;

/** Size limit of a checksum list: enough for the lines of 20,000 files. */
const MAX_LIST_BYTES = 4 * 1024 * 1024;

export const isChecksumList = (head: Buffer): boolean => FIRST_LINE.test(head.toString('latin1'));

export async function readChecksumList(content: ByteReader, name: string): Promise<Checksums> {
  const text = await content.peekAtMost(MAX_LIST_BYTES + 1);
  if (text.length > MAX_LIST_BYTES) throw new ChecksumsWrong('the list is larger than 4 MiB');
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
export function withSha256(source: AsyncIterable<Uint8Array>): {
  readonly bytes: AsyncGenerator<Uint8Array>;
  /** Undefined until the last byte was read. */
  sha256(): string | undefined;
} {
  let sum: string | undefined;
  return { bytes: tapSha256(source, (digest) => (sum = digest)), sha256: () => sum };
}

/**
 * Compares files with the checksum lists in their folder or its nearest ancestor. File names in the lists are ignored,
 * because geth writes none. Missing files are reported as a problem of the last file.
 */
export function findChecksumProblems(lists: readonly Checksums[], files: readonly HashedFile[]): HistoryProblem[] {
  const byFolder = Map.groupBy(lists, ({ name }) => resolve(dirname(name)));
  const deepestFirst = [...byFolder.keys()].toSorted((a, b) => b.length - a.length);
  const listed = Map.groupBy(files, ({ name }) => deepestFirst.find((folder) => isInsideFolder(folder, name)));
  return [...byFolder].flatMap(([folder, folderLists]) =>
    findUnlistedOrMissingFiles(folderLists, listed.get(folder) ?? [], files.at(-1)),
  );
}

const isInsideFolder = (folder: string, filePath: string): boolean =>
  !relative(folder, resolve(filePath)).startsWith('..');

function findUnlistedOrMissingFiles(
  lists: readonly Checksums[],
  files: readonly HashedFile[],
  fileToBlameForMissing = files.at(-1),
): HistoryProblem[] {
  const names = lists.map(({ name }) => name).join(', ');
  const listed = new Set(lists.flatMap(({ sums }) => sums));
  const unlisted = files.filter(({ sums: [fileSum = '', ...partSums] }) => {
    return !listed.has(fileSum) && !(partSums.length > 0 && partSums.every((chunk) => listed.has(chunk)));
  });
  const present = new Set(files.flatMap(({ sums }) => sums));
  // An unlisted file may be a listed file whose content changed, so it is not also counted as missing.
  const missing = [...listed].filter((sum) => !present.has(sum)).length - unlisted.length;
  const problems = unlisted.flatMap(({ name, sums: [sum] }) =>
    sum === undefined ? [] : [createChecksumProblem(name, `its SHA-256 is ${sum}, which ${names} does not have`)],
  );
  if (fileToBlameForMissing === undefined || missing <= 0) return problems;
  const description = `files are missing: ${names} has ${missing} more than there are`;
  return [...problems, createChecksumProblem(fileToBlameForMissing.name, description)];
}

function createChecksumProblem(file: string, description: string): HistoryProblem {
  const { name, message } = new ChecksumsWrong(description);
  return { file, error: name, text: message };
}
