import type { LedgerholdError } from '../../../core/errors.ts';
import type { ChainFileReport, ChainProblem } from '../report.ts';
import { type Consensus, quorumOf, startsEpoch } from './consensus.ts';
import { SealsWrong, ValidatorsUnknown, ValidatorsWrong } from './errors.ts';
import type { SealGroup, SealProtocol, SealSpan } from './spans.ts';
import { type Validators, validatorsFrom } from './validators.ts';

/** Consecutive blocks with the same validators. */
export interface CommittedRange {
  readonly from: number;
  to: number;
  readonly protocol: SealProtocol;
  /** Sorted. Null if the headers do not determine the validators. */
  readonly validators: readonly string[] | null;
  readonly quorum: number | null;
  /** The genesis lets a contract select the validators, so signers cannot be checked against a known list. */
  readonly byContract?: true;
  /** Fewest and most seals of a block. */
  least: number;
  most: number;
  /** How many blocks each key has sealed. */
  readonly sealed: Record<string, number>;
}

export interface SealProof<Report = ChainFileReport> {
  readonly ranges: readonly CommittedRange[];
  /** The same reports, with the problems of their seals. */
  readonly reports: readonly Report[];
}

type SealReport = Pick<ChainFileReport, 'problems' | 'moreProblems' | 'seals'>;

const PROBLEMS_KEPT = 16;

/**
 * Checks each block's signers against the active validators. The reports must be in block order. `trusted`: the last
 * block's hash is known, so the first headers can be trusted for the initial validator list.
 */
export function proveSeals<Report extends SealReport>(
  reports: readonly Report[],
  consensus: Consensus,
  trusted: boolean,
): SealProof<Report> {
  const walk = sealWalk(consensus, trusted);
  const proven = reports.map((report) => {
    const found = (report.seals ?? []).flatMap((span) => walk.span(span));
    return {
      ...report,
      problems: [...report.problems, ...found.slice(0, PROBLEMS_KEPT)],
      moreProblems: report.moreProblems + Math.max(0, found.length - PROBLEMS_KEPT),
    };
  });
  return { ranges: walk.ranges, reports: proven };
}

