import {
  type Answer,
  type BlockRef,
  ConsensusStalled,
  describeValidatorAnswer,
  type EndEvidence,
  NodeBehind,
  NodeUnavailable,
} from '#core/chain/chain.ts';
import { LedgerholdError } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import type { Clock } from '#core/ports.ts';
import type { ChainNode } from './chain-node.ts';
import type { NodeHead } from './chain-source.ts';
import { type AgreementRule, chooseAgreement } from './quorum.ts';

const MAX_LOOKBACK_BLOCKS = 10_000;

export interface AgreementProps {
  readonly monitor: ChainNode;
  readonly validators: readonly ChainNode[];
  readonly rule: AgreementRule;
  readonly clock: Clock;
  readonly signal?: AbortSignal | undefined;
  /** How long to wait for the answer of one node, in milliseconds. Default: 30 s. */
  readonly patienceMs?: number;
  /** Number of newest blocks to leave out, unless the chain itself says which blocks are final. Default: 0. */
  readonly confirmations?: number;
}

/** Limit on rounds of queries to all validators. Searching 10,000 blocks takes 28. */
const MAX_ROUNDS = 40;

/**
 * Finds the highest block from `lowest` to `highest` that enough validators have in common with the monitor. Never goes
 * above the monitor's height or its newest final block. Goes down in growing steps, then halves the range: nodes with
 * the same block also have the same blocks before it. Rejects with `ConsensusStalled`, which has all answers, or with
 * `NodeBehind` if the monitor has no block `lowest`.
 */
export async function findHighestAgreedBlock(
  lowest: number,
  highest: number,
  props: AgreementProps,
): Promise<EndEvidence> {
  const { monitor, signal, confirmations = 0 } = props;
  const head = await monitor.fetchHead(signal);
  const height = await fetchConfirmedHeight(head, monitor, confirmations, signal);
  if (head < lowest) {
    const remedy = 'Use a monitor that has this block.';
    throw new NodeBehind(`${monitor.name} is at block ${head}, but the history ends with block ${lowest}`, remedy);
  }
  const top = Math.max(lowest, Math.min(height, highest));
  const lowestBlockNumber = Math.max(lowest, top - MAX_LOOKBACK_BLOCKS);
  const rule = props.rule ?? (await chooseAgreement(monitor, head, props.validators.length, signal));
  const poll = await createValidatorPoll(props, rule, lowestBlockNumber);
  let good = await findAgreedBlockInDoublingSteps(top, lowestBlockNumber, poll);
  if (good === undefined) throw createStalledError(poll.getLastAnswers(), lowestBlockNumber);
  // Binary search until the block after the agreed one is known to be rejected.
  for (let low = good.end.number, high = Math.min(top + 1, poll.getLowestRejected()); high - low > 1;) {
    const middle = low + Math.floor((high - low) / 2);
    const vote = await poll.queryBlock(middle);
    if (vote.agreed) [low, good] = [middle, vote];
    else high = middle;
  }
  return buildAgreementEvidence(good, poll, rule, monitor);
}

/** The newest block that may be exported: the newest final one, or one with enough blocks after it. */
export const fetchExportableHeight = async (monitor: ChainNode, confirmations: number, signal?: AbortSignal) =>
  fetchConfirmedHeight(await monitor.fetchHead(signal), monitor, confirmations, signal);

/** The result is capped at `head`, because a syncing node may know of a final block that it does not have yet. */
const fetchConfirmedHeight = async (head: number, monitor: ChainNode, confirmations: number, signal?: AbortSignal) =>
  Math.min(head, (await monitor.fetchFinalized(signal)) ?? Math.max(head - confirmations, 0));

interface Vote {
  readonly end: BlockRef;
  readonly agreed: boolean;
  readonly answers: readonly Answer[];
}

interface Poll {
  queryBlock(number: number): Promise<Vote>;
  /** The lowest block number on which too few validators agreed; infinite if there is none. */
  getLowestRejected(): number;
  /** The last answer of each validator. */
  getLastAnswers(): readonly Answer[];
  countRounds(): number;
}

async function findAgreedBlockInDoublingSteps(
  highestBlockNumber: number,
  lowestBlockNumber: number,
  poll: Poll,
): Promise<Vote | undefined> {
  for (let number = highestBlockNumber, stride = 1; ; stride *= 2) {
    const vote = await poll.queryBlock(number);
    if (vote.agreed) return vote;
    if (number === lowestBlockNumber) return undefined;
    number = Math.max(lowestBlockNumber, number - stride);
  }
}

/** The poll excludes validators that are unreachable or on another chain, to save time in later rounds. */
async function createValidatorPoll(
  props: AgreementProps,
  rule: EndEvidence['rule'],
  lowestBlockNumber: number,
): Promise<Poll> {
  const { validators, monitor } = props;
  const needed = rule === 'all' ? validators.length : rule;
  const excluded = new Map<string, Answer>(await findUnusableValidators(props));
  const last = new Map<string, Answer>(excluded);
  let rounds = 1;
  let refused = Number.POSITIVE_INFINITY;
  return {
    async queryBlock(number) {
      rounds += 1;
      const left = validators.length - excluded.size;
      if (validators.length < needed) throw createTooFewValidatorsError(validators.length, needed);
      if (rounds > MAX_ROUNDS || left < needed) throw createStalledError([...last.values()], lowestBlockNumber);
      const [hash] = await monitor.fetchHashes([number], props.signal);
      if (hash === undefined) throw new NodeBehind(`${monitor.name} no longer has block ${number}`, 'Run again.');
      const included = validators.filter(({ name }) => !excluded.has(name));
      const answers = await compareBlockWithValidators(included, { number, hash }, props);
      for (const answer of answers) {
        last.set(answer.validator, answer);
        if (answer.outcome === 'silent') excluded.set(answer.validator, answer);
      }
      const agreed = answers.filter(({ outcome }) => outcome === 'agrees').length >= needed;
      if (!agreed) refused = Math.min(refused, number);
      return { end: { number, hash }, agreed, answers };
    },
    getLowestRejected: () => refused,
    getLastAnswers: () => [...last.values()],
    countRounds: () => rounds,
  };
}

