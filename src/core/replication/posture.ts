import type { Invariant } from '../sets/positions.ts';

/** How the data of a database gets to its standbys. `none`: it has no standby. */
export const MODES = ['synchronous', 'asynchronous', 'none'] as const;
export type Mode = (typeof MODES)[number];

/** The replication settings that a PostgreSQL primary reports to a session of the node's own user. */
export interface Primary {
  /** Identifies the server: the same for all its databases. */
  readonly server: string;
  /** The value of PostgreSQL's `synchronous_commit` setting. */
  readonly commit: string;
  /** The value of PostgreSQL's `synchronous_standby_names` setting. */
  readonly names: string;
  readonly standbys: readonly Standby[];
  /** Number of replication connections whose details this database user has no permission to see. */
  readonly hidden: number;
}

export interface Standby {
  /** The standby's `application_name`. */
  readonly name: string;
  /** Whether commits wait for this standby. */
  readonly isSynchronous: boolean;
}

/** The detected replication mode of a component. `why` gives the evidence in a few words. */
export interface DetectedReplication {
  readonly mode: Mode | 'unknown';
  readonly why: string;
  /** Commits hang, because too few synchronous standbys are connected. */
  readonly isStuck?: true;
  /** Value of `synchronous_commit`, if it was read. */
  readonly commit?: string;
  /** Connected standbys that commits do not wait for. */
  readonly behind?: readonly string[];
  /** The remedy that makes replication synchronous, if it is not the usual SQL. */
  readonly toSynchronous?: string;
}

/** Values of `synchronous_commit` with which a commit waits for a standby. */
const SYNCHRONOUS_COMMITS = ['on', 'remote_write', 'remote_apply'];

