import { defineError } from '../errors.ts';
import { RdsIdentifier } from '../snapshots/snapshots.ts';
import { maskAddress } from '../text/mask-command.ts';
import type { RestoreEntry } from './restore-log.ts';

/** The address to which a restore or failover moved a component, and the addresses that this replaced. */
export type Move = NonNullable<RestoreEntry['sources']>[number];

/** The only part of a node that has no database. No component can have this name. */
export const WHOLE_NODE = 'NODE';

export interface Pause extends Pick<RestoreEntry, 'at' | 'by' | 'plan' | 'planned'> {
  /** For a take-over's pause: the components that are not restored, or `WHOLE_NODE`. */
  readonly lost?: readonly string[];
}

/** The restrictions that a node's restore log places on its backups. */
export interface BackupGuard {
  /** The `begun` entry of a restore of several nodes that has not ended. */
  readonly unfinished: Pause | undefined;
  /** The vault was taken over, and the node was not restored since, so its databases may be new and empty. */
  readonly awaitsRestore?: boolean;
  /** The moves in effect, oldest first. `plan` is absent for the reverse move of an undone restore. */
  readonly moves: readonly (Move & { readonly since: string; readonly plan?: string })[];
  /** RDS restores without a `moved` entry, as early releases logged them. Backups refuse the replaced instances. */
  readonly implied: readonly ImpliedMove[];
  /** Inferred moves after which a set was sealed. They only warn: the restored instance may have the old name now. */
  readonly doubted: readonly ImpliedMove[];
}

/** A move inferred from an RDS restore entry. It holds instance or cluster identifiers, not addresses. */
interface ImpliedMove {
  readonly component: string;
  readonly restored: string;
  readonly left: readonly string[];
  readonly since: string;
}

/** Derives the restrictions on a node's backups from its restore log. `entries` are oldest first. */
export function deriveBackupRestrictions(entries: readonly RestoreEntry[]): BackupGuard {
  let unfinished: RestoreEntry | undefined;
  let moves: BackupGuard['moves'] = [];
  for (const entry of entries) {
    const { act, plan, at: since, sources = [] } = entry;
    if (act === 'begun') unfinished = entry;
    if (act === 'ended') unfinished = undefined;
    if (act === 'moved') moves = [...moves, ...sources.map((move) => ({ ...move, since, plan }))];
    if (act !== 'undone') continue;
    // After an undo the node uses its old database again, so the restored database counts as replaced.
    const back = moves
      .filter((move) => move.plan === plan)
      .flatMap(({ component, at, replaces: [old] }) =>
        old === undefined ? [] : [{ component, at: old, replaces: [at], since }],
      );
    moves = [...moves.filter((move) => move.plan !== plan), ...back];
  }
  return { unfinished, moves, implied: inferMovesFromRdsRestores(entries), doubted: [] };
}

function inferMovesFromRdsRestores(entries: readonly RestoreEntry[]): ImpliedMove[] {
  const implied = new Map<string, ImpliedMove>();
  for (const { act, at: since, databases = [], sources = [] } of entries) {
    for (const { component } of act === 'undone' ? databases : sources) implied.delete(component);
    for (const { component, database: restored, keptAs } of act === 'restored' ? databases : []) {
      // Skip restores of dumps: their `keptAs` name has underscores, so it is not an RDS identifier.
      if (keptAs === null || !RdsIdentifier.safeParse(keptAs).success) continue;
      const earlier = implied.get(component);
      const left = earlier === undefined ? [keptAs] : [keptAs, earlier.restored, ...earlier.left];
      implied.set(component, { component, restored, left: left.filter((id) => id !== restored), since });
    }
  }
  return [...implied.values()];
}

/** Finds the implied move that replaced this address of a component, and returns it as a regular move. */
export function findImpliedMoveReplacingAddress(
  implied: readonly ImpliedMove[],
  component: string,
  address: string,
): BackupGuard['moves'][number] | undefined {
  const [, prefix, id = ''] = /^(rds:\w+:)(.+)$/.exec(address) ?? [];
  const move = implied.find((each) => each.component === component && each.left.includes(id));
  return move && { component, at: `${prefix}${move.restored}`, replaces: [address], since: move.since };
}

