import type { Keccak } from '../blocks/keccak.ts';
import type { SealCheck } from '../export-range.ts';
import type { Consensus } from './consensus.ts';
import { sealErrorOf } from './errors.ts';
import { proveSeals } from './prove-seals.ts';
import { type SealReader, sealReaders } from './seal-reader.ts';

/**
 * The checks are for block ranges whose last hash is known. They accept blocks whose validators are unknown, such as
 * validators selected by a contract.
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
