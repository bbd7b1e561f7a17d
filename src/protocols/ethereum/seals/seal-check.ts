import type { Keccak } from '../blocks/keccak.ts';
import type { SealCheck } from '../export-range.ts';
import type { Consensus } from './consensus.ts';
import { sealErrorOf } from './errors.ts';
import { proveSeals } from './prove-seals.ts';
import { type SealReader, sealReaders } from './seal-reader.ts';

/**
 * Resolves to a function that makes a check, for blocks whose last hash is known. Unknown validators, as those of a contract,
 * are no reason to refuse them.
 */
export async function sealChecks(keccak: Keccak, consensus: Consensus): Promise<() => SealCheck> {
  const newReader = await sealReaders(keccak, consensus);
  return () => sealCheck(newReader(), consensus);
}

function sealCheck(reader: SealReader, consensus: Consensus): SealCheck {
  return {
    onHeader: reader.block,
    assertSealed() {
      const { reports } = proveSeals([{ problems: [], moreProblems: 0, seals: reader.spans() }], consensus, true);
      const wrong = reports.flatMap(({ problems }) => problems).map(sealErrorOf);
      const violation = wrong.find(({ kind }) => kind === 'violation');
      if (violation !== undefined) throw violation;
    },
  };
}