/** For how many standbys a commit waits. */
export const countNeededStandbys = ({ commit, names }: Primary): number =>
  names === '' || !SYNCHRONOUS_COMMITS.includes(commit)
    ? 0
    : Number(/^(?:(?:FIRST|ANY)\s+)?(\d+)\s*\(/i.exec(names)?.[1] ?? 1);

export function detectReplicationMode(primary: Primary): DetectedReplication {
  const { commit, names, standbys, hidden } = primary;
  const needed = countNeededStandbys(primary);
  const all = standbys.map(({ name }) => name);
  const waitedFor = standbys.filter(({ isSynchronous }) => isSynchronous);
  const undetermined: DetectedReplication = { mode: 'unknown', why: 'its user may not see the standbys', commit };
  if (needed === 0) {
    if (standbys.length + hidden === 0) return { mode: 'none', why: 'no standby is connected', commit };
    // A hidden replication connection may be a base backup rather than a standby.
    if (standbys.length === 0) return undetermined;
    const why = names === '' ? 'synchronous_standby_names is empty' : `synchronous_commit is ${commit}`;
    return { mode: 'asynchronous', why: `${why}, and it streams to ${all.join(', ')}`, commit, behind: all };
  }
  if (waitedFor.length >= needed) {
    const others = standbys.filter((each) => !each.isSynchronous).map(({ name }) => name);
    const lagNote = others.length === 0 ? '' : `; ${others.join(', ')} may lack the last events`;
    const any = waitedFor.length > needed ? `${needed} of ` : '';
    return { mode: 'synchronous', why: `to ${any}${waitedFor.map(({ name }) => name).join(', ')}${lagNote}`, commit };
  }
  if (hidden > 0) return undetermined;
  const why = `too few of synchronous_standby_names (${names}) are connected`;
  return { mode: 'none', why, isStuck: true, commit };
}

/** A component with its detected and its declared replication mode. */
export interface Replicated {
  /** `<node>/<component>`. */
  readonly id: string;
  readonly role: string;
  /** Databases of one server fail over together. Undefined if unknown. */
  readonly server?: string | undefined;
  readonly declared?: Mode | undefined;
  readonly laws: readonly Invariant[];
  readonly found: DetectedReplication;
}

/** A replication problem that the operator must fix. */
export interface Concern {
  readonly level: 'fail' | 'warn' | 'unknown';
  readonly problem: string;
  readonly text: string;
  readonly remedy: string;
}

/** `synchronous_commit` values that Canton's sequencer accepts with a standby (see its `validateCommitMode`). */
const SEQUENCER_COMMITS = ['on', 'remote_write'];
/** Canton can also be configured to accept this `synchronous_commit` value. Without a standby it is equally safe. */
const LOCAL_COMMIT = 'local';

/** Returns the instructions for making commits wait for the standbys. */
function buildSynchronousRemedy({ behind = [], toSynchronous }: DetectedReplication): string {
  if (toSynchronous !== undefined) return toSynchronous;
  const names = behind.map((name) => (/^[a-z_][a-z0-9_]*$/.test(name) ? name : `"${name.replaceAll('"', '""')}"`));
  const any = names.length === 0 ? 'ANY 1 (NAME)' : `ANY 1 (${names.join(', ')})`;
  return (
    `Run on its server: ALTER SYSTEM SET synchronous_standby_names = '${any.replaceAll("'", "''")}'; ` +
    `ALTER SYSTEM SET synchronous_commit = 'on'; SELECT pg_reload_conf();`
  );
}

/** Lists the problems with one component's replication, given all components of its node. */
export function listReplicationConcerns(component: Replicated, nodeComponents: readonly Replicated[]): Concern[] {
  const { id, declared, found } = component;
  const { mode, why, commit } = found;
  const createConcern = (level: Concern['level'], problem: string, text: string, remedy: string): Concern[] => [
    { level, problem, text: `${id}: ${text}`, remedy },
  ];
  if (found.isStuck === true) {
    const remedy = 'Start the standby, or take it out of synchronous_standby_names and reload the settings.';
    return createConcern('fail', 'COMMITS_BLOCKED', `every commit waits, because ${why}`, remedy);
  }
  const isSource = component.laws.some(({ upper, withinNode }) => upper.role === component.role && withinNode !== true);
  const isSafeLocalCommit = mode !== 'asynchronous' && commit === LOCAL_COMMIT;
  if (isSource && commit !== undefined && !SEQUENCER_COMMITS.includes(commit) && !isSafeLocalCommit) {
    const danger = commit === 'off' ? ', and after a crash its members can be ahead of it' : '';
    const text = `synchronous_commit is ${commit}; what other nodes read from needs ${SEQUENCER_COMMITS.join(' or ')}${danger}`;
    return createConcern(
      'fail',
      'COMMIT_MODE_UNSAFE',
      text,
      'Set synchronous_commit = on on its server, and reload the settings.',
    );
  }
  if (isSource && mode === 'asynchronous') {
    const danger = 'If its standby takes over, members can be ahead of it, and the network forks';
    return createConcern(
      'fail',
      'SOURCE_ASYNCHRONOUS',
      `it replicates asynchronously (${why}). ${danger}`,
      buildSynchronousRemedy(found),
    );
  }
  const readers =
    mode === 'asynchronous' || mode === 'unknown' ? listReadersOnOtherServers(component, nodeComponents) : [];
  const sequencers = listLedSequencers(component, nodeComponents);
  if (mode === 'unknown') {
    if (!isSource && declared === undefined && readers.length === 0 && sequencers.length === 0) return [];
    return createConcern(
      'unknown',
      'REPLICATION_UNKNOWN',
      `its replication is not known: ${why}`,
      'Let a superuser GRANT pg_monitor TO this user.',
    );
  }
  if (declared !== undefined && declared !== mode) {
    const standby = (declared === 'synchronous' ? found.toSynchronous : undefined) ?? 'Start its standby.';
    const remedy = `${mode === 'none' ? standby : 'Correct its server.'} Or correct \`replication\`.`;
    return createConcern(
      'fail',
      'REPLICATION_DIFFERS',
      `the config says ${MODE_LABELS[declared]}, but it has ${MODE_LABELS[mode]} (${why})`,
      remedy,
    );
  }
  if (mode === 'asynchronous' && sequencers.length > 0) {
    const danger = `If its standby takes over, it can lack blocks of ${sequencers.join(', ')}. Unless another sequencer survives, the synchronizer then drops requests for a while, or cannot start`;
    return createConcern(
      'warn',
      'ORDERER_ASYNCHRONOUS',
      `it replicates asynchronously (${why}). ${danger}`,
      buildSynchronousRemedy(found),
    );
  }
  if (declared !== undefined || readers.length === 0) return [];
  const remedy = `${buildSynchronousRemedy(found)} Or declare it with \`replication: { mode: asynchronous }\`.`;
  return createConcern(
    'warn',
    'REPLICATION_ASYNCHRONOUS',
    `it replicates asynchronously (${why}): ${readers.join(', ')} can be ahead after a failover`,
    remedy,
  );
}

const MODE_LABELS: Readonly<Record<Mode, string>> = {
  synchronous: 'synchronous replication',
  asynchronous: 'asynchronous replication',
  none: 'no standby',
};

/**
 * For an orderer: its sequencers on other servers. It leads them while it runs, and only a peer can give it the blocks
 * that it has lost.
 */
function listLedSequencers({ role, server, laws }: Replicated, nodeComponents: readonly Replicated[]): string[] {
  if (laws.some(({ catchesUpFromPeers }) => catchesUpFromPeers === true)) return [];

  const led = laws.filter(({ lower, runningLead }) => lower.role === role && runningLead !== undefined);
  return nodeComponents
    .filter((other) => server === undefined || other.server !== server)
    .filter((other) => led.some(({ upper }) => upper.role === other.role))
    .map(({ id }) => id);
}

/** Lists the components on other servers that read from the given component. */
const listReadersOnOtherServers = (
  { role, server, laws }: Replicated,
  nodeComponents: readonly Replicated[],
): string[] =>
  nodeComponents
    .filter((other) => server === undefined || other.server !== server)
    .filter((other) => laws.some(({ lower, upper }) => upper.role === role && lower.role === other.role))
    .map(({ id }) => id);
