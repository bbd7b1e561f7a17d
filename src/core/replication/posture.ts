import type { Law } from '../sets/positions.ts';

/** How the data of a database gets to its standbys. `none`: it has no standby. */
export const MODES = ['synchronous', 'asynchronous', 'none'] as const;
export type Mode = (typeof MODES)[number];

/** What a primary server of PostgreSQL says about its replication, for the session of the node's own user. */
export interface Primary {
  /** The same for all databases of a server. */
  readonly server: string;
  /** `synchronous_commit` */
  readonly commit: string;
  /** `synchronous_standby_names` */
  readonly names: string;
  readonly standbys: readonly Standby[];
  /** Standbys that this user may not see. */
  readonly hidden: number;
}

export interface Standby {
  /** Its `application_name`. */
  readonly name: string;
  /** Commits wait for it. */
  readonly isSynchronous: boolean;
}

/** What a component's replication is. `why`: what shows it, in a few words. */
export interface Found {
  readonly mode: Mode | 'unknown';
  readonly why: string;
  /** Commits hang, because too few synchronous standbys are connected. */
  readonly isStuck?: true;
  /** Value of `synchronous_commit`, if it was read. */
  readonly commit?: string;
  /** Connected standbys that commits do not wait for. */
  readonly behind?: readonly string[];
  /** How to make it synchronous, if not by SQL. */
  readonly toSynchronous?: string;
}

/** Values of `synchronous_commit` with which a commit waits for a standby. */
const WAITING = ['on', 'remote_write', 'remote_apply'];

export function foundOn({ commit, names, standbys, hidden }: Primary): Found {
  const all = standbys.map(({ name }) => name);
  const waitedFor = standbys.filter(({ isSynchronous }) => isSynchronous);
  const unseen: Found = { mode: 'unknown', why: 'its user may not see the standbys', commit };
  if (names === '' || !WAITING.includes(commit)) {
    if (standbys.length + hidden === 0) return { mode: 'none', why: 'no standby is connected', commit };
    // What is hidden can be a base backup.
    if (standbys.length === 0) return unseen;
    const why = names === '' ? 'synchronous_standby_names is empty' : `synchronous_commit is ${commit}`;
    return { mode: 'asynchronous', why: `${why}, and it streams to ${all.join(', ')}`, commit, behind: all };
  }
  const needed = Number(/^(?:(?:FIRST|ANY)\s+)?(\d+)\s*\(/i.exec(names)?.[1] ?? 1);
  if (waitedFor.length >= needed) {
    const others = standbys.filter((each) => !each.isSynchronous).map(({ name }) => name);
    const lacking = others.length === 0 ? '' : `; ${others.join(', ')} may lack the last events`;
    const any = waitedFor.length > needed ? `${needed} of ` : '';
    return { mode: 'synchronous', why: `to ${any}${waitedFor.map(({ name }) => name).join(', ')}${lacking}`, commit };
  }
  if (hidden > 0) return unseen;
  const why = `too few of synchronous_standby_names (${names}) are connected`;
  return { mode: 'none', why, isStuck: true, commit };
}

/** A component with its replication, and what the config says of it. */
export interface Replicated {
  /** `<node>/<component>`. */
  readonly id: string;
  readonly role: string;
  /** Databases of one server fail over together. Undefined if unknown. */
  readonly server?: string | undefined;
  readonly declared?: Mode | undefined;
  readonly laws: readonly Law[];
  readonly found: Found;
}

/** Something that a person must correct, in one sentence. */
export interface Concern {
  readonly level: 'fail' | 'warn' | 'unknown';
  readonly text: string;
  readonly remedy: string;
}

/** The values with which Canton's sequencer starts (`DbSequencerStore.validateCommitMode`), if it has a standby. */
const SEQUENCER_COMMITS = ['on', 'remote_write'];
/** Canton can be told to accept this one too. It is as safe without a standby. */
const ALONE = 'local';

/** What makes commits wait for the standbys. */
function makeSynchronous({ behind = [], toSynchronous }: Found): string {
  if (toSynchronous !== undefined) return toSynchronous;
  const names = behind.map((name) => (/^[a-z_][a-z0-9_]*$/.test(name) ? name : `"${name.replaceAll('"', '""')}"`));
  const any = names.length === 0 ? 'ANY 1 (NAME)' : `ANY 1 (${names.join(', ')})`;
  return (
    `Run on its server: ALTER SYSTEM SET synchronous_standby_names = '${any.replaceAll("'", "''")}'; ` +
    `ALTER SYSTEM SET synchronous_commit = 'on'; SELECT pg_reload_conf();`
  );
}

/** What is wrong with the replication of one component. `all`: the components of its node. */
export function concernsOf(part: Replicated, all: readonly Replicated[]): Concern[] {
  const { id, declared, found } = part;
  const { mode, why, commit } = found;
  const concern = (level: Concern['level'], text: string, remedy: string): Concern[] => [
    { level, text: `${id}: ${text}`, remedy },
  ];
  if (found.isStuck === true) {
    const remedy = 'Start the standby, or take it out of synchronous_standby_names and reload the settings.';
    return concern('fail', `every commit waits, because ${why}`, remedy);
  }
  const isSource = part.laws.some(({ upper, withinNode }) => upper.role === part.role && withinNode !== true);
  const isAlone = mode !== 'asynchronous' && commit === ALONE;
  if (isSource && commit !== undefined && !SEQUENCER_COMMITS.includes(commit) && !isAlone) {
    const danger = commit === 'off' ? ', and after a crash its members can be ahead of it' : '';
    const text = `synchronous_commit is ${commit}; what other nodes read from needs ${SEQUENCER_COMMITS.join(' or ')}${danger}`;
    return concern('fail', text, 'Set synchronous_commit = on on its server, and reload the settings.');
  }
  if (isSource && mode === 'asynchronous') {
    const danger = 'If its standby takes over, members can be ahead of it, and the network forks';
    return concern('fail', `it replicates asynchronously (${why}). ${danger}`, makeSynchronous(found));
  }
  const readers = mode === 'asynchronous' || mode === 'unknown' ? readersBeside(part, all) : [];
  if (mode === 'unknown') {
    if (!isSource && declared === undefined && readers.length === 0) return [];
    return concern('unknown', `its replication is not known: ${why}`, 'Let a superuser GRANT pg_monitor TO this user.');
  }
  if (declared !== undefined && declared !== mode) {
    const standby = (declared === 'synchronous' ? found.toSynchronous : undefined) ?? 'Start its standby.';
    const remedy = `${mode === 'none' ? standby : 'Correct its server.'} Or correct \`replication\`.`;
    return concern('fail', `the config says ${wordsFor[declared]}, but it has ${wordsFor[mode]} (${why})`, remedy);
  }
  if (declared !== undefined || readers.length === 0) return [];
  const remedy = `${makeSynchronous(found)} Or declare it with \`replication: { mode: asynchronous }\`.`;
  return concern(
    'warn',
    `it replicates asynchronously (${why}): ${readers.join(', ')} can be ahead after a failover`,
    remedy,
  );
}

const wordsFor: Readonly<Record<Mode, string>> = {
  synchronous: 'synchronous replication',
  asynchronous: 'asynchronous replication',
  none: 'no standby',
};

/** Components that read from it, on another server. */
const readersBeside = ({ role, server, laws }: Replicated, all: readonly Replicated[]): string[] =>
  all
    .filter((other) => server === undefined || other.server !== server)
    .filter((other) => laws.some(({ lower, upper }) => upper.role === role && lower.role === other.role))
    .map(({ id }) => id);
