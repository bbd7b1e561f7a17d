import { createHash } from 'node:crypto';
import { LedgerholdError } from '#core/errors.ts';
import { openDecompressed } from '#io/compression/decompressed-file.ts';
import type { RuleChoice } from './blocks/hash-rules.ts';
import type { Keccak } from './blocks/keccak.ts';
import { createBlockSplitter } from './blocks/splitter.ts';
import { type BlockVerifier, createBlockVerifier } from './blocks/verify-blocks.ts';
import { ChainFileDamaged } from './errors.ts';
import type { ChainFileReport } from './report.ts';
import type { SealReader } from './seals/seal-reader.ts';

export interface VerifyFileOptions {
  readonly rule: RuleChoice;
  readonly keccak: Keccak;
  /** Makes a reader for the seals of one file. */
  readonly seals?: () => SealReader;
  /** Receives how many bytes of the (compressed) file were read since the last call. */
  readonly onRead?: (count: number) => void;
  /** Also computes the SHA-256 of the stored file. */
  readonly hash?: boolean;
}

/**
 * Verifies every block of one file: it must follow the one before it, and its body must match its header. The report
 * lists every problem. Throws `FileUnreadable` and `FileReadFailed`.
 */
export async function verifyChainFile(file: string, options: VerifyFileOptions): Promise<ChainFileReport> {
  const { compression, bytes } = await openDecompressed(file);
  const seals = options.seals?.();
  const verifier = createBlockVerifier(options.keccak, options.rule, seals?.readBlock);
  const hash = options.hash === true ? createHash('sha256') : undefined;

  const blocks = bytes((count, stored) => {
    hash?.update(stored);
    options.onRead?.(count);
  });
  const length = await feedVerifier(blocks, verifier);

  const report = { file, compression, bytes: length, ...verifier.report(), ...(seals && { seals: seals.getSpans() }) };
  // After a problem, the rest of the file may be unread.
  return hash === undefined || report.problems.length > 0 ? report : { ...report, sums: [hash.digest('hex')] };
}

/** Resolves to the number of bytes. If the file itself is damaged, reading stops and the damage is a problem. */
export async function feedVerifier(source: AsyncIterable<Uint8Array>, verifier: BlockVerifier): Promise<number> {
  const splitter = createBlockSplitter(verifier.block);
  let length = 0;
  try {
    for await (const bytes of source) {
      length += bytes.length;
      splitter.push(bytes);
    }
    splitter.end();
    if (length === 0) throw new ChainFileDamaged('the file is empty');
  } catch (error) {
    if (!isFileContentError(error)) throw error;
    verifier.problem(error);
  }
  return length;
}

/** Whether an error is about a file's content rather than about I/O. */
export const isFileContentError = (error: unknown): error is LedgerholdError =>
  error instanceof LedgerholdError && (error.kind === 'violation' || error.kind === 'unknown');