/** Returns a warning for each component whose backups may be capturing a replaced RDS instance. */
export function listPossiblyReplacedSources(
  node: string,
  { doubted }: BackupGuard,
  addresses: ReadonlyMap<string, string>,
): SourceReplaced[] {
  return [...addresses].flatMap(([component, address]) => {
    const move = findImpliedMoveReplacingAddress(doubted, component, address);
    return move === undefined ? [] : [new SourceReplaced(node, address, move)];
  });
}

/** Finds the move that replaced this address of a component. Undefined if none did, or a later move reuses it. */
export function findMoveReplacingAddress(
  { moves }: BackupGuard,
  component: string,
  address: string,
): BackupGuard['moves'][number] | undefined {
  const isSameAddress = (otherAddress: string) =>
    normalizePostgresAddress(otherAddress) === normalizePostgresAddress(address);
  const own = moves.filter((move) => move.component === component);
  const last = own.findLast(({ at, replaces }) => isSameAddress(at) || replaces.some(isSameAddress));
  return last === undefined || isSameAddress(last.at) ? undefined : own.at(-1);
}

/**
 * Throws `RestoreUnfinished` during a restore, or `SourceReplaced` if the backup would capture a replaced database.
 * `findAddress` returns the address at which the run captures a component, or undefined if it does not capture it.
 */
export function assertBackupAllowed(
  node: string,
  guard: BackupGuard,
  findAddress: (component: string) => string | undefined,
): void {
  if (guard.unfinished !== undefined) throw new RestoreUnfinished(node, guard.unfinished);
  for (const component of new Set([...guard.moves, ...guard.implied].map((move) => move.component))) {
    const address = findAddress(component);
    if (address === undefined) continue;
    const move =
      findImpliedMoveReplacingAddress(guard.implied, component, address) ??
      findMoveReplacingAddress(guard, component, address);
    if (move !== undefined) throw new SourceReplaced(node, address, move);
  }
}

/** Whether two addresses from receipts or the config are known to differ. A secret may hold any PostgreSQL address. */
export function areAddressesKnownToDiffer(one: string, other: string): boolean {
  const forms = [one, other].map((address) => /^(rds|postgres|http)|: arn:/.exec(address)?.[0]);
  if (forms.includes(undefined) || (forms.includes('postgres') && forms.includes(': arn:'))) return false;
  return normalizePostgresAddress(one) !== normalizePostgresAddress(other);
}

/** Normalizes an address for comparison: one database can be written with or without user, port and options. */
function normalizePostgresAddress(address: string): string {
  const [first = '', ...via] = maskAddress(address).split(' ');
  const url = /^postgres(ql)?:/.test(first) ? URL.parse(first) : null;
  if (url === null) return address;
  return [`${url.hostname.toLowerCase()}:${url.port === '' ? '5432' : url.port}${url.pathname}`, ...via].join(' ');
}

export const RestoreUnfinished = defineError(
  'RestoreUnfinished',
  'refused',
  (node: string, { at, by, lost }: Pick<Pause, 'at' | 'by' | 'lost'>) =>
    lost !== undefined
      ? [
          `${lost.map((part) => (part === WHOLE_NODE ? node : `${node}/${part}`)).join(', ')} may be empty: not restored since the vault was taken over at ${at}`,
          `Run \`ledgerhold restore run --node ${node}\`. Only if the node has all its data, run \`ledgerhold restore resume --node ${node} --has-data\`.`,
        ]
      : [
          `${node} is part of a restore, which ${by} began at ${at}: until that ends, a backup could have events that the network has lost`,
          `Continue \`ledgerhold restore run\`; or apply the remaining plans, and run \`ledgerhold restore check\` with their network.json. If the restore was given up, run \`ledgerhold restore resume --node ${node}\`.`,
        ],
);

export const SourceReplaced = defineError(
  'SourceReplaced',
  'refused',
  (node: string, address: string, { component, at, since }: BackupGuard['moves'][number]) => [
    `${node}/${component} would be backed up from ${address}, which is replaced: since ${since} it is at ${maskAddress(at)}`,
    `Write the new database into the config${at.startsWith('rds:') ? ', and run `npx cdk deploy --all`' : ''}. To go back to the old one, run \`ledgerhold restore apply PLAN --fenced --undo\`. If the old address leads to the node's database again, run \`ledgerhold restore resume --node ${node} --reuse-address\`.`,
  ],
);
export type SourceReplaced = InstanceType<typeof SourceReplaced>;
