import { defineError } from '#core/errors.ts';
import { buildReaderSourceLinks, describeStateConflict, type Part, type StateConflict } from '#core/restore/fit.ts';
import {
  findPlannedSetOrTime,
  type PlannedChoices,
  prependPlannedPointInTimeState,
} from '#core/restore/fitting-sets.ts';
import { listRestoredParts } from '#core/restore/network-plan.ts';
import type { PeerHelp } from '#core/restore/peer-help.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { listComparedPeriods, type Reliance } from '#core/restore/reliance.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { VerifySetOptions } from '#vault/verify/verified-set.ts';
import { queryOrWarn } from '../../backup/warn.ts';
import type { Context } from '../../shared/context.ts';
import { compareNetworkPositions } from './compare-positions.ts';
import { listAffectedDatabases, listConfiguredDatabasesWithInvariants, listInvariants } from './parts.ts';
import { selectStartedParts } from './started-parts.ts';
import { addCandidateStatesFromSets } from './stored-sets.ts';
import { PositionUnread, surveyAffectedParts } from './survey-parts.ts';

/** What the plan restores does not fit with nodes that stay as they are. */
export const NetworkWouldFork = defineError(
  'NetworkWouldFork',
  'refused',
  (node: string, set: string, conflicts: readonly string[]) => [
    `the network would fork with ${node} from ${set}: ${conflicts.join('; ')}`,
    `Make a plan for all nodes with \`ledgerhold restore plan --lost ${node}\`. Nothing was changed.`,
  ],
);

/** A restored component that does not fit with one that stays. */
export interface NodeConflict {
  /** The id of the restored component. */
  readonly about: string;
  readonly text: string;
  /** False if only times could be compared, or only a set of the other component. */
  readonly isCertain: boolean;
  /** The restored component is the one that reads. */
  readonly isReader: boolean;
}

/**
 * Compares what a plan restores with the databases that it leaves as they are. Warns about those that do not answer, and
 * compares their newest usable sets instead. `compared`: the survivors that are known to fit. `peerHelp`: by the id of each
 * restored database that catches up from its peers.
 */
export async function findConflictsWithUnrestoredDatabases(
  ctx: Context,
  planned: PlannedChoices,
  verify: Pick<VerifySetOptions, 'vault' | 'publicKeys'>,
  { compared = new Set(), peerHelp }: { compared?: ReadonlySet<string>; peerHelp?: ReadonlyMap<string, PeerHelp> } = {},
): Promise<NodeConflict[]> {
  const listed = listConfiguredDatabasesWithInvariants(ctx, planned.keys());
  const configured = await selectStartedParts(ctx, listed);
  const invariants = listInvariants(configured);
  const moved = new Set(configured.flatMap(({ id }) => (planned.has(id) ? [id] : [])));
  if (listAffectedDatabases(configured, moved).every(({ id }) => moved.has(id) || compared.has(id))) return [];
  const options = { ...verify, lookupProtocol: getProtocol, signal: ctx.signal, accept: [], now: ctx.clock.now() };
  const { unread, ...survey } = await surveyAffectedParts(ctx, configured, moved, options);
  for (const [id, why] of unread) {
    ctx.report({
      type: 'warning',
      message: `not compared with the restored databases: ${new PositionUnread(id, why).message}`,
    });
  }
  const listParts = (): Part[] =>
    addCandidateStatesFromSets(survey)
      .map((part) => prependPlannedPointInTimeState(part, planned))
      .map((part) => addPeerHelp(part, peerHelp?.get(part.id)));
  const findStateIndex = ({ id, states }: Part): number =>
    states.findIndex(({ choice, against }) =>
      moved.has(id) ? 'set' in choice && choice.set === findPlannedSetOrTime(id, planned) : against === undefined,
    );
  const findReliance = (parts: readonly Part[]): Reliance => ({
    newest: parts
      .filter(({ id }) => unread.has(id))
      .map((part) => {
        const choice = part.states[findStateIndex(part)]?.choice;
        return { node: part.node, set: choice?.kind === 'set' ? choice.set : undefined };
      }),
    periods: listComparedPeriods(parts, invariants, parts.map(findStateIndex)),
  });

  await survey.stored.include([...planned.values()].flatMap(({ set }) => set ?? []));
  let all = listParts();
  while (await survey.stored.readMore(findReliance(all))) all = listParts();

  return buildReaderSourceLinks(all, invariants).flatMap(({ lower, upper, findConflict }): NodeConflict[] => {
    const reader = all[lower];
    const source = all[upper];
    if (reader === undefined || source === undefined || moved.has(reader.id) === moved.has(source.id)) return [];
    if (compared.has(reader.id)) return [];
    const below = findStateIndex(reader);
    const above = findStateIndex(source);
    const found = below < 0 || above < 0 ? undefined : findConflict(below, above);
    if (found === undefined) return [];
    const [side, restored, other] = moved.has(reader.id)
      ? (['lower', reader, source] as const)
      : (['upper', source, reader] as const);
    const choice = other.states[findStateIndex(other)]?.choice;
    const name = choice?.kind === 'set' ? `${other.id} of ${choice.set}` : other.id;
    return [
      {
        about: restored.id,
        text: `${restored.id}: ${describeStateConflict(found, side, name)}`,
        isCertain: !unread.has(other.id) && isCertainConflict(found, side),
        isReader: side === 'lower',
      },
    ];
  });
}

const addPeerHelp = (part: Part, peerHelp: PeerHelp | undefined): Part =>
  peerHelp === undefined ? part : { ...part, states: part.states.map((state) => ({ ...state, peerHelp })) };

/**
 * Whether a conflict is certain. Having read an event that a restore undid is certain only if the reading component
 * (the `lower` side) is the restored one: a reader that is not restored may have been rolled back too.
 */
const isCertainConflict = ({ kind }: StateConflict, restoredSideOfInvariant: 'lower' | 'upper'): boolean =>
  ['ahead', 'absent', 'pruned', 'foreign'].includes(kind) || (kind === 'undone' && restoredSideOfInvariant === 'lower');

/**
 * Lists the pairs that would fork after a restore is undone. Only warns if they cannot be compared, because the
 * databases are already renamed.
 */
export async function listForksAfterUndo(ctx: Context, plan: RestorePlan): Promise<readonly string[]> {
  const undone = { parts: listRestoredParts(plan), waits: [], isUndone: true };
  const compare = () => compareNetworkPositions(ctx, undone, [plan]);
  const warning = 'undo the later restores of other nodes before the start, because it was not compared with them';
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the warning gives the same advice as a fork
  const { forks = [], open = [] } = (await queryOrWarn(ctx, warning, compare)) ?? {};

  const hasOtherNodes = ctx.config.nodes.some(({ name }) => name !== plan.node);
  if (hasOtherNodes && open.length > 0) ctx.report({ type: 'warning', message: `${warning}: ${open.join('; ')}` });
  return forks;
}
