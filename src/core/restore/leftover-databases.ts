import * as z from 'zod';
import type { Digest } from '../canonical.ts';
import type { Json } from '../parsing/json.ts';
import { buildSwapNames } from './plan.ts';
import { type ListedDatabase, parseRestoreMark, type RestoreMark } from './state.ts';

/** A database that a restore left on a node's server, and that the node does not use. */
export const LeftoverDatabase = z.strictObject({
  database: z.string(),
  /**
   * `unfinished`: restored, but never put in place. `before`: the node's database from before a restore. `taken-back`:
   * a restored database that was in place until the restore was undone.
   */
  kind: z.enum(['unfinished', 'before', 'taken-back']),
  /** The set whose restore left this database, as `<node>/<seq>`. */
  set: z.string(),
  /** The restore's plan id, shared by all databases of that restore. Null if an earlier version did not record it. */
  plan: z.string().nullable(),
  /** When the restore was made or undone; null if an earlier version did not record it. */
  at: z.string().nullable(),
  /** Whether the database may be dropped. False while no other database has the node's state. */
  removable: z.boolean(),
  /** Advice for the user on when the database can safely be dropped. */
  when: z.string(),
});
export type LeftoverDatabase = Json<typeof LeftoverDatabase>;

export const LeftoverDatabaseJson = LeftoverDatabase.extend({ server: z.string(), bytes: z.number().nullable() });

const KINDS: Readonly<Record<RestoreMark['state'], LeftoverDatabase['kind']>> = {
  restoring: 'unfinished',
  loaded: 'unfinished',
  checked: 'unfinished',
  'in-place': 'taken-back',
  replaced: 'before',
  'taken-back': 'taken-back',
};

/** A node on one server. Other networks may have a node with the same name there. */
export interface NodeOnServer {
  readonly node: string;
  /** The databases that the node uses on this server. */
  readonly open: readonly string[];
  /** SHA-256 digests of the manifests of the node's sets. */
  readonly manifests: ReadonlySet<string>;
}

/** Finds databases on a server that restores of a node left. */
export function findLeftoverDatabases(
  nodeOnServer: NodeOnServer,
  databases: readonly ListedDatabase[],
  digest: Digest,
): readonly LeftoverDatabase[] {
  const { open } = nodeOnServer;
  const missing = open.filter((name) => !databases.some((database) => database.name === name));
  return databases
    .filter(({ name }) => !open.includes(name))
    .flatMap((database) => {
      const origin = findRestoreThatLeftDatabase(nodeOnServer, database, digest);
      if (origin === undefined) return [];
      const removable = origin.kind === 'unfinished' || missing.length === 0;
      const when = removable
        ? REMOVAL_ADVICE[origin.kind]
        : `once the node’s database ${missing.join(', ')} exists again`;
      return [{ database: database.name, ...origin, removable, when }];
    });
}

/** A restore puts the node's name into the names of the databases that it leaves. One node's name may begin another's. */
export const findNodeInLeftoverName = (database: string, nodes: readonly string[]): string | undefined =>
  nodes.toSorted((a, b) => b.length - a.length).find((node) => database.includes(`_${node}-`));

/** Whether one restore replaced both old databases, so that they can only be put back together. */
export const wereReplacedBySameRestore = (one: LeftoverDatabase, other: LeftoverDatabase): boolean =>
  one.kind === 'before' && other.kind === 'before' && one.plan !== null && one.plan === other.plan;

const REMOVAL_ADVICE: Readonly<Record<LeftoverDatabase['kind'], string>> = {
  unfinished: 'at any time, unless you still want to apply that plan',
  before: 'when the node runs well with the restored database (`--undo` needs this one)',
  'taken-back': 'when nobody needs the data that the node wrote while it was in place',
};

function findRestoreThatLeftDatabase(
  { node, open, manifests }: NodeOnServer,
  { name, comment }: ListedDatabase,
  digest: Digest,
): Pick<LeftoverDatabase, 'kind' | 'set' | 'plan' | 'at'> | undefined {
  const mark = parseRestoreMark(comment);
  // Node names contain no regular expression metacharacters, so they need no escaping.
  const [bare, seq] = new RegExp(`^.*_${node}-(\\d+)(?=(?:\\.\\d+)?$)`, 's').exec(name) ?? [];
  const stagingNames = open.map((database) => buildSwapNames(database, { node, seq: Number(seq) }, digest));
  const hasRestoreName = stagingNames.some(({ beside, keptAs }) => bare === beside || bare === keptAs);
  if (!hasRestoreName && (mark === undefined || !manifests.has(mark.manifest))) return undefined;
  // Earlier versions left no mark on old databases, so the name decides.
  if (mark?.state !== 'replaced' && stagingNames.some(({ keptAs }) => bare === keptAs)) {
    return { kind: 'before', set: `${node}/${seq}`, plan: null, at: null };
  }
  if (mark?.set.startsWith(`${node}/`) !== true) return undefined;
  // A database marked `in-place` that has no restore suffix in its name is in use by some node, so it is no leftover.
  if (mark.state === 'in-place' && seq === undefined) return undefined;
  return { kind: KINDS[mark.state], set: mark.set, plan: mark.plan ?? null, at: mark.at };
}