/** Validators that are on another chain or did not answer. */
async function findUnusableValidators(props: AgreementProps): Promise<[string, Answer][]> {
  const [hash] = await props.monitor.fetchHashes([0], props.signal);
  // A pruned monitor node has no block 0 to compare, so no validator is excluded here; later blocks are compared.
  if (hash === undefined) return [];
  const answers = await compareBlockWithValidators(props.validators, { number: 0, hash }, props);
  return answers.flatMap((answer): [string, Answer][] => {
    if (answer.outcome === 'differs') return [[answer.validator, { ...answer, outcome: 'another chain' }]];
    return answer.outcome === 'silent' ? [[answer.validator, answer]] : [];
  });
}

type QueryProps = Pick<AgreementProps, 'clock' | 'signal' | 'patienceMs'>;

export const compareBlockWithValidators = (
  validators: readonly ChainNode[],
  block: BlockRef,
  props: QueryProps,
): Promise<Answer[]> => Promise.all(validators.map((validator) => compareBlockWithValidator(validator, block, props)));

async function compareBlockWithValidator(
  validator: ChainNode,
  { number, hash }: BlockRef,
  props: QueryProps,
): Promise<Answer> {
  const reply = await callWithTimeout((signal) => validator.fetchHashes([number], signal), props);
  const answer = { validator: validator.name, at: toInstant(props.clock.now()), number };
  if ('failure' in reply) return { ...answer, hash: null, outcome: 'silent', detail: reply.failure };
  const [validatorHash] = reply.value;
  if (validatorHash === undefined) return { ...answer, hash: null, outcome: 'behind' };
  return { ...answer, hash: validatorHash, outcome: validatorHash === hash ? 'agrees' : 'differs' };
}

/** Nodes that fail or time out are omitted from the result. */
export async function fetchHeadsOfRespondingNodes(nodes: readonly ChainNode[], props: QueryProps): Promise<NodeHead[]> {
  const heads = nodes.map(async (node) => {
    const reply = await callWithTimeout((signal) => node.fetchHead(signal), props);
    return 'failure' in reply ? [] : [{ node, head: reply.value }];
  });
  return (await Promise.all(heads)).flat();
}

async function callWithTimeout<T>(
  call: (signal: AbortSignal) => Promise<T>,
  { signal, patienceMs = 30_000 }: QueryProps,
): Promise<{ readonly value: T } | { readonly failure: string }> {
  // Not `AbortSignal.any` with a timeout signal: if that is garbage-collected, it never fires.
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(new Error('silent')), patienceMs);
  const forwardAbortReason = () => timeout.abort(signal?.reason);
  signal?.addEventListener('abort', forwardAbortReason, { once: true });
  // A node that ignores the signal must not delay the others.
  const aborted = new Promise<never>((_, reject) => timeout.signal.addEventListener('abort', reject));
  try {
    return { value: await Promise.race([call(timeout.signal), aborted]) };
  } catch (error) {
    signal?.throwIfAborted();
    if (timeout.signal.aborted) return { failure: `no answer within ${patienceMs} ms` };
    if (!(error instanceof LedgerholdError)) throw error;
    // Return only the error's name: consortium members can read this result, and a message may contain a node's URL.
    return { failure: error.name };
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', forwardAbortReason);
  }
}

/** Combines the answers that agree on the end block with the last answers of the other validators. */
function buildAgreementEvidence(
  { end, answers }: Vote,
  poll: Poll,
  rule: EndEvidence['rule'],
  monitor: ChainNode,
): EndEvidence {
  const agreeing = answers.filter(({ outcome }) => outcome === 'agrees');
  const others = poll
    .getLastAnswers()
    .filter(({ validator }) => agreeing.every((each) => each.validator !== validator));
  return { end, rule, monitor: monitor.name, answers: [...agreeing, ...others], rounds: poll.countRounds() };
}

/** Config validation cannot detect duplicate validators if their addresses are secrets. */
const createTooFewValidatorsError = (available: number, needed: number): ConsensusStalled =>
  new ConsensusStalled(
    `${needed} validators must agree, but there ${available === 1 ? 'is 1' : `are ${available}`}: one node with two names counts once`,
    'Give a different node for each validator, or set `agreement` to the number that must agree.',
  );

/** The error's cause is `NodeUnavailable` if a validator does not answer, and none has other blocks. */
function createStalledError(answers: readonly Answer[], lowestBlockNumber: number): ConsensusStalled {
  const disagrees = answers.some(({ outcome }) => outcome === 'differs' || outcome === 'another chain');
  const silent = disagrees ? undefined : answers.find(({ outcome }) => outcome === 'silent');
  return new ConsensusStalled(
    `the validators do not agree on any block from ${lowestBlockNumber} on: ${answers.map(describeValidatorAnswer).join('; ')}`,
    'Start or repair these validators, and at once stop any that makes blocks on another branch. If one is gone for good, remove it from the config, or set `agreement` to the number that must agree.',
    silent && { cause: new NodeUnavailable(describeValidatorAnswer(silent), 'Start it.') },
  );
}
