import type { Keccak } from '../blocks/keccak.ts';
import type { SealCheck } from '../export-range.ts';
import type { Consensus } from './consensus.ts';
import { toSealError } from './errors.ts';
import { createSealReaderFactory, type SealReader } from './seal-reader.ts';
import type { SpareThreadOptions } from './spare-threads.ts';
import { verifySeals } from './verify-seals.ts';

/**
 * The checks are for block ranges whose last hash is known. They accept blocks whose validators are unknown, such as
 * validators selected by a contract.
 */
export async function createSealCheckFactory(
  keccak: Keccak,
  consensus: Consensus,
  threads?: SpareThreadOptions,
): Promise<() => SealCheck> {
  const createReader = await createSealReaderFactory(keccak, consensus, threads);
  return () => createSealCheck(createReader(), consensus);
}

function createSealCheck(reader: SealReader, consensus: Consensus): SealCheck {
  return {
    onHeader: reader.readBlock,
    assertSealed() {
      const { reports } = verifySeals([{ problems: [], moreProblems: 0, seals: reader.getSpans() }], consensus, true);
      const errors = reports.flatMap(({ problems }) => problems).map(toSealError);
      const violation = errors.find(({ kind }) => kind === 'violation');
      if (violation !== undefined) throw violation;
    },
  };
}
