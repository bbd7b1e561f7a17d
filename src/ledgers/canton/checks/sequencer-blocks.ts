import {
  type CheckFinding,
  toFailFinding,
  toOkFinding,
  toSkippedFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { readOrElse, tryRead } from '#core/errors.ts';
import { findOwnGeneration } from '#core/sets/generations.ts';
import { getReadingIfKnown } from '#core/sets/positions.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { listComponentsByNode } from '#features/restore/survey/node-components.ts';
import { type ConfiguredPart, listConfiguredDatabasesWithInvariants } from '#features/restore/survey/parts.ts';
import { openLiveDatabases } from '#features/shared/databases/database-readers.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { withTimeLimit } from '#io/async/time-limit.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { type BlockTimes, findBlockDifference, queryBlockTimes } from '#protocols/canton/orderer/blocks.ts';
import { findActiveIdentities } from '#protocols/canton/orderer/groups.ts';
import { listOrdererPairs } from '#protocols/canton/orderer/pairs.ts';
import { describeFork, SEVERAL_SEQUENCERS_GUIDE, STOP_FORKED } from '#protocols/canton/orderer/quorum-messages.ts';
import { parseRestartNotes } from '#protocols/canton/orderer/state.ts';
import type { LivePosition } from '#vault/checks/ports.ts';

/** Over an hour of an idle synchronizer, and three minutes of one that orders five blocks a second. */
const COMPARED_BLOCKS = 1000;

/** Each database has just answered, and the queries use an index. */
const TIMEOUT_SECONDS = 5;

interface LiveSequencer {
  readonly id: string;
  readonly node: string;
  readonly synchronizer: string;
  readonly identity: string;
  readonly height: number;
  readonly database: ConfiguredPart;
  readonly orderer: ConfiguredPart;
}

/** Compares the newest blocks of the sequencers of each synchronizer. It connects only if the config has several. */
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
    const databases = { database: sequencer.part, orderer: orderer.part };
    return { id, node, synchronizer, identity: reading.identity ?? '', height: Number(height.value), ...databases };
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
  if (difference !== undefined) {
    const removed = await listRemovedSequencers(ctx, group);
    const fork = findBlockDifference(new Map([...histories].filter(([id]) => !removed.includes(id))));
    if (fork !== undefined) return [toFailFinding('SEQUENCERS_FORKED', describeFork(fork), FORK_REMEDY)];

    // A sequencer that has left its synchronizer may keep blocks that the others have since given up.
    const remedy = `The synchronizer has removed ${removed.join(', ')}. Take that out of the config, and do not start it again.`;
    return [toWarnFinding('SEQUENCERS_FORKED', describeFork(difference), remedy)];
  }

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

/** The ids of those that the newest topology lacks. Empty if no topology can be read, so that a fork still pages. */
async function listRemovedSequencers(ctx: CheckContext, group: readonly LiveSequencer[]): Promise<string[]> {
  const states = await mapConcurrent(group, async ({ database: { config, component } }) => {
    const reader = openLiveDatabases(ctx, await ctx.prepareNode(config)).get(component);
    const read = () => withTimeLimit(TIMEOUT_SECONDS, ctx.signal, async () => reader?.readNotes());
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the difference is reported either way, and without a topology it pages
    const notes = await readOrElse(read, () => undefined);
    return { state: parseRestartNotes(notes ?? {}) };
  });

  const active = findActiveIdentities(states);
  if (active === undefined) return [];
  return group.filter(({ identity }) => !active.includes(identity)).map(({ id }) => id);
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
