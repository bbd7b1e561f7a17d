import { defineError } from '../errors.ts';
import { RdsIdentifier } from '../snapshots/snapshots.ts';
import type { RestoreEntry } from './restore-log.ts';

/** Where a restore or failover has put a component, and the addresses that it has left. */
export type Move = NonNullable<RestoreEntry['sources']>[number];

/** What the log of a node's restores forbids its runs. */
export interface BackupGuard {
  /** The `begun` entry of a restore of several nodes that has not ended. */
  readonly unfinished: RestoreEntry | undefined;
  /** The moves that count, oldest first. `plan` is absent for the way back of an undone restore. */
  readonly moves: readonly (Move & { readonly since: string; readonly plan?: string })[];
  /** Restores in RDS without a `moved` entry, as the first releases recorded them. Runs refuse what these have left. */
  readonly implied: readonly ImpliedMove[];
  /** Those of them after which a set was sealed: the restored instance may have got the old name, so they only warn. */
  readonly doubted: readonly ImpliedMove[];
}

/** Has identifiers of instances or clusters, not addresses. */
interface ImpliedMove {
  readonly component: string;
  readonly restored: string;
  readonly left: readonly string[];
  readonly since: string;
}

/** `entries`: those of one node, oldest first. */
export function buildBackupGuard(entries: readonly RestoreEntry[]): BackupGuard {
  let unfinished: RestoreEntry | undefined;
  let moves: BackupGuard['moves'] = [];
  for (const entry of entries) {
    const { act, plan, at: since, sources = [] } = entry;
    if (act === 'begun') unfinished = entry;
    if (act === 'ended') unfinished = undefined;
    if (act === 'moved') moves = [...moves, ...sources.map((move) => ({ ...move, since, plan }))];
    if (act !== 'undone') continue;
    // The node goes back to what it had, and now the restored database is the abandoned one.
    const back = moves
      .filter((move) => move.plan === plan)
      .flatMap(({ component, at, replaces: [old] }) =>
        old === undefined ? [] : [{ component, at: old, replaces: [at], since }],
      );
    moves = [...moves.filter((move) => move.plan !== plan), ...back];
  }
  return { unfinished, moves, implied: listImpliedMoves(entries), doubted: [] };
}

function listImpliedMoves(entries: readonly RestoreEntry[]): ImpliedMove[] {
  const implied = new Map<string, ImpliedMove>();
  for (const { act, at: since, databases = [], sources = [] } of entries) {
    for (const { component } of act === 'undone' ? databases : sources) implied.delete(component);
    for (const { component, database: restored, keptAs } of act === 'restored' ? databases : []) {
      // The name under which a dump's old database is kept has underscores.
      if (keptAs === null || !RdsIdentifier.safeParse(keptAs).success) continue;
      const earlier = implied.get(component);
      const left = earlier === undefined ? [keptAs] : [keptAs, earlier.restored, ...earlier.left];
      implied.set(component, { component, restored, left: left.filter((id) => id !== restored), since });
    }
  }
  return [...implied.values()];
}

/** The one of these restores that has replaced this address of a component, as a move. */
export function findImpliedReplacement(
  implied: readonly ImpliedMove[],
  component: string,
  address: string,
): BackupGuard['moves'][number] | undefined {
  const [, prefix, id = ''] = /^(rds:\w+:)(.+)$/.exec(address) ?? [];
  const move = implied.find((each) => each.component === component && each.left.includes(id));
  return move && { component, at: `${prefix}${move.restored}`, replaces: [address], since: move.since };
}

/** Why the runs of a node may be capturing an instance that it has left. */
export function listDoubtedSources(
  node: string,
  { doubted }: BackupGuard,
  addresses: ReadonlyMap<string, string>,
): SourceReplaced[] {
  return [...addresses].flatMap(([component, address]) => {
    const move = findImpliedReplacement(doubted, component, address);
    return move === undefined ? [] : [new SourceReplaced(node, address, move)];
  });
}

/** The move that has replaced this address of a component; undefined if none has, or a later one has come back to it. */
export function findReplacement(
  { moves }: BackupGuard,
  component: string,
  address: string,
): BackupGuard['moves'][number] | undefined {
  const isMeant = (other: string) => normalizeAddress(other) === normalizeAddress(address);
  const own = moves.filter((move) => move.component === component);
  const last = own.findLast(({ at, replaces }) => isMeant(at) || replaces.some(isMeant));
  return last === undefined || isMeant(last.at) ? undefined : own.at(-1);
}

/**
 * Throws `RestoreUnfinished` or `SourceReplaced`. `findAddress`: where the run would capture a component; undefined if the
 * run does not have it.
 */
export function assertMayBackUp(
  node: string,
  guard: BackupGuard,
  findAddress: (component: string) => string | undefined,
): void {
  if (guard.unfinished !== undefined) throw new RestoreUnfinished(node, guard.unfinished);
  for (const component of new Set([...guard.moves, ...guard.implied].map((move) => move.component))) {
    const address = findAddress(component);
    if (address === undefined) continue;
    const move =
      findImpliedReplacement(guard.implied, component, address) ?? findReplacement(guard, component, address);
    if (move !== undefined) throw new SourceReplaced(node, address, move);
  }
}

/** Whether two addresses from receipts or the config are known to differ. A secret may hold any PostgreSQL address. */
export function areDifferentSources(one: string, other: string): boolean {
  const forms = [one, other].map((address) => /^(rds|postgres|http)|: arn:/.exec(address)?.[0]);
  if (forms.includes(undefined) || (forms.includes('postgres') && forms.includes(': arn:'))) return false;
  return normalizeAddress(one) !== normalizeAddress(other);
}

/** A PostgreSQL address has many spellings: with or without user, port and options. */
function normalizeAddress(address: string): string {
  const [first = '', ...via] = address.split(' ');
  const url = /^postgres(ql)?:/.test(first) ? URL.parse(first) : null;
  if (url === null) return address;
  return [`${url.hostname.toLowerCase()}:${url.port === '' ? '5432' : url.port}${url.pathname}`, ...via].join(' ');
}

export const RestoreUnfinished = defineError(
  'RestoreUnfinished',
  'refused',
  (node: string, { at, by }: RestoreEntry) => [
    `${node} goes back in a restore of several nodes, which ${by} began at ${at}: until that ends, a set could have events that the network has lost`,
    `Apply the remaining plans, and run \`ledgerhold restore check\` with their network.json. If the restore was given up, run \`ledgerhold restore resume --node ${node}\`.`,
  ],
);

export const SourceReplaced = defineError(
  'SourceReplaced',
  'refused',
  (node: string, address: string, { component, at, since }: BackupGuard['moves'][number]) => [
    `${node}/${component} would be captured from ${address}, which is replaced: since ${since} it is at ${at}`,
    `Write the new database into the config; on AWS, then run \`npx cdk deploy --all\`. To go back to the old one, run \`ledgerhold restore apply PLAN --fenced --undo\`. If the old address leads to the node's database again, run \`ledgerhold restore resume --node ${node} --reuse-address\`.`,
  ],
);
export type SourceReplaced = InstanceType<typeof SourceReplaced>;
