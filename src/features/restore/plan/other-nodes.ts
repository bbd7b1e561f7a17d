import type { CliContext } from '../../../cli/command.ts';
import { defineError, LedgerholdError } from '../../../core/errors.ts';
import { buildLinks, describeStateConflict, type Part, type StateConflict } from '../../../core/restore/fit.ts';
import { addPlannedPoint, findPlannedName, type PlannedChoices } from '../../../core/restore/fitting-sets.ts';
import { listAffectedParts } from '../../../core/restore/network-plan.ts';
import type { RestorePlan } from '../../../core/restore/plan.ts';
import { getProtocol } from '../../../protocols/registry.ts';
import type { VerifySetOptions } from '../../../vault/verify/verified-set.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { checkNetwork } from './check-network.ts';
import { configuredParts, lawsOf, PositionUnread, survey } from './parts.ts';

/** What the plan restores does not fit with nodes that stay as they are. */
export const NetworkWouldFork = defineError(
  'NetworkWouldFork',
  'refused',
  (node: string, set: string, misfits: readonly string[]) => [
    `the network would fork with ${node} from ${set}: ${misfits.join('; ')}`,
    `Make a plan for all nodes with \`ledgerhold restore plan --lost ${node}\`. Nothing was changed.`,
  ],
);

/** A restored component that does not fit with one that stays. */
export interface Misfit {
  readonly text: string;
  /** False if only times could be compared, or only a set of the other component. */
  readonly isProved: boolean;
}

/**
 * Compares what a plan restores with the databases that it leaves as they are. Warns about those that do not answer, and
 * compares their newest usable sets instead.
 */
export async function misfitsOf(
  shell: CliContext,
  loaded: LoadedConfig,
  planned: PlannedChoices,
  prove: Pick<VerifySetOptions, 'vault' | 'publicKeys'>,
): Promise<Misfit[]> {
  const configured = configuredParts(loaded);
  const laws = lawsOf(configured);
  const moved = new Set(configured.flatMap(({ id }) => (planned.has(id) ? [id] : [])));
  const counting = listAffectedParts(configured, laws, moved);
  if (counting.every((id) => moved.has(id))) return [];
  const options = { ...prove, protocolNamed: getProtocol, signal: shell.signal, accept: [], now: shell.clock.now() };
  const { parts, unread } = await survey(shell, loaded, configured, moved, options);
  for (const [id, why] of unread) {
    shell.warn(`not compared with the restored databases: ${new PositionUnread(id, why).message}`);
  }
  const all = parts.map((part) => addPlannedPoint(part, planned));
  const stateOf = ({ id, states }: Part): number =>
    states.findIndex(({ choice, against }) =>
      moved.has(id) ? 'set' in choice && choice.set === findPlannedName(id, planned) : against === undefined,
    );
  return buildLinks(all, laws).flatMap(({ lower, upper, findConflict: trouble }): Misfit[] => {
    const reader = all[lower];
    const source = all[upper];
    if (reader === undefined || source === undefined || moved.has(reader.id) === moved.has(source.id)) return [];
    const below = stateOf(reader);
    const above = stateOf(source);
    const found = below < 0 || above < 0 ? undefined : trouble(below, above);
    if (found === undefined) return [];
    const [side, own, other] = moved.has(reader.id)
      ? (['lower', reader, source] as const)
      : (['upper', source, reader] as const);
    const choice = other.states[stateOf(other)]?.choice;
    const name = choice?.kind === 'set' ? `${other.id} of ${choice.set}` : other.id;
    return [
      {
        text: `${own.id}: ${describeStateConflict(found, side, name)}`,
        isProved: !unread.has(other.id) && isProved(found, side),
      },
    ];
  });
}

/** What a source has undone counts for a reader that comes back; a reader that stays may have been set back too. */
const isProved = ({ kind }: StateConflict, side: 'lower' | 'upper'): boolean =>
  ['ahead', 'absent', 'pruned', 'foreign'].includes(kind) || (kind === 'undone' && side === 'lower');

/** Pairs that would fork now that a restore is undone. Only warns if they cannot be compared: the names have changed already. */
export async function forksAfterUndo(
  shell: CliContext,
  loaded: LoadedConfig,
  plan: RestorePlan,
): Promise<readonly string[]> {
  const { node, set, components } = plan;
  const choice = { kind: 'set', set } as const;
  const parts = components.map(({ component, role }) => {
    return { node, component, role, lost: false, choice, rejected: [] };
  });
  try {
    return (await checkNetwork(shell, loaded, { parts, waits: [] }, [plan])).forks;
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    shell.warn(`not compared with other nodes: ${error.message}`);
    return [];
  }
}
