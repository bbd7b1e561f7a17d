import { storedBytes } from '../../../io/decompressed-file.ts';
import { blockVerifier } from '../blocks/verify-blocks.ts';
import type { ChainFileReport } from '../report.ts';
import { type VerifyFileOptions, verifyStream } from '../verify-file.ts';
import { type Checksums, checksumProblems, type HashedFile, hashed } from './checksums.ts';
import { type GivenFile, joined, partsOf } from './parts.ts';

export interface GivenFileOptions extends VerifyFileOptions {
  /** Whether the reports need the file's SHA-256. */
  readonly hash: boolean;
}

/**
 * Verifies every block of a file as a person has it. An archive gives a report for each file in it, and may have a list of
 * their checksums.
 */
export async function verifyGivenFile(
  { name: given, pieces }: GivenFile,
  { keccak, rule, seals: newSeals, onRead = () => {}, hash }: GivenFileOptions,
): Promise<ChainFileReport[]> {
  const reports: ChainFileReport[] = [];
  const lists: Checksums[] = [];
  const files: HashedFile[] = [];
  const passed = (bytes: AsyncIterable<Uint8Array>) => (hash ? hashed(bytes) : { bytes, sha256: () => undefined });
  const stored = pieces.map((piece) => passed(storedBytes(piece, onRead)));
  const [first] = stored;
  const whole = first !== undefined && stored.length === 1 ? first : passed(joined(stored.map(({ bytes }) => bytes)));
  for await (const part of partsOf(whole.bytes, given, keccak)) {
    if ('sums' in part) {
      lists.push(part);
      continue;
    }
    const seals = newSeals?.();
    const verifier = blockVerifier(keccak, rule, seals?.block);
    const bytes = await verifyStream(part.blocks, verifier);
    const { name, compression } = part;
    reports.push({ file: name, compression, bytes, ...verifier.report(), ...(seals && { seals: seals.spans() }) });
    files.push({ name, sums: sumsOf(part) });
  }
  const wrong = Map.groupBy(checksumProblems(lists, files), (problem) => problem.file);
  const sums = sumsOf(whole, ...(stored.length === 1 ? [] : stored));
  return reports.map((report) => ({
    ...report,
    problems: [...(wrong.get(report.file) ?? []).map(({ file: _, ...problem }) => problem), ...report.problems],
    ...(sums.length > 0 && { sums }),
  }));
}

const sumsOf = (...streams: readonly { readonly sha256?: () => string | undefined }[]): string[] =>
  streams.flatMap(({ sha256 }) => sha256?.() ?? []);
