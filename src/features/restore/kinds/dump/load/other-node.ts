import { type LedgerholdError, readOrElse } from '#core/errors.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { Facts } from '#core/sets/facts.ts';
import { getReadingIfKnown } from '#core/sets/positions.ts';
import type { Vault } from '#core/vault.ts';
import { type AskSetAside, assertMaySetAside } from '#features/restore/shared/fresh-identity.ts';
import { retryUnread } from '#features/restore/shared/unread.ts';
import { DatabaseNotReadable } from '#io/postgres/errors.ts';
import { queryDatabaseFacts } from '#io/postgres/restore.ts';
import { ForeignDatabase } from '#protocols/readers/position-reader.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { VerifiedSet } from '#vault/verify/verified-set.ts';
import type { TargetDatabase } from './destination.ts';
import { type DestinationOptions, openDestinations } from './destinations.ts';
import { ignoreLostData } from './lost-data.ts';

const REMEDY =
  'Correct its URL in the config, and make a new plan. If the node really has changed, rename this database first. Nothing was changed.';

export interface SetAsideOptions {
  readonly vault: Vault;
  readonly maySetAside?: AskSetAside | undefined;
  /** Called if the login may replace the database, but not read whose it is. The database is only renamed. */
  readonly onOwnerUnread?: (failure: LedgerholdError) => void;
}

/**
 * Rejects with `ForeignDatabase` if the database to replace certainly belongs to another node or component than the captured
 * one, and with `FreshIdentity` if a person must tell. A missing, empty or damaged database may be replaced. A plan gives no
 * `options`, and leaves that question to the restore.
 */
export async function assertTargetNotForeignDatabase(
  destination: TargetDatabase,
  set: VerifiedSet,
  options?: SetAsideOptions,
): Promise<void> {
  const { component, target, source, server, tools } = destination;
  const { protocol, receipts } = set.proof;
  if (protocol === undefined || (await server.queryOwnership(target.database)) === undefined) return;
  const { positions } = protocol;
  const read = () => queryDatabaseFacts(source, target.database, positions.queries, tools);
  const facts = await readOrElse(
    () => retryUnread({}, read),
    (failure): undefined => {
      if (failure instanceof DatabaseNotReadable) options?.onOwnerUnread?.(failure);
      else ignoreLostData(failure);
    },
  );
  if (facts === undefined) return;
  const reading = positions.read(component.role, facts);
  if (reading.status === 'refused') assertNoOtherRole(destination, protocol, facts);
  const now = reading.status === 'known' ? reading : undefined;
  const captured = getReadingIfKnown(receipts.get(component.component)?.end?.value.reading);
  const other =
    compareOwners(toList(now?.identity ?? positions.identify?.(component.role, facts)), toList(captured?.identity)) ??
    compareOwners(now?.readsFrom, captured?.readsFrom);
  if (other === undefined) return;
  const { found, expected } = other;
  const why = `database ${target.database} belongs to ${found.join(' or ')}, but the backed-up ${component.component} to ${expected.join(' or ')}`;
  // A node that starts empty takes its name from its config, and makes only the keys anew.
  if (now !== undefined && !found.some((id) => expected.map(getName).includes(getName(id))))
    throw new ForeignDatabase(why, REMEDY);
  if (options === undefined) return;
  const owner = await findOtherOwner(options.vault, set, found);
  if (owner !== undefined) throw new ForeignDatabase(`${why}. The first is in the backups of ${owner}`, REMEDY);
  await assertMaySetAside(why, options.maySetAside);
}

/** Asks before the node is stopped. A server that does not answer yet is checked when its databases are replaced. */
export async function assertNoForeignDatabases(
  plan: RestorePlan,
  set: VerifiedSet,
  options: DestinationOptions & SetAsideOptions,
): Promise<void> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the restore makes the same check, and fails if it cannot
  await using destinations = await readOrElse(
    () => openDestinations(plan, options),
    () => undefined,
  );
  for (const destination of destinations?.all ?? []) await assertTargetNotForeignDatabase(destination, set, options);
}

const toList = (id: string | null | undefined): string[] | undefined => (typeof id === 'string' ? [id] : undefined);

/** An id without the fingerprint of its key. */
const getName = (id: string): string => id.replace(/::[^:]*$/, '');

const compareOwners = (found: readonly string[] | undefined, expected: readonly string[] | undefined) =>
  found !== undefined && expected?.every((id) => !found.includes(id)) === true ? { found, expected } : undefined;

/** The restored node's own later backups do not count: one may have been taken of the fresh identity. */
async function findOtherOwner(vault: Vault, set: VerifiedSet, ids: readonly string[]): Promise<string | undefined> {
  const own = set.manifest.value;
  for (const node of await listVaultSubfolderNames(vault)) {
    const backup = node === own.node ? own : await findNewestManifest(vault, node);
    if (backup?.components.some(({ component }) => ids.includes(backup.facts[`${component}.identity`] ?? '')))
      return node;
  }
  return undefined;
}

function assertNoOtherRole(
  { component, target }: TargetDatabase,
  { positions, roles }: NonNullable<VerifiedSet['proof']['protocol']>,
  facts: Facts,
): void {
  const matching = Object.keys(roles).filter((role) => {
    const reading = positions.read(role, facts);
    return reading.status === 'known' && !reading.orderOnly;
  });
  // A validator app's database also reads as that of any app.
  const other = matching.find((role) => role !== 'app') ?? matching[0];
  if (other === undefined) return;
  throw new ForeignDatabase(
    `database ${target.database} is that of a ${other}, but ${component.component} would replace it`,
    REMEDY,
  );
}
