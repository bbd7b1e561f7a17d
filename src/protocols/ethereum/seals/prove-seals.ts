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
  /** Sorted. Null if headers do not tell them. */
  readonly validators: readonly string[] | null;
  readonly quorum: number | null;
  /** A contract names the validators, as the genesis says. Seals are then held against nobody. */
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
 * Holds the signers of each block against the validators in force. The reports must be in the order of their blocks.
 * `trusted`: the hash of the last block is known, so that headers may say who the first validators were.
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
  /** The reason is given once, not for each span. */
  let toldUnknown = false;
  /** Blocks at which headers took over the validators that the genesis sets. */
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
      // In force from this block in Besu, from the next one in GoQuorum.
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
      // A contract's network has nobody in block 0, and switches to it with block 1 at the earliest.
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

  /** Validators that the genesis sets, and that headers do not take over. */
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
    // Whoever the contract names, a block needs a seal, and each must be another key's signature.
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
      // Only the last block has a vote, so an epoch's start comes before it.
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

/** What is wrong with the seals of a block, the most telling first. */
function bftWrong(
  { proposer, signers, otherRound }: SealGroup,
  inForce: ReadonlySet<string>,
  left: ReadonlyMap<string, number>,
  quorum: number,
): string | undefined {
  const known = new Set(signers.filter((signer) => inForce.has(signer)));
  if (signers.length === 0) return 'it has no committed seals';
  if (otherRound !== undefined) return `its seals are for round ${otherRound}, not for the round in its header`;
  if (signers.includes('')) return 'one of its seals is no signature';
  const stranger = signers.find((signer) => !inForce.has(signer));
  if (stranger !== undefined) return `it has a seal by ${strangerText(stranger, left)}`;
  const twice = signers.find((signer, at) => signer === signers[at + 1]);
  if (twice !== undefined) return `${twice} has sealed it twice`;
  if (known.size < quorum) return `${known.size} of ${inForce.size} validators have committed it, and ${quorum} must`;
  return inForce.has(proposer) ? undefined : `it was proposed by ${strangerText(proposer, left)}`;
}

/** In Clique a signer must leave out half of the others' blocks. */
function cliqueWrong(
  { proposer, since, first }: SealGroup,
  inForce: ReadonlySet<string>,
  left: ReadonlyMap<string, number>,
  signed: ReadonlyMap<string, number>,
): string | undefined {
  if (proposer === '') return 'its seal is no signature';
  if (!inForce.has(proposer)) return `it is sealed by ${strangerText(proposer, left)}`;
  const pause = Math.floor(inForce.size / 2) + 1;
  const waited = since ?? first - (signed.get(proposer) ?? -Infinity);
  return waited < pause
    ? `${proposer} sealed block ${first - waited} and may seal again ${pause} blocks later`
    : undefined;
}

function strangerText(address: string, left: ReadonlyMap<string, number>): string {
  const since = left.get(address);
  if (address === '') return 'nobody: the seal is no signature';
  return since === undefined ? `${address}, which is no validator` : `${address}, no validator since block ${since}`;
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
