import { readOrElse } from '#core/errors.ts';
import { getReadingIfKnown } from '#core/sets/positions.ts';
import type { OrdererProblem } from '#features/restore/shared/orderer-problems.ts';
import type { StartingDatabase } from '#features/restore/survey/starting-databases.ts';
import { describeStartProblem } from '#protocols/canton/orderer/advice.ts';
import {
  findRestartProblems,
  hasPeersByDefault,
  type RestartProblem,
  type SynchronizerPart,
} from '#protocols/canton/orderer/outlook.ts';
import { listOrdererPairs } from '#protocols/canton/orderer/pairs.ts';
import { parseRestartNotes, queryRestartState, type RestartState } from '#protocols/canton/orderer/state.ts';
import { getProtocol } from '#protocols/registry.ts';

/**
 * Applies the orderer's rules to each sequencer that has moved, or whose orderer has. `isRunning`: the nodes are expected
 * to run, so a state that only keeps them from starting again is left out.
 */
export async function findOrdererProblems(
  databases: readonly StartingDatabase[],
  { isRunning = false } = {},
): Promise<OrdererProblem[]> {
  const first = await readParts(databases);
  if (findRestartProblems(first).length === 0) return [];

  // The rows of two running databases never match. A sequencer that has advanced meanwhile delivers blocks.
  const second = await readParts(databases);
  const hasAdvanced = ({ sequencer }: RestartProblem) =>
    first[second.indexOf(sequencer)]?.state.sequencer?.height !== sequencer.state.sequencer?.height;
  const isAboutRestart = (problem: RestartProblem) =>
    problem.kind === 'may-hang' || (problem.kind === 'hangs' && problem.cause === 'successor-at-epoch-end');

  return findRestartProblems(second)
    .filter((problem) => problem.kind === 'unread' || !hasAdvanced(problem))
    .filter((problem) => !(isRunning && isAboutRestart(problem)))
    .flatMap((problem) => addUnreadRows(problem, second))
    .map(toOrdererProblem);
}

/** The positions alone show a gap, but not whether the sequencer gets past it. */
function addUnreadRows(problem: RestartProblem, parts: readonly SynchronizerPart[]): RestartProblem[] {
  const { sequencer } = problem;
  const reason = parts.find(({ node, state }) => node === sequencer.node && state.unread !== undefined)?.state.unread;
  return problem.kind === 'gap' && reason !== undefined ? [problem, { sequencer, kind: 'unread', reason }] : [problem];
}

/** In the order of `databases`. Each orderer is read before its sequencer, so that it never seems to be ahead. */
async function readParts(databases: readonly StartingDatabase[]): Promise<SynchronizerPart[]> {
  const states = new Map<StartingDatabase, RestartState>();
  for (const database of listDecidingDatabases(databases)) {
    const state = await readOrElse(
      () => readState(database),
      (failure) => ({ unread: failure.message }),
    );
    states.set(database, state);
  }

  return databases.map((database) => {
    const { node, component, role, config } = database.part;
    return {
      node,
      component,
      role,
      reads: config.components[component]?.reads,
      isRestored: database.isMoved,
      at: 0,
      reading: getReadingIfKnown(database.reading),
      state: states.get(database) ?? {},
      isExact: true,
      expectsPeers: hasPeersByDefault(getProtocol(config.protocol)),
    };
  });
}

function listDecidingDatabases(databases: readonly StartingDatabase[]): StartingDatabase[] {
  const pairs = [...Map.groupBy(databases, ({ part }) => part.node).values()].flatMap((ofNode) =>
    // `reads` is an id here.
    listOrdererPairs(ofNode.map((database) => ({ ...database.part, component: database.part.id, database }))),
  );

  return pairs
    .map(({ orderer, sequencer }) => [...(orderer ? [orderer.database] : []), sequencer.database])
    .filter((pair) => pair.some(({ isMoved }) => isMoved))
    .flat();
}

function toOrdererProblem(problem: RestartProblem): OrdererProblem {
  const { node, component } = problem.sequencer;
  const described = { sequencer: `${node}/${component}`, text: describeStartProblem(problem) };

  if (problem.kind === 'gap') return { ...described, kind: 'gap', missingBlocks: problem.missingBlocks };
  return { ...described, kind: problem.kind === 'hangs' ? 'cannot-start' : 'not-checked' };
}

async function readState({ reader }: StartingDatabase): Promise<RestartState> {
  return 'readNotes' in reader ? parseRestartNotes(await reader.readNotes()) : reader.withSnapshot(queryRestartState);
}
