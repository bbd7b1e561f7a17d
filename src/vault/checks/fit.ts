import type { StateConflict } from '#core/restore/fit.ts';
import {
  buildReaderSourceLinks,
  describeStateConflict,
  type Part,
  type ReaderLink,
  type State,
} from '#core/restore/fit.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import { listComponentRestores, listPassedConsistencyCheckTimes } from '#core/restore/restore-log.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Invariant } from '#core/sets/positions.ts';
import { getReadingIfKnown } from '#core/sets/positions.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readRestoreLog } from '../sets/backup-guard.ts';
import type { CheckedNode, LivePosition, Rejection, VaultCheckPorts } from './ports.ts';
import type { Candidates, JudgedSet } from './sets.ts';

/** The newest usable set of another node that the node reads from. */
export interface SourceSet {
  readonly node: string;
  readonly newest: JudgedSet;
  readonly sets: Candidates;
}

/** The rules of a set's ledger that compare one of its databases with a source in another node. */
export const listReaderInvariants = ({ protocol, components }: Manifest, ports: VaultCheckPorts): Invariant[] =>
  ports
    .lookupProtocol(protocol)
    .laws.filter(({ withinNode, lower }) => withinNode !== true && components.some(({ role }) => role === lower.role));

interface Sources {
  readonly roles: readonly string[];
  readonly mayBeSource: (node: CheckedNode) => boolean;
}

/**
 * The nodes that a set is compared with. The sources of a member such as a validator usually belong to others, so for
 * it, only the nodes that are known to have such a role are read.
 */
export function describeSources(manifest: Manifest, ports: VaultCheckPorts): Sources {
  const roles = listReaderInvariants(manifest, ports).map(({ upper }) => upper.role);
  if (roles.length > 0) return { roles, mayBeSource: () => true };

  const role = ports.lookupProtocol(manifest.protocol).refusals?.role;
  const isMember = role !== undefined && manifest.components.every((each) => each.role !== role);
  return isMember
    ? { roles: [role], mayBeSource: (node) => node.roles?.includes(role) === true }
    : { roles: [], mayBeSource: () => false };
}

/** Conflicts that no choice of the source's backup can resolve, while the source runs. */
const LASTING_CONFLICTS: readonly StateConflict['kind'][] = ['pruned', 'ahead', 'undone'];

/** The timeline of a source needs the sets that it was restored from. Older restores are before any usable set. */
const MAX_RESTORES = 3;

/**
 * Creates a comparison of a node's sets with its sources. `conflict`: the set cannot rejoin the sources as they are.
 * `not-fitting`: it can, but must not be restored together with their newest sets.
 */
export async function createSourceComparison(
  node: string,
  sources: readonly SourceSet[],
  invariants: readonly Invariant[],
  ports: VaultCheckPorts,
): Promise<(candidate: JudgedSet) => Rejection | undefined> {
  const live = (await ports.readLivePositions?.()) ?? new Map<string, LivePosition>();
  const ownLog = await readRestoreLog(ports.vault, node);
  const sourceParts = await mapConcurrent(
    sources,
    async ({ node: name, newest, sets }) => {
      const log = await sets.readRestoreLog();
      const restoredSeqs = log.flatMap(({ act, set }) => (act === 'restored' && set ? Number(set.split('/')[1]) : []));
      const restoredFrom = await mapConcurrent(new Set(restoredSeqs.slice(-MAX_RESTORES)), (seq) => sets.read(seq));
      return toParts(name, [newest, ...restoredFrom], log).map((part) => prependPresentState(part, live.get(part.id)));
    },
    1,
  );
  const sourceBackups = sources.flatMap(({ newest }) => newest.status.manifest ?? []);
  return (candidate) => {
    const { manifest } = candidate.status;
    const refusal = manifest && ports.lookupProtocol(manifest.protocol).refusals?.find(manifest, sourceBackups);
    if (refusal) return { cause: 'conflict', text: `${candidate.id}: ${refusal.text}`, remedy: refusal.remedy };

    const own = toParts(node, [candidate], ownLog);
    const parts = [...own, ...sourceParts.flat()];
    const links = buildReaderSourceLinks(parts, invariants).filter(
      ({ lower, upper }) => lower < own.length && upper >= own.length,
    );
    const isLasting = ({ kind }: StateConflict, { lower, upper }: ReaderLink) => {
      const readAt = live.get(parts[upper]?.id ?? '')?.at.getTime() ?? 0;
      const isReadLater = readAt >= (parts[lower]?.states[0]?.until ?? 0);
      return kind === 'pruned' || (isReadLater && LASTING_CONFLICTS.includes(kind));
    };
    const lasting = describeConflictWithAllSources(parts, links, 0, isLasting);
    if (lasting !== undefined) {
      const isPruned = describeConflictWithAllSources(parts, links, 0, ({ kind }) => kind === 'pruned') === lasting;
      return { cause: 'conflict', text: `${candidate.id}: ${lasting}`, isPruned };
    }
    const withSets = describeConflictWithAllSources(parts, links, 1, ({ kind }) => kind !== 'unconfirmed');
    return withSets === undefined ? undefined : { cause: 'not-fitting', text: `${candidate.id}: ${withSets}` };
  };
}

/** Describes a reader's conflict if it has one with each of its sources: one sequencer of several may lag. */
export function describeConflictWithAllSources(
  parts: readonly Part[],
  links: readonly ReaderLink[],
  sourceState: number,
  counts: (conflict: StateConflict, link: ReaderLink) => boolean,
): string | undefined {
  const getScopes = ({ upper }: ReaderLink) =>
    getReadingIfKnown(parts[upper]?.states[sourceState]?.reading)?.counters.map(({ scope }) => scope);
  for (const group of Map.groupBy(links, (link) => `${link.lower} ${String(getScopes(link))}`).values()) {
    const texts = group.map((link) => {
      const conflict = link.findConflict(0, sourceState);
      if (conflict === undefined || !counts(conflict, link)) return undefined;
      const { id = '', states = [] } = parts[link.upper] ?? {};
      const choice = states[sourceState]?.choice;
      const source = choice?.kind === 'set' ? `${id} of ${choice.set}` : id;
      return `${parts[link.lower]?.id}: ${describeStateConflict(conflict, 'lower', source)}`;
    });
    if (!texts.includes(undefined)) return texts[0];
  }
  return undefined;
}

/** One part for each component of the first set, with a state for each set. */
function toParts(node: string, sets: readonly JudgedSet[], log: readonly RestoreEntry[]): Part[] {
  return (sets[0]?.status.manifest?.components ?? []).map(({ component, role }) => ({
    id: `${node}/${component}`,
    node,
    role,
    restored: listComponentRestores(component, log),
    fitted: listPassedConsistencyCheckTimes(component, log),
    states: sets.flatMap(({ id, status }): State[] => {
      const end = status.receipts.get(component);
      if (end === undefined) return [];
      const { startedAt, endedAt, reading } = end;
      return [{ choice: { kind: 'set', set: id }, at: Date.parse(startedAt), until: Date.parse(endedAt), reading }];
    }),
  }));
}

/** A source that does not answer is taken to be as in its newest set. */
function prependPresentState(part: Part, live: LivePosition | undefined): Part {
  const { at = 0, reading } = live ? { at: live.at.getTime(), reading: live.reading } : (part.states[0] ?? {});
  return { ...part, states: [{ choice: { kind: 'stay' }, at, reading }, ...part.states] };
}
