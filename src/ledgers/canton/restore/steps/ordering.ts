import { type LedgerholdError, tryRead } from '#core/errors.ts';
import { RESTORED_BLOCKS, type RestoredBlocks } from '#core/restore/notes/databases.ts';
import { DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { isOutOfService } from '#core/sets/generations.ts';
import type { KnownReading } from '#core/sets/positions.ts';
import type { RunCondition, RunState } from '#features/restore/contracts/recovery.ts';
import {
  openRestoredDatabases,
  type RecoveredNode,
  type RestoredDatabaseReader,
} from '#features/restore/deployment/node.ts';
import { isOverruled } from '#features/restore/shared/confirmations.ts';
import { getOrderingConditionId } from '#features/restore/shared/orderer-problems.ts';
import { isUnread } from '#features/restore/shared/unread.ts';
import type { Context } from '#features/shared/context.ts';
import {
  CANNOT_START_GUIDE,
  describeHang,
  describeMissingBlocks,
  describeSilence,
  NO_TOPOLOGY_CHANGE,
} from '#protocols/canton/orderer/messages.ts';
import { listOrdererPairs } from '#protocols/canton/orderer/pairs.ts';
import { hasPeerWithBlocks, predictRestart, type RestoredPair } from '#protocols/canton/orderer/restart.ts';
import { parseRestartNotes } from '#protocols/canton/orderer/state.ts';

// Whether the restored sequencers deliver blocks again. Their health, and their orderers' blocks, do not show that.

interface OpenedPair {
  readonly id: string;
  readonly sequencer: RestoredDatabaseReader;
  /** The sequencer's database again, if the orderer is in it. */
  readonly orderer: RestoredDatabaseReader;
}

/** The node's pairs of which at least one database goes back. */
const listRestoredPairs = ({ prepared, parts }: RecoveredNode) =>
  listOrdererPairs(prepared?.components ?? []).filter(({ sequencer, orderer }) =>
    parts.some(({ component }) => component === sequencer.component || component === orderer?.component),
  );

/** Adds the surviving sequencer of each restored orderer, because only that shows whether the orderer works. */
export function withSequencers(node: RecoveredNode): RecoveredNode {
  const survivors = listRestoredPairs(node)
    .map(({ sequencer }) => sequencer)
    .filter(({ component }) => !node.parts.some((part) => part.component === component));
  return { ...node, parts: [...node.parts, ...survivors] };
}

/** Leaves out a pair without logins. */
function openPairs(ctx: Context, node: RecoveredNode): OpenedPair[] {
  return listRestoredPairs(node).flatMap(({ sequencer, orderer = sequencer }) => {
    const [ofSequencer, ofOrderer] = openRestoredDatabases(ctx, { ...node, parts: [sequencer, orderer] });
    if (ofSequencer === undefined || ofOrderer === undefined) return [];
    return { id: `${node.name}/${sequencer.component}`, sequencer: ofSequencer, orderer: ofOrderer };
  });
}

/** Undefined without a BFT orderer's tables. The orderer is read first, so that it never seems to be ahead. */
async function readRows(pair: OpenedPair) {
  const ofOrderer = parseRestartNotes(await pair.orderer.readNotes());
  if (ofOrderer.orderer === undefined) return undefined;

  const isOneDatabase = pair.orderer.component === pair.sequencer.component;
  const { sequencer } = isOneDatabase ? ofOrderer : parseRestartNotes(await pair.sequencer.readNotes());
  return sequencer && { orderer: ofOrderer.orderer, sequencer };
}

/**
 * Notes the blocks from which the sequencers will start. Call it while the nodes are down. Resolves to the failures of
 * the nodes that could not be read.
 */
export async function noteRestoredBlocks(
  { ctx, notes }: RunState,
  nodes: readonly RecoveredNode[],
): Promise<LedgerholdError[]> {
  const restored: NamedPair[] = [];
  const failures: LedgerholdError[] = [];
  for (const node of nodes) {
    const read = await tryRead(() => readRestoredPairs(ctx, node));
    if (read.failure === undefined) restored.push(...read.value);
    else failures.push(read.failure);
  }

  // A peer that is unread for now may have the blocks that another sequencer lacks.
  if (failures.some(isUnread)) return failures;

  for (const pair of restored) {
    notes.getOrSet(RESTORED_BLOCKS, pair.id, {
      sequencer: pair.sequencer.height,
      orderer: pair.orderer.completedBlock,
      hasPeer: hasPeerWithBlocks(pair, restored),
    });
  }
  return failures;
}

interface NamedPair extends RestoredPair {
  readonly id: string;
}

/** Leaves out a generation that an upgrade has ended. */
async function readRestoredPairs(ctx: Context, node: RecoveredNode): Promise<NamedPair[]> {
  const found = [];
  for (const pair of openPairs(ctx, node)) {
    const rows = await readRows(pair);
    if (rows !== undefined) found.push({ ...rows, id: pair.id, component: pair.sequencer.component });
  }
  if (found.length === 0) return [];

  const readings = new Map<string, KnownReading | undefined>();
  for (const { component, role, readPositions } of openRestoredDatabases(ctx, withSequencers(node))) {
    const reading = node.protocol.positions.read(role, await readPositions());
    readings.set(component, reading.status === 'known' ? reading : undefined);
  }

  return found
    .map(({ component, ...pair }) => ({ ...pair, reading: readings.get(component) }))
    .filter(({ reading }) => !isOutOfService(reading, [...readings.values()]));
}

interface Waiting {
  readonly id: string;
  readonly restored: RestoredBlocks;
  readonly restart: ReturnType<typeof predictRestart>;
}

/** The node's sequencers whose height has not passed the restored one, with what their rows predict now. */
async function listWaiting({ ctx, notes }: RunState, node: RecoveredNode): Promise<Waiting[]> {
  const waiting: Waiting[] = [];
  for (const pair of openPairs(ctx, node)) {
    const restored = notes.get(RESTORED_BLOCKS, pair.id);
    const rows = restored && (await readRows(pair));
    if (restored === undefined || rows === undefined || rows.sequencer.height > restored.sequencer) continue;

    const restart = predictRestart({ ...rows, hasPeer: restored.hasPeer, restoredBlock: restored.orderer });
    waiting.push({ id: pair.id, restored, restart });
  }
  return waiting;
}

/** Refuses to start, or to wait for, a sequencer whose rows show that it never delivers another block. */
export function listOrderingConditions(node: RecoveredNode): RunCondition[] {
  if (node.prepared === undefined || listRestoredPairs(node).length === 0) return [];

  const id = getOrderingConditionId(node.name);
  const read = async (run: RunState): Promise<StepCheck> => {
    const hangs = (await listWaiting(run, node)).flatMap((each) =>
      each.restart.kind === 'hangs' ? describeHang(each.id, each.restart.cause) : [],
    );
    return hangs.length === 0 || isOverruled(run, id) ? DONE : notDone(hangs.join('; '));
  };
  const remedy = `Follow ${CANNOT_START_GUIDE}, or run \`ledgerhold restore run --abandon\` and recover from another backup or to an earlier time. To start it anyway, add --done ${id}.`;
  return [{ id, title: `the sequencer of ${node.name} can deliver blocks`, read, remedy, answeredBy: 'compare' }];
}

/** Blocks are counted in steps of a minute's worth, so that the run does not print a line for each. */
const BLOCKS_IN_A_MINUTE = 12;

/** Only an orderer that still repeats missing blocks counts as progress. */
function toSilenceCheck({ id, restored, restart }: Waiting): StepCheck | undefined {
  if (restart.kind !== 'silent') return undefined;

  const gap = restored.sequencer - restored.orderer;
  const left = Math.min(gap, Math.ceil(restart.missingBlocks / BLOCKS_IN_A_MINUTE) * BLOCKS_IN_A_MINUTE);
  const text = `${describeMissingBlocks(id, gap)}, so the synchronizer ${describeSilence(left)} more. ${NO_TOPOLOGY_CHANGE}`;
  return { ...notDone(text), progress: `${id} ${restart.missingBlocks}` };
}

/** Done when each sequencer's height has passed the restored one. */
export async function checkOrdering(run: RunState, node: RecoveredNode): Promise<StepCheck> {
  const [first] = await listWaiting(run, node);
  if (first === undefined) return DONE;
  return toSilenceCheck(first) ?? notDone(`${first.id} has no block after the restored ${first.restored.sequencer}`);
}

/** Keeps a step that changes the topology from beginning while a restored synchronizer drops requests. */
export function listSilenceConditions(nodes: readonly RecoveredNode[]): RunCondition[] {
  const read = async (run: RunState): Promise<StepCheck> => {
    for (const node of nodes) {
      const [silence] = (await listWaiting(run, node)).flatMap((each) => toSilenceCheck(each) ?? []);
      if (silence !== undefined) return { ...silence, isPassing: true };
    }
    return DONE;
  };

  const remedy = 'Let all sequencers run, and run this again after that time.';
  const hasOwnOrderer = nodes.flatMap(listRestoredPairs).some(({ orderer }) => orderer !== undefined);
  return hasOwnOrderer ? [{ id: 'silence', title: 'all sequencers run, and accept requests', read, remedy }] : [];
}
