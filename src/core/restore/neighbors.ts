import type { ServerDatabase } from '../aws/probe.ts';
import type { Digest } from '../canonical.ts';
import { buildSwapNames } from './plan.ts';

/*
 * A snapshot, a transaction log and a volume take a whole server back. A neighbor is a database on that server that
 * does not belong to the restored nodes.
 */

/** The id of the check in a recovery, with which an operator also accepts the loss. */
export const OTHER_DATABASES = 'other-databases';

export const NO_NEIGHBORS_TITLE = 'no other database goes back without your consent';

/** What is known of the nodes on a server, besides the server's own answers. */
export interface ServerOwners {
  readonly nodes: readonly string[];
  /** The names of their databases. */
  readonly databases: readonly string[];
  /** The identities that their backups have recorded. The live databases may have lost them. */
  readonly identities: readonly string[];
  /** The database that the provider has created with the server. */
  readonly initialDatabase?: string | undefined;
}

/** `answers`: those of all components on the server. Their logins may be able to read different databases. */
export function listNeighbors(answers: readonly ServerDatabase[], owners: ServerOwners, digest: Digest): string[] {
  const own = answers.filter(({ isOwn }) => isOwn);
  const ownNames = [...owners.databases, ...own.map(({ name }) => name)];
  const identities = [...owners.identities, ...own.flatMap(({ identity, readsFrom = [] }) => identity ?? readsFrom)];

  const isOfNode = ({ name, identity, readsFrom = [] }: ServerDatabase): boolean => {
    const hasOwnIdentity = identity !== undefined && identities.includes(identity);
    const isOwnApp = readsFrom.length > 0 && readsFrom.every((each) => identities.includes(each));
    const isLeftover = owners.nodes.some((node) => isLeftByRestore(name, node, ownNames, digest));
    return ownNames.includes(name) || hasOwnIdentity || isOwnApp || isLeftover;
  };
  const isEmptyDefault = ({ name, isDefault, isEmpty }: ServerDatabase): boolean =>
    isEmpty === true && (isDefault || name === owners.initialDatabase);

  const excused = new Set(answers.filter((each) => isOfNode(each) || isEmptyDefault(each)).map(({ name }) => name));
  return [...new Set(answers.map(({ name }) => name))].filter((name) => !excused.has(name)).toSorted();
}

function isLeftByRestore(name: string, node: string, databases: readonly string[], digest: Digest): boolean {
  // A restore appends a number if the name is taken.
  const [, bare, seq] = /^(.*-(\d+))(?:\.\d+)?$/s.exec(name) ?? [];
  if (bare === undefined) return false;

  const set = { node, seq: Number(seq) };
  return databases.some((database) => Object.values(buildSwapNames(database, set, digest)).includes(bare));
}

export const describeNeighbors = (server: string, names: readonly string[]): string =>
  `${server} also has the ${names.length === 1 ? 'database' : 'databases'} ${names.join(', ')}`;

export const describeNeighborLoss = (server: string, names: readonly string[]): string =>
  `later changes to ${names.join(', ')}, because every database on ${server} goes back`;

/** `mayKeepName`: a new plan could leave the server as it is. */
export function describeUncheckedLoss(server: string, mayKeepName: boolean): string {
  const loss = `later changes to any other database on ${server}: its databases could not be listed, and every database on the server goes back`;
  return mayKeepName ? `${loss}. To leave ${server} as it is, plan with --new-names` : loss;
}
