import {
  AnotherChain,
  type BlockRef,
  type ChainAgreement,
  type ChainRecord,
  ConsensusStalled,
  describeValidatorAnswer,
  type EndEvidence,
  FILES_PER_RUN,
  getEndBlock,
  NodeBehind,
} from '#core/chain/chain.ts';
import { describeBacklog, type Observed, type Split } from '#core/chain/observations.ts';
import type { Vault } from '#core/vault.ts';
import { agreeWithBacklog } from '#protocols/ethereum/nodes/backlog.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { findSplit } from '#protocols/ethereum/nodes/split.ts';
import type { Document } from '../logs/documents.ts';
import { readHistory } from './history.ts';
import { findReplacedFinalBlocks, findStoredBlockHash } from './replaced-blocks.ts';
import { type ChainState, readChainState } from './state.ts';

/** What a run needs to know before it exports blocks. */
export interface FoundEnd extends Pick<ChainAgreement, 'after' | 'base' | 'orphaned' | 'evidence'> {
  readonly observed: Observed;
}

/**
 * Finds the newest block that the validators agree on, and which of the newest records a reorganisation removed from
 * the chain. Changes nothing. Rejects with `AnotherChain`; with `ConsensusStalled`, also if one node prevents agreement
 * on every new block; or with `NodeBehind` if the monitor (the node that blocks are read from) is behind the backup.
 */
export async function findCanonicalEnd(
  vault: Vault,
  node: string,
  source: ChainSource,
  signal?: AbortSignal,
  pendingState: Promise<ChainState> = readChainState(vault, node),
): Promise<FoundEnd> {
  const state = await pendingState;
  const after = state.head?.value.seq ?? 0;
  const last = getEndBlock(state.last?.value);
  const readCanonicalRecords = async () =>
    (await readHistory(vault, node, after)).entries.filter(({ canonical }) => canonical).map(({ record }) => record);
  const highest = (last?.number ?? -1) + source.blocksPerFile * FILES_PER_RUN;
  await assertSameGenesis(state.first?.value, source, signal);
  const { evidence, backlog } = await agreeWithBacklog(source, last?.number ?? 0, highest, signal).catch(
    async (error: unknown) => {
      if (!(error instanceof NodeBehind) || last === null) throw error;
      const records = (await readCanonicalRecords()).map(({ value }) => value);
      await assertSameBlockOne(vault, records, source, signal);
      throw (await buildErrorIfMonitorStillBehind(vault, records, last, source, signal)) ?? error;
    },
  );
  if (backlog !== undefined && backlog.causes.length > 0 && evidence.end.hash === last?.hash) {
    throw new ConsensusStalled(describeBacklog(backlog, last.number), RECONNECT_REMEDY);
  }
  const split = await findSplitOfDissenters(source, evidence, signal);
  const seen = { ...(backlog && { backlog }), ...(split && { split }) };
  const [now] = last === null ? [] : await source.monitor.fetchHashes([last.number], signal);
  if (now === last?.hash) return { after, base: last, orphaned: [], evidence, observed: seen };
  const canonicalRecords = await readCanonicalRecords();
  const records = canonicalRecords.map(({ value }) => value);
  const orphaned = await findOrphanedRecords(canonicalRecords, source, signal);
  const kept = records.length - orphaned.length;
  const replaced = await findReplacedFinalBlocks(vault, records.slice(kept), source.monitor, signal);
  const observed = { ...seen, ...(replaced && { replaced }) };
  return { after, base: getEndBlock(records[kept - 1]), orphaned, evidence, observed };
}

/** A numeric `agreement` lets a run go on beside a validator on another branch. */
async function findSplitOfDissenters(
  source: ChainSource,
  { answers, end }: EndEvidence,
  signal?: AbortSignal,
): Promise<Split | undefined> {
  const names = answers.flatMap(({ outcome, validator }) => (['differs', 'behind'].includes(outcome) ? validator : []));
  if (names.length === 0) return undefined;

  // A failure must not cost the backup. The run warns of each dissenter, and the check of the validators compares again.
  const heads = [{ node: source.monitor, head: end.number }, ...(await source.readHeads(names, signal))];
  return (await findSplit(heads, signal)).split;
}

export const RECONNECT_REMEDY =
  'Check the peers and the log of that node, or name another one in the config: docs/runbooks/consensus-stalled.md.';

