import { type Finding, getFindingsStatus } from '../../core/proof.ts';
import {
  type Comparison,
  describePrunedReaders,
  evaluateInvariants,
  type Invariant,
  type Reading,
  readsAnotherSource,
} from '../../core/sets/positions.ts';

/** A database in somebody's dump. `about` names the file, and the database if the file has several. */
export interface DumpedNode {
  readonly about: string;
  readonly reading: Extract<Reading, { status: 'known' }>;
}

export interface DumpFinding extends Finding {
  readonly remedy: string;
}

export interface DumpsVerdict {
  readonly status: ReturnType<typeof getFindingsStatus>;
  readonly comparisons: readonly Comparison[];
  readonly findings: readonly DumpFinding[];
}

/**
 * Judges whether dumps can be restored together. Dumps that cannot be compared are set aside with a finding, so that
 * they do not hide what the others show. `found`: what was found while the files were read.
 */
export function judgeDumps(
  nodes: readonly DumpedNode[],
  laws: readonly Invariant[],
  found: readonly DumpFinding[] = [],
): DumpsVerdict {
  const aside = [
    ...sameNodeTwice(nodes),
    ...appsOfSeveral(nodes),
    ...findForeignApps(nodes),
    ...otherSynchronizer(nodes),
    ...alone(nodes, laws),
  ];
  const compared = nodes.filter((node) => !aside.some(({ of }) => of.includes(node)));
  const readings = compared.map(({ about, reading }) => ({ component: about, role: reading.role, reading }));
  const verdict = evaluateInvariants({ laws, sameIdentity: [], readings });
  const pruned = describePrunedReaders(verdict.comparisons, readings);
  const findings = [
    ...found,
    ...aside.map(({ finding }) => finding),
    ...pruned.map((text) => violation('READER_PRUNED', 'order', text, NEWER_READER)),
    ...(verdict.status === 'violated' ? verdict.violations : []).map((text) =>
      violation('POSITIONS_VIOLATED', 'order', text, IN_ORDER),
    ),
    ...(verdict.status === 'unknown' && compared.length > 1 ? verdict.reasons : [])
      .filter((text) => !pruned.includes(text))
      .map((text) => unknown('POSITIONS_UNKNOWN', 'order', text, 'Check that all dumps belong to one network.')),
  ];
  return { status: getFindingsStatus(findings), comparisons: verdict.comparisons, findings };
}

export const IN_ORDER =
  'Try an older dump of the node that is ahead, together with the same other dump. From now on, start each dump after the one before has ended: apps, then participants and mediators, then sequencers.';

const NEWER_READER =
  'Use a newer dump of the node that is behind, or a dump of its source from before the pruning. From now on, take dumps after each pruning.';

const violation = (code: string, about: string, text: string, remedy: string): DumpFinding => ({
  level: 'violation',
  code,
  about,
  text,
  remedy,
});

export const unknown = (code: string, about: string, text: string, remedy: string): DumpFinding => ({
  level: 'unknown',
  code,
  about,
  text,
  remedy,
});

/** Dumps that are not compared, and the reason. */
interface Aside {
  readonly of: readonly DumpedNode[];
  readonly finding: DumpFinding;
}

const withRole = (nodes: readonly DumpedNode[], role: string): readonly DumpedNode[] =>
  nodes.filter(({ reading }) => reading.role === role);

const namesOf = (nodes: readonly DumpedNode[]): string => nodes.map(({ about }) => about).join(' and ');

function sameNodeTwice(nodes: readonly DumpedNode[]): Aside[] {
  const groups = Map.groupBy(nodes, ({ reading }) => reading.identity);
  return [...groups].flatMap(([identity, of]) => {
    if (identity === null || of.length < 2) return [];
    const text = `${namesOf(of)} are dumps of the same node, ${identity}`;
    return [{ of, finding: unknown('SAME_NODE_TWICE', namesOf(of), text, 'Give one of them at a time.') }];
  });
}

/** Apps whose database names a participant that none of the dumps belongs to. */
function findForeignApps(nodes: readonly DumpedNode[]): Aside[] {
  const participants = withRole(nodes, 'participant');
  if (participants.length === 0) return [];
  return withRole(nodes, 'app')
    .filter((app) => participants.every(({ reading }) => readsAnotherSource(app.reading, reading)))
    .map((app) => {
      const given = participants.map(({ about, reading }) => `${about} is ${reading.identity}`).join(' and ');
      const text = `${app.about} belongs to ${app.reading.readsFrom?.join(' or ')}, but ${given}`;
      const remedy = 'Give the dump of the participant that this app reads from.';
      return { of: [app], finding: violation('OTHER_PARTICIPANT', app.about, text, remedy) };
    });
}

/** Each participant counts its own offsets, and some apps do not say whose they have read. */
function appsOfSeveral(nodes: readonly DumpedNode[]): Aside[] {
  const apps = withRole(nodes, 'app').filter(({ reading }) => reading.readsFrom === undefined);
  const participants = withRole(nodes, 'participant');
  if (apps.length === 0 || new Set(participants.map(({ reading }) => reading.identity)).size < 2) return [];
  const text = `nothing in ${namesOf(apps)} says which participant it reads from: ${namesOf(participants)}`;
  const remedy = 'Give each app with its own participant alone.';
  return [{ of: apps, finding: unknown('APP_OF_SEVERAL', namesOf(apps), text, remedy) }];
}

const scopesOf = ({ reading }: DumpedNode): ReadonlySet<string> =>
  new Set(reading.counters.flatMap(({ scope }) => scope ?? []));

function otherSynchronizer(nodes: readonly DumpedNode[]): Aside[] {
  const sequencers = withRole(nodes, 'sequencer');
  const theirs = new Set(sequencers.flatMap((sequencer) => [...scopesOf(sequencer)]));
  return nodes.flatMap((node) => {
    const own = scopesOf(node);
    if (theirs.size === 0 || own.size === 0 || [...own].some((scope) => theirs.has(scope))) return [];
    const text = `${node.about} has events of ${[...own].join(', ')}, but ${namesOf(sequencers)} of ${[...theirs].join(', ')}`;
    const remedy = 'Give the dump of the sequencer that this node was connected to.';
    return [{ of: [node], finding: unknown('OTHER_SYNCHRONIZER', node.about, text, remedy) }];
  });
}

/** Dumps without any other that they could be compared with. */
function alone(nodes: readonly DumpedNode[], laws: readonly Invariant[]): Aside[] {
  return nodes.flatMap((node) => {
    const { role } = node.reading;
    const others = laws.flatMap(({ lower, upper }) =>
      lower.role === role ? [upper.role] : upper.role === role ? [lower.role] : [],
    );
    if (others.some((other) => withRole(nodes, other).length > 0)) return [];
    const text = `${node.about} is the database of a node with the role ${role}, and there is nothing to compare it with`;
    const remedy = `Also give a dump of the same night with one of these roles: ${others.join(', ')}.`;
    return [{ of: [node], finding: unknown('NOTHING_TO_COMPARE', node.about, text, remedy) }];
  });
}
