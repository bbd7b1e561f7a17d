import type { ValidatorState } from '../../../core/chain/validator-state.ts';
import { sha256 } from '../../../io/digest.ts';
import type { Keccak } from '../blocks/keccak.ts';
import type { SealCheck, SealRules } from '../export-range.ts';
import type { Consensus } from './consensus.ts';
import { toSealError } from './errors.ts';
import { createSealReaderFactory, type SealReader } from './seal-reader.ts';
import type { SpareThreadOptions } from './spare-threads.ts';
import { verifySeals } from './verify-seals.ts';

/**
 * The checks are for block ranges whose last hash is known. They accept blocks whose validators are unknown, such as
 * validators selected by a contract. Undefined for a chain without seals.
 */
export async function createSealRules(
  keccak: Keccak,
  consensus: Consensus,
  threads?: SpareThreadOptions,
): Promise<SealRules | undefined> {
  if (consensus.engine === 'none') return undefined;
  const createReader = await createSealReaderFactory(keccak, consensus, threads);
  return {
    digest: sha256(Buffer.from(JSON.stringify(consensus))),
    createCheck: (earlier) => createSealCheck(createReader(), consensus, earlier),
  };
}

function createSealCheck(reader: SealReader, consensus: Consensus, earlier: ValidatorState | undefined): SealCheck {
  return {
    onHeader: reader.readBlock,
    assertSealed() {
      const report = { problems: [], moreProblems: 0, seals: reader.getSpans() };
      const { reports, state } = verifySeals([report], consensus, true, earlier);
      const errors = reports.flatMap(({ problems }) => problems).map(toSealError);
      const violation = errors.find(({ kind }) => kind === 'violation');
      if (violation !== undefined) throw violation;
      return state;
    },
  };
}