/** Builds the `NodeBehind` error whose remedy suits the validators' state. Undefined if the monitor has caught up. */
async function buildErrorIfMonitorStillBehind(
  vault: Vault,
  records: readonly ChainRecord[],
  lastBackedUpBlock: BlockRef,
  source: ChainSource,
  signal: AbortSignal | undefined,
): Promise<Error | undefined> {
  const { monitor } = source;
  const head = await monitor.fetchHead(signal);
  if (head >= lastBackedUpBlock.number) return undefined;
  const [monitorHash] = await monitor.fetchHashes([head], signal);
  const known = await findStoredBlockHash(vault, records, head);
  const forked = monitorHash !== undefined && known !== undefined && monitorHash !== known;
  const answers = await source.queryValidators(lastBackedUpBlock, signal);
  const missing = answers.filter(({ outcome }) => outcome === 'behind' || outcome === 'differs');
  const isConfirmed = answers.some(({ outcome }) => outcome === 'agrees');
  const message = [
    `${monitor.name} is at block ${head}${forked ? ' of another branch' : ''}, but the history ends with block ${lastBackedUpBlock.number}`,
    ...(isConfirmed ? missing : answers).map(describeValidatorAnswer),
  ].join('; ');
  if (!isConfirmed || missing.length > 0) return new NodeBehind(message, VALIDATORS_BEHIND_REMEDY);
  if (forked) return new NodeBehind(message, 'The validators have the history’s branch. Use one of them as monitor.');
  return new NodeBehind(message, 'The validators have that block. Let the monitor catch up, or use another one.');
}

const VALIDATORS_BEHIND_REMEDY =
  'Do not wait: validators that go on from an older block replace blocks that are backed up. Stop those that lack the ' +
  'history’s last block and are not fetching it from a peer, then follow docs/runbooks/blocks-replaced.md.';

/** Throws if the node's genesis block differs from the backup's: that is another chain, not a reorganisation. */
async function assertSameGenesis(first: ChainRecord | undefined, { monitor }: ChainSource, signal?: AbortSignal) {
  const start = first?.start;
  if (start === undefined) return;
  const [now] = await monitor.fetchHashes([start.number], signal);
  if (now === start.hash) return;
  throw new AnotherChain(
    `block ${start.number} of ${monitor.name} is ${now ?? 'missing'}; the history begins with ${start.hash}`,
    ANOTHER_CHAIN_REMEDY,
  );
}

const ANOTHER_CHAIN_REMEDY =
  'Correct the address of the monitor. If the network was started again from genesis, give the node another name.';

/**
 * Compares block 1 to distinguish a different chain with the same genesis from a node that is only behind. A
 * reorganisation does not matter here: block 1 is looked up in the first file of the history.
 */
async function assertSameBlockOne(
  vault: Vault,
  records: readonly ChainRecord[],
  { monitor }: ChainSource,
  signal: AbortSignal | undefined,
) {
  const [now] = await monitor.fetchHashes([1], signal);
  const known = now === undefined ? undefined : await findStoredBlockHash(vault, records, 1);
  if (known === undefined || now === known) return;
  throw new AnotherChain(`block 1 of ${monitor.name} is ${now}; in the history it is ${known}`, ANOTHER_CHAIN_REMEDY);
}

/** End blocks to query in one call. If a reorganisation goes back further, the next page is queried. */
const ENDS_PER_PAGE = 64;

/**
 * The newest records, oldest first, whose last block is no longer part of the chain. The monitor alone cannot decide
 * this: the validators must agree, as for any end.
 */
async function findOrphanedRecords(
  canonicalRecords: readonly Document<ChainRecord>[],
  source: ChainSource,
  signal: AbortSignal | undefined,
): Promise<FoundEnd['orphaned']> {
  const orphaned: FoundEnd['orphaned'] = [];
  for (let to = canonicalRecords.length; to > 0; to -= ENDS_PER_PAGE) {
    const page = canonicalRecords.slice(Math.max(0, to - ENDS_PER_PAGE), to);
    const ends = page.map(({ value }) => value.end);
    const now = await source.monitor.fetchHashes(
      ends.map(({ number }) => number),
      signal,
    );
    const kept = ends.findLastIndex(({ hash }, n) => now[n] === hash);
    for (const { key, sha256, value } of page.slice(kept + 1).toReversed()) {
      orphaned.unshift({ key, sha256, now: await fetchAgreedBlockHash(value.end, source, signal) });
    }
    if (kept >= 0) break;
  }
  return orphaned;
}

async function fetchAgreedBlockHash({ number }: BlockRef, source: ChainSource, signal: AbortSignal | undefined) {
  const { end } = await source.agree(number, number, signal);
  return end.hash;
}
