import type { ValidatorState } from '#core/chain/validator-state.ts';
import type { LedgerholdError } from '#core/errors.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { ChainFileReport, ChainProblem } from '../report.ts';
import { type Consensus, computeQuorum, startsEpoch } from './consensus.ts';
import { GenesisOutdated, SealsWrong, ValidatorsUnknown, ValidatorsWrong } from './errors.ts';
import type { SealGroup, SealProtocol, SealSpan } from './spans.ts';
import { createValidatorSet, type ValidatorSet } from './validators.ts';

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
  /** The fewest (`least`) and the most validator signatures that any block of the range has. */
  least: number;
  most: number;
  /** Maps each signer's address to the number of blocks that it has signed in this range. */
  readonly sealed: Record<string, number>;
}

export interface SealVerification<Report = ChainFileReport> {
  readonly ranges: readonly CommittedRange[];
  /** The same reports, with the problems of their seals. */
  readonly reports: readonly Report[];
  /** As of the last block. */
  readonly state: ValidatorState;
}

type SealReport = Pick<ChainFileReport, 'problems' | 'moreProblems' | 'seals'>;

const MAX_PROBLEMS = 16;

/**
 * Checks each block's signers against the active validators. The reports must be in block order. `earlier` is the
 * state as of the block before them. Without it, and if the last block's hash is trusted, the initial validator list is
 * taken from the first headers. The result continues `earlierRanges`.
 */
export function verifySeals<Report extends SealReport>(
  reports: readonly Report[],
  consensus: Consensus,
  isLastHashTrusted: boolean,
  earlier?: ValidatorState,
  earlierRanges: readonly CommittedRange[] = [],
): SealVerification<Report> {
  const verifier = createSpanVerifier(consensus, isLastHashTrusted, earlier, earlierRanges);
  const verified = reports.map((report) => {
    const found = (report.seals ?? []).flatMap((span) => [...findForkProblems(span), ...verifier.span(span)]);
    return {
      ...report,
      problems: [...report.problems, ...found.slice(0, MAX_PROBLEMS)],
      moreProblems: report.moreProblems + Math.max(0, found.length - MAX_PROBLEMS),
    };
  });
  return { ranges: verifier.ranges, reports: verified, state: verifier.getState() };
}

