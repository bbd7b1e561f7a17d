import { describeValidatorAnswer, type EndEvidence } from '#core/chain/chain.ts';
import type { Backlog } from '#core/chain/observations.ts';
import { readOrElse } from '#core/errors.ts';
import { type Instant, toInstant } from '#core/names.ts';
import { systemRetryTiming } from '../../shared/retry.ts';
import { parseBlockLayout } from '../blocks/layout.ts';
import { readTimestamp, toMilliseconds } from '../blocks/timestamp.ts';
import type { ChainNode } from './chain-node.ts';
import type { ChainSource, NodeHead } from './chain-source.ts';

/** Seconds to wait before each retry of the agreement. A block reaches all connected nodes within their sum. */
const CATCH_UP_PAUSES = [0, 1, 2] as const;

/**
 * Agrees on the end block, and finds the backlog of blocks after it. Nodes are compared with the heights from before
 * the pauses, so neither a growing chain nor an idle one shows a backlog. Blocks excluded on purpose do not count
 * either: `confirmations`, and those not yet `finalized` while finality advances.
 */
export async function agreeWithBacklog(
  source: ChainSource,
  lowest: number,
  highest: number,
  signal: AbortSignal = AbortSignal.any([]),
): Promise<{ readonly evidence: EndEvidence; readonly backlog?: Backlog }> {
  const { monitor } = source;
  let evidence = await source.agree(lowest, highest, signal);
  const height = await source.fetchHeight(signal);
  const target = Math.min(height, highest);
  // Use only the heads of agreeing validators: blocks on another branch are not part of the chain.
  const agreeing = evidence.answers.filter(({ outcome }) => outcome === 'agrees').map(({ validator }) => validator);
  const [leader] = (await source.readHeads(agreeing, signal)).toSorted((a, b) => b.head - a.head);
  let head = await monitor.fetchHead(signal);
  for (const seconds of CATCH_UP_PAUSES) {
    if (evidence.end.number >= target && head >= (leader?.head ?? 0)) break;
    await systemRetryTiming.pause(seconds, signal);
    evidence = await source.agree(lowest, highest, signal);
    head = await monitor.fetchHead(signal);
  }
  const end = evidence.end.number;
  const ahead = leader !== undefined && leader.head > head ? leader : undefined;
  const causes = [
    ...(end < target ? await findDisagreeingValidators(source, end + 1, signal) : []),
    ...(ahead === undefined ? [] : [describeLaggingMonitor({ node: monitor, head }, ahead)]),
  ];
  const finalityStalls = end === lowest && head > end && (await monitor.fetchFinalized(signal)) !== undefined;
  if (causes.length === 0 && end >= height && !finalityStalls) return { evidence };
  const since = await fetchTimeOfBlockAfterAgreedEnd(head > end ? monitor : ahead?.node, monitor, evidence, signal);
  return { evidence, backlog: { newest: ahead?.head ?? head, since, causes } };
}

const describeLaggingMonitor = (monitor: NodeHead, ahead: NodeHead): string =>
  `${monitor.node.name} stays at block ${monitor.head}, while ${ahead.node.name} is at block ${ahead.head}`;

/** The validators that do not confirm the monitor's block `number`. */
async function findDisagreeingValidators(source: ChainSource, number: number, signal: AbortSignal): Promise<string[]> {
  const [hash] = await source.monitor.fetchHashes([number], signal);
  const answers = hash === undefined ? [] : await source.queryValidators({ number, hash }, signal);
  return answers.flatMap((answer) => {
    if (answer.outcome === 'agrees') return [];
    if (answer.outcome === 'behind') return [`${answer.validator} stands still: it has no block ${number}`];
    if (answer.outcome === 'differs')
      return [`${describeValidatorAnswer(answer)}: it is on another branch than the monitor`];
    return [describeValidatorAnswer(answer)];
  });
}

/** Returns the time of the first block after the agreed end block, or the end block's own if that cannot be read. */
async function fetchTimeOfBlockAfterAgreedEnd(
  nodeWithNextBlock: ChainNode | undefined,
  monitor: ChainNode,
  { end }: EndEvidence,
  signal: AbortSignal,
): Promise<Instant> {
  const readNext = async () => nodeWithNextBlock && readBlockTimestamp(nodeWithNextBlock, end.number + 1, signal);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the earlier time only makes the backlog look older
  const next = await readOrElse(readNext, () => undefined);
  const timestamp = next ?? (await readBlockTimestamp(monitor, end.number, signal));
  return toInstant(new Date(Math.min(toMilliseconds(timestamp), LATEST_MS)));
}

/** Caps the timestamp of an unconfirmed block, which could be any number. */
const LATEST_MS = Date.UTC(9999, 0);

/** The timestamp in a block's header, in the chain's own unit. */
export async function readBlockTimestamp(node: ChainNode, number: number, signal?: AbortSignal): Promise<number> {
  for await (const block of node.streamBlocks(number, number, signal)) {
    const layout = parseBlockLayout(block);
    return readTimestamp(block, layout);
  }
  throw new RangeError(`${node.name} returned nothing for block ${number}`);
}
