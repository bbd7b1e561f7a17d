import {
  type Comparison,
  describeReadersBehindPruning,
  evaluateInvariants,
  type Invariant,
  type Reading,
  readsAnotherSource,
} from '#core/sets/positions.ts';
import { type Finding, getWorstFindingStatus } from '#core/verify/proof.ts';

/** A database in a dump that another tool made. `about` names the file, and the database if the file has several. */
export interface DumpedNode {
  readonly about: string;
  readonly reading: Extract<Reading, { status: 'known' }>;
}

export interface DumpFinding extends Finding {
  readonly remedy: string;
}

export interface DumpsVerdict {
  readonly status: ReturnType<typeof getWorstFindingStatus>;
  readonly comparisons: readonly Comparison[];
  readonly findings: readonly DumpFinding[];
}

export interface DumpsResult extends DumpsVerdict {
  readonly nodes: readonly DumpedNode[];
}

/**
 * Checks whether dumps can be restored together. Dumps that cannot be compared are excluded with a finding, so that
 * they do not hide the problems of the others. `readFindings`: the findings from reading the files.
 */
export function checkDumpsRestorableTogether(
  nodes: readonly DumpedNode[],
  invariants: readonly Invariant[],
  readFindings: readonly DumpFinding[] = [],
): DumpsVerdict {
  const exclusions = [
    ...findDumpsOfSameNode(nodes),
    ...findAppsWithAmbiguousParticipant(nodes),
    ...findAppsOfOtherParticipants(nodes),
    ...findNodesOfOtherSynchronizers(nodes),
    ...findDumpsWithoutComparablePeer(nodes, invariants),
  ];
  const compared = nodes.filter((node) => !exclusions.some((each) => each.nodes.includes(node)));
  const readings = compared.map(({ about, reading }) => ({ component: about, role: reading.role, reading }));
  const verdict = evaluateInvariants({ laws: invariants, sameIdentity: [], readings });
  const pruned = describeReadersBehindPruning(verdict.comparisons, readings);
  const findings = [
    ...readFindings,
    ...exclusions.map(({ finding }) => finding),
    ...pruned.map((text) => createDumpViolation('READER_PRUNED', 'order', text, PRUNED_REMEDY)),
    ...(verdict.status === 'violated' ? verdict.violations : []).map((text) =>
      createDumpViolation('POSITIONS_VIOLATED', 'order', text, DUMP_ORDER_REMEDY),
    ),
    ...(verdict.status === 'unknown' && compared.length > 1 ? verdict.reasons : [])
      .filter((text) => !pruned.includes(text))
      .map((text) =>
        createUnknownLevelFinding('POSITIONS_UNKNOWN', 'order', text, 'Check that all dumps belong to one network.'),
      ),
  ];
  return { status: getWorstFindingStatus(findings), comparisons: verdict.comparisons, findings };
}

export const DUMP_ORDER_REMEDY =
  'Try an older dump of the node that is ahead, together with the same other dump. From now on, start each dump after the one before has ended: apps, then participants and mediators, then sequencers.';

const PRUNED_REMEDY =
  'Use a newer dump of the node that is behind, or a dump of its source from before the pruning. From now on, take dumps after each pruning.';

const defineDumpFinding =
  (level: Finding['level']) =>
  (code: string, about: string, text: string, remedy: string): DumpFinding => ({ level, code, about, text, remedy });

const createDumpViolation = defineDumpFinding('violation');
export const createUnknownLevelFinding = defineDumpFinding('unknown');

/** Dumps that are not compared, and the reason. */
interface Exclusion {
  readonly nodes: readonly DumpedNode[];
  readonly finding: DumpFinding;
}

const filterByRole = (nodes: readonly DumpedNode[], role: string): readonly DumpedNode[] =>
  nodes.filter(({ reading }) => reading.role === role);

const joinNames = (nodes: readonly DumpedNode[]): string => nodes.map(({ about }) => about).join(' and ');