function createSpanVerifier(
  consensus: Consensus,
  isLastHashTrusted: boolean,
  earlier: ValidatorState | undefined,
  earlierRanges: readonly CommittedRange[],
) {
  const ranges: CommittedRange[] = earlierRanges.map((range) => ({ ...range, sealed: { ...range.sealed } }));
  let validators: ValidatorSet | undefined = earlier?.validators
    ? createValidatorSet(earlier.validators, earlier.votes)
    : undefined;
  /** True if verification began mid-chain, so that earlier, unseen votes may still change the validators. */
  let votesMissing = earlier?.votesMissing ?? false;
  /** Reports unknown validators only once, not for each span. */
  let reportedUnknown = false;
  /** Block numbers of the validator lists set in the genesis file that the headers were seen to switch to. */
  const appliedOverrideBlocks = new Set(earlier?.transitions);
  /** Maps each former validator's address to the number of the first block at which it is not a validator. */
  const removalBlockByAddress = new Map<string, number>();
  /** Clique only: maps each signer's address to the number of the last block that it signed. */
  const lastBlockBySigner = new Map(Object.entries(earlier?.proposed ?? {}));
  let time = earlier?.time;

  function replaceValidators(next: readonly string[], number: number): void {
    for (const one of validators?.inForce ?? []) if (!next.includes(one)) removalBlockByAddress.set(one, number);
    validators = createValidatorSet(next);
  }

  function markValidatorsUnknown(number: number, reason: string): ChainProblem[] {
    validators = undefined;
    if (reportedUnknown) return [];
    reportedUnknown = true;
    return [toBlockProblem(number, new ValidatorsUnknown(reason))];
  }

  /** Finds the validators of a span, and compares them with those that its headers list. */
  function reconcileValidators({ first, protocol, listed, byContract }: SealSpan): ChainProblem[] {
    const isTrusted = first === 0 || isLastHashTrusted || ranges.at(-1)?.byContract === true;
    if (byContract) {
      validators = undefined;
      return [];
    }
    const set = consensus.sets.find(
      // The override takes effect at this block in Besu, and at the next block in GoQuorum.
      ({ block, validators: genesisValidators }) =>
        (block === first || block === first - 1) &&
        !appliedOverrideBlocks.has(block) &&
        isSameSet(listed, new Set(genesisValidators)),
    );
    if (set !== undefined) appliedOverrideBlocks.add(set.block);
    if (validators === undefined && first === 1 && consensus.validators.length > 0) {
      validators = createValidatorSet(consensus.validators);
    }
    if (set !== undefined || (validators === undefined && listed.length > 0 && isTrusted)) {
      votesMissing = set === undefined && first > 0;
      replaceValidators(listed, first);
    }
    if (protocol !== 'clique' && listed.length === 0) {
      // With contract-selected validators, block 0 lists none, and the contract applies from block 1 at the earliest.
      if (first === 0) return [];
      return markValidatorsUnknown(
        first,
        'its header lists no validators, and the genesis names no contract for them at this block',
      );
    }
    if (validators === undefined) {
      return markValidatorsUnknown(
        first,
        'the validators of this block follow from earlier blocks, which are not in these files',
      );
    }
    reportedUnknown = false;
    if (startsEpoch(consensus, first)) votesMissing = false;
    if (listed.length === 0 || isSameSet(listed, validators.inForce)) return [];
    const text = describeValidatorDifference(listed, validators.inForce);
    replaceValidators(listed, first);
    return votesMissing ? [] : [toBlockProblem(first, new ValidatorsWrong(text))];
  }

  /** Reports validator overrides in the genesis that the headers did not adopt. */
  function findUnappliedGenesisValidatorOverrides({
    first,
    last,
    protocol,
    listed,
    byContract,
  }: SealSpan): ChainProblem[] {
    if (protocol === 'clique' || byContract) return [];
    return consensus.sets.flatMap(({ block, validators: genesisValidators }) => {
      if (
        block + 1 < first ||
        block + 1 > last ||
        appliedOverrideBlocks.has(block) ||
        isSameSet(listed, new Set(genesisValidators))
      )
        return [];
      return [
        toBlockProblem(block + 1, new ValidatorsUnknown('the genesis sets other validators than its header lists')),
      ];
    });
  }

  function mergeSpanIntoCommittedRanges({ first, last, protocol, groups, sealed, byContract }: SealSpan): void {
    const inForce = validators && [...validators.inForce].toSorted();
    const quorum =
      inForce === undefined ? null : protocol === 'clique' ? 1 : computeQuorum(consensus, first, inForce.length);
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
    const isCountableSigner = (signerAddress: string) =>
      signerAddress !== '' && (inForce?.includes(signerAddress) ?? true);
    for (const { signers } of groups) {
      const { size } = new Set(signers.filter(isCountableSigner));
      range.least = Math.min(range.least, size);
      range.most = Math.max(range.most, size);
    }
    for (const [key, blocks] of Object.entries(sealed)) {
      if (isCountableSigner(key)) range.sealed[key] = (range.sealed[key] ?? 0) + blocks;
    }
  }

  function findSealGroupProblem(group: SealGroup, { protocol, byContract }: SealSpan): string | undefined {
    // The contract's validators are unknown, so only require at least one seal, each a valid signature by a different
    // key.
    if (byContract)
      return findBftSealProblem(group, new Set([group.proposer, ...group.signers]), removalBlockByAddress, 1);
    if (validators === undefined) return undefined;
    const { inForce } = validators;
    if (protocol === 'clique') return findCliqueSealProblem(group, inForce, removalBlockByAddress, lastBlockBySigner);
    return findBftSealProblem(
      group,
      inForce,
      removalBlockByAddress,
      computeQuorum(consensus, group.first, inForce.size),
    );
  }

  return {
    ranges,
    getState: (): ValidatorState => ({
      validators: validators === undefined ? null : [...validators.inForce],
      votes: validators?.getPendingVotes() ?? {},
      votesMissing,
      transitions: [...appliedOverrideBlocks],
      proposed: Object.fromEntries(lastBlockBySigner),
      ...(time !== undefined && { time }),
    }),
    span(span: SealSpan): ChainProblem[] {
      const { first, last, protocol, groups, vote } = span;
      time = span.lastTime;
      if (protocol === 'none') return first === 0 ? [] : findUnsealedProblems(first, consensus);
      const problems = [...reconcileValidators(span), ...findUnappliedGenesisValidatorOverrides(span)];
      if (first === 0) return problems;
      mergeSpanIntoCommittedRanges(span);
      for (const group of groups) {
        const text = findSealGroupProblem(group, span);
        if (text !== undefined)
          problems.push(toBlockProblem(group.first, new SealsWrong(`${text}${describeFurtherAffectedBlocks(group)}`)));
      }
      for (const { proposer, last: at } of groups)
        lastBlockBySigner.set(proposer, Math.max(at, lastBlockBySigner.get(proposer) ?? 0));
      // Only a span's last block has a vote, so the epoch reset comes before that vote.
      if (span.startsEpoch) {
        validators?.startEpoch();
        votesMissing = false;
      }
      if (vote === undefined || validators === undefined) return problems;
      const before = [...validators.inForce];
      validators.applyVote(vote);
      for (const one of before) if (!validators.inForce.has(one)) removalBlockByAddress.set(one, last + 1);
      return problems;
    },
  };
}