function sealWalk(consensus: Consensus, trusted: boolean) {
  const ranges: CommittedRange[] = [];
  let validators: Validators | undefined;
  /** Whether votes before the first known validators may still count. */
  let votesMissing = false;
  /** Reports unknown validators only once, not for each span. */
  let toldUnknown = false;
  /** Blocks of the genesis's validator overrides that the headers have adopted. */
  const taken = new Set<number>();
  /** Former validators, and the first block without them. */
  const left = new Map<string, number>();
  /** Clique: the last block of each signer. */
  const signed = new Map<string, number>();

  function replace(next: readonly string[], number: number): void {
    for (const one of validators?.inForce ?? []) if (!next.includes(one)) left.set(one, number);
    validators = validatorsFrom(next);
  }

  function unknown(number: number, text: string): ChainProblem[] {
    validators = undefined;
    if (toldUnknown) return [];
    toldUnknown = true;
    return [problemAt(number, new ValidatorsUnknown(text))];
  }

  /** Finds the validators of a span, and compares them with those that its headers list. */
  function enter({ first, protocol, listed, byContract }: SealSpan): ChainProblem[] {
    const isBelieved = first === 0 || trusted || ranges.at(-1)?.byContract === true;
    if (byContract) {
      validators = undefined;
      return [];
    }
    const set = consensus.sets.find(
      // The override takes effect at this block in Besu, and at the next block in GoQuorum.
      ({ block, validators: given }) =>
        (block === first || block === first - 1) && !taken.has(block) && sameSet(listed, new Set(given)),
    );
    if (set !== undefined) taken.add(set.block);
    if (validators === undefined && first === 1 && consensus.validators.length > 0) {
      validators = validatorsFrom(consensus.validators);
    }
    if (set !== undefined || (validators === undefined && listed.length > 0 && isBelieved)) {
      votesMissing = set === undefined && first > 0;
      replace(listed, first);
    }
    if (protocol !== 'clique' && listed.length === 0) {
      // With contract-selected validators, block 0 lists none, and the contract applies from block 1 at the earliest.
      if (first === 0) return [];
      return unknown(first, 'its header lists no validators, and the genesis names no contract for them at this block');
    }
    if (validators === undefined) {
      return unknown(first, 'the validators of this block follow from earlier blocks, which are not in these files');
    }
    toldUnknown = false;
    if (startsEpoch(consensus, first)) votesMissing = false;
    if (listed.length === 0 || sameSet(listed, validators.inForce)) return [];
    const text = difference(listed, validators.inForce);
    replace(listed, first);
    return votesMissing ? [] : [problemAt(first, new ValidatorsWrong(text))];
  }

  /** Reports validator overrides in the genesis that the headers did not adopt. */
  function ignored({ first, last, protocol, listed, byContract }: SealSpan): ChainProblem[] {
    if (protocol === 'clique' || byContract) return [];
    return consensus.sets.flatMap(({ block, validators: given }) => {
      if (block + 1 < first || block + 1 > last || taken.has(block) || sameSet(listed, new Set(given))) return [];
      return [problemAt(block + 1, new ValidatorsUnknown('the genesis sets other validators than its header lists'))];
    });
  }

  function count({ first, last, protocol, groups, sealed, byContract }: SealSpan): void {
    const inForce = validators && [...validators.inForce].toSorted();
    const quorum =
      inForce === undefined ? null : protocol === 'clique' ? 1 : quorumOf(consensus, first, inForce.length);
    const before = ranges.at(-1);
    const same =
      before?.to === first - 1 &&
      before.protocol === protocol &&
      before.quorum === quorum &&
      (before.byContract === true) === byContract &&
      String(before.validators) === String(inForce ?? null);
    const range: CommittedRange = same
      ? before
      : {
          from: first,
          to: last,
          protocol,
          validators: inForce ?? null,
          quorum,
          least: Infinity,
          most: 0,
          sealed: {},
          ...(byContract && { byContract }),
        };
    if (!same) ranges.push(range);
    range.to = last;
    const counts = (key: string) => key !== '' && (inForce?.includes(key) ?? true);
    for (const { signers } of groups) {
      const { size } = new Set(signers.filter(counts));
      range.least = Math.min(range.least, size);
      range.most = Math.max(range.most, size);
    }
    for (const [key, blocks] of Object.entries(sealed)) {
      if (counts(key)) range.sealed[key] = (range.sealed[key] ?? 0) + blocks;
    }
  }

  function wrong(group: SealGroup, { protocol, byContract }: SealSpan): string | undefined {
    // The contract's validators are unknown, so only require at least one seal, each a valid signature by a different
    // key.
    if (byContract) return bftWrong(group, new Set([group.proposer, ...group.signers]), left, 1);
    if (validators === undefined) return undefined;
    const { inForce } = validators;
    if (protocol === 'clique') return cliqueWrong(group, inForce, left, signed);
    return bftWrong(group, inForce, left, quorumOf(consensus, group.first, inForce.size));
  }

  return {
    ranges,
    span(span: SealSpan): ChainProblem[] {
      const { first, last, protocol, groups, vote } = span;
      if (protocol === 'none') return first === 0 ? [] : unsealed(first, consensus);
      const problems = [...enter(span), ...ignored(span)];
      if (first === 0) return problems;
      count(span);
      for (const group of groups) {
        const text = wrong(group, span);
        if (text !== undefined) problems.push(problemAt(group.first, new SealsWrong(`${text}${others(group)}`)));
      }
      for (const { proposer, last: at } of groups) signed.set(proposer, Math.max(at, signed.get(proposer) ?? 0));
      // Only a span's last block has a vote, so the epoch reset comes before that vote.
      if (span.startsEpoch) {
        validators?.startEpoch();
        votesMissing = false;
      }
      if (vote === undefined || validators === undefined) return problems;
      const before = [...validators.inForce];
      validators.vote(vote);
      for (const one of before) if (!validators.inForce.has(one)) left.set(one, last + 1);
      return problems;
    },
  };
}