function findDumpsOfSameNode(nodes: readonly DumpedNode[]): Exclusion[] {
  const groups = Map.groupBy(nodes, ({ reading }) => reading.identity);
  return [...groups].flatMap(([identity, dumps]) => {
    if (identity === null || dumps.length < 2) return [];
    const text = `${joinNames(dumps)} are dumps of the same node, ${identity}`;
    return [
      {
        nodes: dumps,
        finding: createUnknownLevelFinding('SAME_NODE_TWICE', joinNames(dumps), text, 'Give one of them at a time.'),
      },
    ];
  });
}

/** Apps whose database names a participant that none of the dumps belongs to. */
function findAppsOfOtherParticipants(nodes: readonly DumpedNode[]): Exclusion[] {
  const participants = filterByRole(nodes, 'participant');
  if (participants.length === 0) return [];
  return filterByRole(nodes, 'app')
    .filter((app) => participants.every(({ reading }) => readsAnotherSource(app.reading, reading)))
    .map((app) => {
      const given = participants.map(({ about, reading }) => `${about} is ${reading.identity}`).join(' and ');
      const text = `${app.about} belongs to ${app.reading.readsFrom?.join(' or ')}, but ${given}`;
      const remedy = 'Give the dump of the participant that this app reads from.';
      return { nodes: [app], finding: createDumpViolation('OTHER_PARTICIPANT', app.about, text, remedy) };
    });
}

/** Offsets are specific to a participant, and some apps do not record which participant they read from. */
function findAppsWithAmbiguousParticipant(nodes: readonly DumpedNode[]): Exclusion[] {
  const apps = filterByRole(nodes, 'app').filter(({ reading }) => reading.readsFrom === undefined);
  const participants = filterByRole(nodes, 'participant');
  if (apps.length === 0 || new Set(participants.map(({ reading }) => reading.identity)).size < 2) return [];
  const text = `nothing in ${joinNames(apps)} says which participant it reads from: ${joinNames(participants)}`;
  const remedy = 'Give each app with its own participant alone.';
  return [{ nodes: apps, finding: createUnknownLevelFinding('APP_OF_SEVERAL', joinNames(apps), text, remedy) }];
}

const getCounterScopes = ({ reading }: DumpedNode): ReadonlySet<string> =>
  new Set(reading.counters.flatMap(({ scope }) => scope ?? []));

function findNodesOfOtherSynchronizers(nodes: readonly DumpedNode[]): Exclusion[] {
  const sequencers = filterByRole(nodes, 'sequencer');
  const sequencerScopes = new Set(sequencers.flatMap((sequencer) => [...getCounterScopes(sequencer)]));
  return nodes.flatMap((node) => {
    const scopes = getCounterScopes(node);
    if (sequencerScopes.size === 0 || scopes.size === 0 || [...scopes].some((scope) => sequencerScopes.has(scope)))
      return [];
    const text = `${node.about} has events of ${[...scopes].join(', ')}, but ${joinNames(sequencers)} of ${[...sequencerScopes].join(', ')}`;
    const remedy = 'Give the dump of the sequencer that this node was connected to.';
    return [{ nodes: [node], finding: createUnknownLevelFinding('OTHER_SYNCHRONIZER', node.about, text, remedy) }];
  });
}

/** Dumps without any other that they could be compared with. */
function findDumpsWithoutComparablePeer(nodes: readonly DumpedNode[], invariants: readonly Invariant[]): Exclusion[] {
  return nodes.flatMap((node) => {
    const { role } = node.reading;
    const others = invariants.flatMap(({ lower, upper }) =>
      lower.role === role ? [upper.role] : upper.role === role ? [lower.role] : [],
    );
    if (others.some((other) => filterByRole(nodes, other).length > 0)) return [];
    const text = `${node.about} has the role ${role}, and its order cannot be checked without the dump of a related database`;
    const remedy = `Also give a dump of the same night with one of these roles: ${others.join(', ')}.`;
    return [{ nodes: [node], finding: createUnknownLevelFinding('NOTHING_TO_COMPARE', node.about, text, remedy) }];
  });
}
