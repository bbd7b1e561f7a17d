import { type CheckFinding, toOkFinding, toSkippedFinding, toWarnFinding } from '../../../core/checks/results.ts';
import { tryRead } from '../../../core/errors.ts';
import { findOwnGeneration } from '../../../core/sets/generations.ts';
import { getReadingIfKnown } from '../../../core/sets/positions.ts';
import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import { withTimeLimit } from '../../../io/async/time-limit.ts';
import { parseConnection } from '../../../io/postgres/connection.ts';
import { openSession } from '../../../io/postgres/sessions/session.ts';
import { type BlockTimes, findBlockDifference, queryBlockTimes } from '../../../protocols/canton/orderer/blocks.ts';
import { listOrdererPairs } from '../../../protocols/canton/orderer/pairs.ts';
import {
  describeFork,
  SEVERAL_SEQUENCERS_GUIDE,
  STOP_FORKED,
} from '../../../protocols/canton/orderer/quorum-messages.ts';
import type { LivePosition } from '../../../vault/checks/ports.ts';
import { listComponentsByNode } from '../../restore/survey/node-components.ts';
import { type ConfiguredPart, listConfiguredDatabasesWithInvariants } from '../../restore/survey/parts.ts';
import type { CheckContext } from '../check.ts';

/** Over an hour of an idle synchronizer, and three minutes of one that orders five blocks a second. */
const COMPARED_BLOCKS = 1000;

/** Each database has just answered, and the queries use an index. */
const TIMEOUT_SECONDS = 5;

interface LiveSequencer {
  readonly id: string;
  readonly node: string;
  readonly synchronizer: string;
  readonly height: number;
  readonly orderer: ConfiguredPart;
}

/**
 * Compares the newest blocks of the sequencers of each synchronizer. It connects only if the config has several, and
 * raises no alarm: a sequencer that has left its synchronizer may keep blocks that the others have since given up.
 */
export async function checkSequencerBlocks(
  ctx: CheckContext,
  live: ReadonlyMap<string, LivePosition>,
): Promise<CheckFinding[]> {
  const selected: string[] = ctx.setNodes.map(({ name }) => name);
  const groups = Map.groupBy(listLiveSequencers(ctx, live), ({ synchronizer }) => synchronizer);

  const findings: CheckFinding[] = [];
  for (const group of groups.values()) {
    const subject = group.find(({ node }) => selected.includes(node))?.node;
    if (subject === undefined || group.length < 2) continue;

    findings.push(...(await compareBlocks(ctx, group)).map((finding) => ({ ...finding, subject })));
  }
  return findings;
}

/** Those that have peers, and whose databases have answered. */
function listLiveSequencers(ctx: CheckContext, live: ReadonlyMap<string, LivePosition>): LiveSequencer[] {
  const pairs = listComponentsByNode(listConfiguredDatabasesWithInvariants(ctx)).flatMap(listOrdererPairs);

  return pairs.flatMap(({ sequencer, orderer = sequencer }) => {
    const { id, node } = sequencer.part;
    const reading = getReadingIfKnown(live.get(id)?.reading);
    const synchronizer = findOwnGeneration(reading)?.id;
    const height = reading?.counters.find(({ name }) => name === 'block-height');

    const isComparable = reading?.peers !== undefined && live.has(orderer.part.id);
    if (!isComparable || synchronizer === undefined || height === undefined) return [];
    return { id, node, synchronizer, height: Number(height.value), orderer: orderer.part };
  });
}

async function compareBlocks(ctx: CheckContext, group: readonly LiveSequencer[]): Promise<CheckFinding[]> {
  // A sequencer that has stopped shares only older blocks with the others.
  const heights = group.map(({ height }) => height);
  const lastBlocks = [...new Set([Math.min(...heights), Math.max(...heights)])];

  const answers = await mapConcurrent(group, async ({ id, orderer }) => {
    const read = () => withTimeLimit(TIMEOUT_SECONDS, ctx.signal, () => readBlockTimes(ctx, orderer, lastBlocks));
    return { id, read: await tryRead(read) };
  });
  const histories = new Map(
    answers.flatMap(({ id, read }) =>
      read.failure === undefined && read.value.size > 0 ? [[id, read.value] as const] : [],
    ),
  );

  const difference = findBlockDifference(histories);
  if (difference !== undefined) return [toWarnFinding('SEQUENCERS_FORKED', describeFork(difference), FORK_REMEDY)];

  const unread = answers.flatMap(({ id, read }) =>
    read.failure === undefined ? [] : `${id} (${read.failure.message})`,
  );
  if (unread.length > 0) {
    const text = `the blocks of ${unread.join(', ')} are not compared with those of the other sequencers`;
    const [failure] = answers.flatMap(({ read }) => read.failure ?? []);
    return [{ ...toSkippedFinding('SEQUENCER_BLOCKS_UNREAD', text, 'Run this again.'), failure }];
  }
  return histories.size < 2 ? [] : [toOkFinding(`${[...histories.keys()].join(', ')} have the same newest blocks`)];
}

const FORK_REMEDY = `${STOP_FORKED}. Recover what you have stopped from backups before that block: ${SEVERAL_SEQUENCERS_GUIDE}.`;

/** Empty in RDS, where the probe answers only fixed questions, and for a database without a BFT orderer. */
async function readBlockTimes(
  ctx: CheckContext,
  { config, component }: ConfiguredPart,
  lastBlocks: readonly number[],
): Promise<BlockTimes> {
  const source = (await ctx.prepareNode(config)).databases.get(component);
  if (source === undefined) return new Map();

  await using session = await openSession(parseConnection(source), { environment: ctx.childEnv });
  const ranges: BlockTimes[] = [];
  for (const last of lastBlocks) ranges.push(await queryBlockTimes(session, last - COMPARED_BLOCKS + 1, last));
  return new Map(ranges.flatMap((times) => [...times]));
}