const problemAt = (block: number, { name, message }: LedgerholdError): ChainProblem => ({
  ...{ error: name, text: message, block },
});

const others = ({ blocks, last, isMixed }: SealGroup): string =>
  blocks === 1 ? '' : `; ${isMixed ? 'wrong seals also' : 'the same'} in ${blocks - 1} more blocks, up to ${last}`;

function unsealed(number: number, { engine, merges }: Consensus): ChainProblem[] {
  if (engine === 'none') return [];
  if (merges)
    return [problemAt(number, new ValidatorsUnknown('it has no seal: the chain may use proof of stake here'))];
  return [problemAt(number, new SealsWrong('it has no seals, but the genesis says that validators seal each block'))];
}

/** Describes the most informative problem with a block's BFT seals. Undefined if the seals are valid. */
function bftWrong(
  { proposer, signers, otherRound }: SealGroup,
  inForce: ReadonlySet<string>,
  left: ReadonlyMap<string, number>,
  quorum: number,
): string | undefined {
  const known = new Set(signers.filter((signer) => inForce.has(signer)));
  if (signers.length === 0) return 'it has no committed seals';
  if (otherRound !== undefined) return `its seals are for round ${otherRound}, not for the round in its header`;
  if (signers.includes('')) return 'one of its seals is not a valid signature';
  const stranger = signers.find((signer) => !inForce.has(signer));
  if (stranger !== undefined) return `it has a seal by ${strangerText(stranger, left)}`;
  const twice = signers.find((signer, at) => signer === signers[at + 1]);
  if (twice !== undefined) return `${twice} has sealed it twice`;
  if (known.size < quorum) return `${known.size} of ${inForce.size} validators have committed it, and ${quorum} must`;
  return inForce.has(proposer) ? undefined : `it was proposed by ${strangerText(proposer, left)}`;
}

/** In Clique, a signer may seal only one of any floor(N / 2) + 1 consecutive blocks. */
function cliqueWrong(
  { proposer, since, first }: SealGroup,
  inForce: ReadonlySet<string>,
  left: ReadonlyMap<string, number>,
  signed: ReadonlyMap<string, number>,
): string | undefined {
  if (proposer === '') return 'its seal is not a valid signature';
  if (!inForce.has(proposer)) return `it is sealed by ${strangerText(proposer, left)}`;
  const pause = Math.floor(inForce.size / 2) + 1;
  const waited = since ?? first - (signed.get(proposer) ?? -Infinity);
  return waited < pause
    ? `${proposer} sealed block ${first - waited} and may seal again ${pause} blocks later`
    : undefined;
}

function strangerText(address: string, left: ReadonlyMap<string, number>): string {
  const since = left.get(address);
  if (address === '') return 'nobody: the seal is not a valid signature';
  return since === undefined
    ? `${address}, which is not a validator`
    : `${address}, not a validator since block ${since}`;
}

const sameSet = (one: readonly string[], other: ReadonlySet<string>): boolean =>
  one.length === other.size && new Set(one).size === other.size && one.every((each) => other.has(each));

function difference(listed: readonly string[], inForce: ReadonlySet<string>): string {
  const added = listed.filter((one) => !inForce.has(one));
  const missing = [...inForce].filter((one) => !listed.includes(one));
  if (added.length + missing.length === 0) return 'it lists a validator twice';
  return [
    ...(added.length === 0 ? [] : [`it lists ${added.join(', ')}, not voted in`]),
    ...(missing.length === 0 ? [] : [`it leaves out ${missing.join(', ')}, not voted out`]),
  ].join('; ');
}
