import { MAX_DAMAGED_TAR_FILES } from '#core/parsing/input-limits.ts';
import { streamRawFileBytes } from '#io/compression/decompressed-file.ts';
import { ArchiveDamaged } from '#io/compression/tar.ts';
import { createBlockVerifier } from '../blocks/verify-blocks.ts';
import type { ChainFileReport } from '../report.ts';
import { feedVerifier, type VerifyFileOptions } from '../verify-file.ts';
import { type Checksums, findChecksumProblems, type HashedFile, withSha256 } from './checksums.ts';
import { concatStreams, type InputFile, readFileParts } from './parts.ts';

export interface InputFileOptions extends VerifyFileOptions {
  /** Whether the reports need the file's SHA-256. */
  readonly hash: boolean;
}

/**
 * Verifies every block of a user-supplied file. A tar archive yields one report per entry, and may contain a checksum
 * list for its entries.
 */
export async function verifyInputFile(
  { name: inputName, paths }: InputFile,
  { keccak, rule, seals: newSeals, onRead = () => {}, hash }: InputFileOptions,
): Promise<ChainFileReport[]> {
  const reports: ChainFileReport[] = [];
  const lists: Checksums[] = [];
  const files: HashedFile[] = [];
  let damaged = 0;
  const withOptionalHash = (bytes: AsyncIterable<Uint8Array>) =>
    hash ? withSha256(bytes) : { bytes, sha256: () => undefined };
  const stored = paths.map((path) => withOptionalHash(streamRawFileBytes(path, onRead)));
  const [first] = stored;
  const joined =
    first !== undefined && stored.length === 1
      ? first
      : withOptionalHash(concatStreams(stored.map(({ bytes }) => bytes)));
  for await (const part of readFileParts(joined.bytes, inputName, keccak)) {
    if ('sums' in part) {
      lists.push(part);
      continue;
    }
    const seals = newSeals?.();
    const verifier = createBlockVerifier(keccak, rule, seals?.readBlock);
    const bytes = await feedVerifier(part.blocks, verifier);
    const { name, compression } = part;
    if (verifier.getFirstProblem() !== undefined) damaged += 1;
    if (damaged > MAX_DAMAGED_TAR_FILES)
      verifier.problem(
        new ArchiveDamaged(`more than ${MAX_DAMAGED_TAR_FILES} files are damaged; the rest was not read`),
      );
    reports.push({ file: name, compression, bytes, ...verifier.report(), ...(seals && { seals: seals.getSpans() }) });
    files.push({ name, sums: collectChecksums(part) });
    // Checksums are not compared, because the files that were not read would count as missing.
    if (damaged > MAX_DAMAGED_TAR_FILES) return reports;
  }
  const problemsByFile = Map.groupBy(findChecksumProblems(lists, files), (problem) => problem.file);
  const sums = collectChecksums(joined, ...(stored.length === 1 ? [] : stored));
  return reports.map((report) => ({
    ...report,
    problems: [
      ...(problemsByFile.get(report.file) ?? []).map(({ file: _, ...problem }) => problem),
      ...report.problems,
    ],
    ...(sums.length > 0 && { sums }),
  }));
}

const collectChecksums = (...streams: readonly { readonly sha256?: () => string | undefined }[]): string[] =>
  streams.flatMap(({ sha256 }) => sha256?.() ?? []);
