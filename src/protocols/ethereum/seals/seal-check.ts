import { isSameJson } from '#core/canonical.ts';
import type { ValidatorState } from '#core/chain/validator-state.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { Keccak } from '../blocks/keccak.ts';
import type { OtherSealRules, SealCheck, SealRules } from '../export-range.ts';
import { type Consensus, parseConsensus } from './consensus.ts';
import { SealsWrong, toSealError } from './errors.ts';
import { createSealReaderFactory, type SealReader } from './seal-reader.ts';
import type { SpareThreadOptions } from './spare-threads.ts';
import { pickUsedRules } from './used-rules.ts';
import { verifySeals } from './verify-seals.ts';

/** The checks are for block ranges whose last hash is known. They accept validators that a contract selects. */
export async function createSealRules(
  keccak: Keccak,
  consensus: Consensus,
  threads?: SpareThreadOptions,
): Promise<SealRules> {
  const createReader = await createSealReaderFactory(keccak, consensus, threads);
  return {
    digest: hashConsensus(consensus),
    compareWith: (text) => compareConsensus(consensus, parseConsensus(tryParseJson(text))),
    createCheck: (earlier) => createSealCheck(createReader(), consensus, earlier),
  };
}

const hashConsensus = (consensus: Consensus): string => sha256(Buffer.from(JSON.stringify(consensus)));

function compareConsensus(current: Consensus, other: Consensus | undefined): OtherSealRules | undefined {
  if (other === undefined || hashConsensus(other) === hashConsensus(current)) return undefined;

  return {
    digest: hashConsensus(other),
    holds: (state, block) =>
      state.problem === undefined &&
      isSameJson(pickUsedRules(other, block, state), pickUsedRules(current, block, state)),
  };
}

function createSealCheck(reader: SealReader, consensus: Consensus, earlier: ValidatorState | undefined): SealCheck {
  const isBft = consensus.engine === 'bft';
  function verify() {
    const report = { problems: [], moreProblems: 0, seals: reader.getSpans() };
    const { reports, state } = verifySeals([report], consensus, true, earlier);
    return { state, errors: reports.flatMap(({ problems }) => problems).map(toSealError) };
  }
  return {
    onHeader: reader.readBlock,
    assertSealed() {
      const wrong = isBft ? verify().errors.find((error) => error instanceof SealsWrong) : undefined;
      if (wrong !== undefined) throw wrong;
    },
    getState() {
      const { state, errors } = verify();
      // With BFT, validators are unknown only where the headers contradict the genesis.
      const problem = earlier?.problem ?? errors.find(({ kind }) => isBft || kind === 'violation')?.message;
      return { ...state, ...(problem !== undefined && { problem }) };
    },
  };
}