const toBlockProblem = (block: number, { name, message }: LedgerholdError): ChainProblem => ({
  error: name,
  text: message,
  block,
});

const describeFurtherAffectedBlocks = ({ blocks, last, isMixed }: SealGroup): string =>
  blocks === 1
    ? ''
    : `; ${isMixed ? 'wrong seals also' : 'the same'} in ${formatCount(blocks - 1, 'more block')}, up to ${last}`;

function findForkProblems({ missingFork }: SealSpan): ChainProblem[] {
  if (missingFork === undefined) return [];
  const text = `its header has the fields of the ${missingFork.name} fork, which the genesis lacks at this block`;
  return [toBlockProblem(missingFork.block, new GenesisOutdated(text))];
}

function findUnsealedProblems(number: number, { engine, merges }: Consensus): ChainProblem[] {
  if (engine === 'none') return [];
  if (merges)
    return [toBlockProblem(number, new ValidatorsUnknown('it has no seal: the chain may use proof of stake here'))];
  return [
    toBlockProblem(number, new SealsWrong('it has no seals, but the genesis says that validators seal each block')),
  ];
}

/** Describes the most informative problem with a block's BFT seals. Undefined if the seals are valid. */
function findBftSealProblem(
  { proposer, signers, otherRound }: SealGroup,
  activeValidators: ReadonlySet<string>,
  removalBlockByAddress: ReadonlyMap<string, number>,
  quorum: number,
): string | undefined {
  const known = new Set(signers.filter((signer) => activeValidators.has(signer)));
  if (signers.length === 0) return 'it has no committed seals';
  if (otherRound !== undefined) return `its seals are for round ${otherRound}, not for the round in its header`;
  if (signers.includes('')) return 'one of its seals is not a valid signature';
  const outsider = signers.find((signer) => !activeValidators.has(signer));
  if (outsider !== undefined) return `it has a seal by ${describeNonValidator(outsider, removalBlockByAddress)}`;
  const twice = signers.find((signer, at) => signer === signers[at + 1]);
  if (twice !== undefined) return `${twice} has sealed it twice`;
  if (known.size < quorum)
    return `${known.size} of ${activeValidators.size} validators have committed it, and ${quorum} must`;
  return activeValidators.has(proposer)
    ? undefined
    : `it was proposed by ${describeNonValidator(proposer, removalBlockByAddress)}`;
}

/** In Clique, a signer may seal only one of any floor(N / 2) + 1 consecutive blocks. */
function findCliqueSealProblem(
  { proposer, since, first }: SealGroup,
  activeValidators: ReadonlySet<string>,
  removalBlockByAddress: ReadonlyMap<string, number>,
  lastBlockBySigner: ReadonlyMap<string, number>,
): string | undefined {
  if (proposer === '') return 'its seal is not a valid signature';
  if (!activeValidators.has(proposer))
    return `it is sealed by ${describeNonValidator(proposer, removalBlockByAddress)}`;
  const pause = Math.floor(activeValidators.size / 2) + 1;
  const waited = since ?? first - (lastBlockBySigner.get(proposer) ?? -Infinity);
  return waited < pause
    ? `${proposer} sealed block ${first - waited} and may seal again ${formatCount(pause, 'block')} later`
    : undefined;
}

function describeNonValidator(address: string, removalBlockByAddress: ReadonlyMap<string, number>): string {
  const since = removalBlockByAddress.get(address);
  if (address === '') return 'nobody: the seal is not a valid signature';
  return since === undefined
    ? `${address}, which is not a validator`
    : `${address}, not a validator since block ${since}`;
}

const isSameSet = (one: readonly string[], other: ReadonlySet<string>): boolean =>
  one.length === other.size && new Set(one).size === other.size && one.every((each) => other.has(each));

function describeValidatorDifference(listed: readonly string[], activeValidators: ReadonlySet<string>): string {
  const added = listed.filter((one) => !activeValidators.has(one));
  const missing = [...activeValidators].filter((one) => !listed.includes(one));
  if (added.length + missing.length === 0) return 'it lists a validator twice';
  return [
    ...(added.length === 0 ? [] : [`it lists ${added.join(', ')}, not voted in`]),
    ...(missing.length === 0 ? [] : [`it leaves out ${missing.join(', ')}, not voted out`]),
  ].join('; ');
}
