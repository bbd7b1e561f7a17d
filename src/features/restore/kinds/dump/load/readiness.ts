import type { ByteFilter } from '#core/ports.ts';
import type { LeftOut } from '#core/restore/left-out.ts';
import type { TargetState } from '#core/restore/state.ts';
import type { EndReceipt } from '#core/sets/receipts.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import type { Vault } from '#core/vault.ts';
import { NotReadyToRestore } from '#features/restore/shared/errors.ts';
import { openArtifactStart } from '#features/restore/shared/open-artifact.ts';
import { LOW_DISK } from '#features/restore/shared/room.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { LoginRefused, NoSuchDatabase, WrongPassword } from '#io/postgres/errors.ts';
import { openDumpForRestore } from '#io/postgres/restore.ts';
import { findMissingPublicSchemaAccess, predictOmissions } from '#io/postgres/restores/expected.ts';
import { listMissingCreateDbPermission } from '#io/postgres/restores/preflight.ts';
import { filterSupportedOptions } from '#io/postgres/servers/database-options.ts';
import type { ServerFacts } from '#io/postgres/servers/facts.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { parseMajorVersion } from '#io/postgres/tool-folder.ts';
import { IdentityNeeded } from '#vault/transfer/artifact.ts';
import type { VerifiedSet } from '#vault/verify/verified-set.ts';
import type { TargetDatabase } from './destination.ts';
import { assertOwnersRestorable, type LockoutOptions, listPositionTables } from './lockout.ts';

/** A database that will be restored. */
export interface PendingRestore {
  readonly destination: TargetDatabase;
  /** The name of the staging database that the dump is restored into, before it replaces the database in use. */
  readonly beside: string;
  /** A database has that name, and is dropped before the load. */
  readonly replacesCopy: boolean;
  /** The end receipt of the database's capture. */
  readonly receipt: Pick<EndReceipt, 'notes' | 'versions'> | undefined;
  readonly positionTables: readonly string[];
}

/** The databases of a set that are still to be restored. */
export const listPendingRestores = (
  states: Iterable<readonly [TargetDatabase, TargetState]>,
  set: VerifiedSet,
): PendingRestore[] =>
  [...states].flatMap(([destination, state]) =>
    state.next === 'restore' && !state.isLoaded
      ? [
          {
            destination,
            beside: state.names.beside,
            replacesCopy: state.beside !== 'free',
            receipt: set.proof.receipts.get(destination.component.component)?.end?.value,
            positionTables: listPositionTables(set),
          },
        ]
      : [],
  );

/** The expected result of restoring a database, from its server and the first bytes of its dump. */
export interface Readiness {
  /** What would differ from the captured database; undefined if there is no identity to open the dump. */
  readonly leftOut: readonly LeftOut[] | undefined;
  /** The most disk space that the restore needs. */
  readonly bytes: number;
  /** Why the restore could fail, although nothing is known to be missing. */
  readonly doubts: readonly LeftOut[];
}

interface ReadinessCheck extends Readiness {
  /** What must be fixed before the restore. */
  readonly missing: readonly LeftOut[];
}

interface ReadinessOptions extends LockoutOptions {
  readonly vault: Vault;
  readonly decrypt?: ByteFilter;
  /** The user knows that the databases are smaller than estimated. */
  readonly acceptsLowDisk?: boolean | undefined;
}

/**
 * Resolves to the readiness of each component. Rejects with `NotReadyToRestore` if something is missing that a restore of
 * these databases needs, or with `NodeLockedOut`.
 */
export async function requireRestoreReadiness(
  allPendingRestores: readonly PendingRestore[],
  options: ReadinessOptions,
): Promise<ReadonlyMap<string, Readiness>> {
  const found = new Map<string, Readiness>();
  for (const pending of allPendingRestores) {
    const { component } = pending.destination.component;
    const { missing, ...readiness } = await inspectReadiness(pending, allPendingRestores, options);
    if (missing.length > 0) throw new NotReadyToRestore(component, missing);
    found.set(component, readiness);
  }
  return found;
}

async function inspectReadiness(
  pending: PendingRestore,
  allPendingRestores: readonly PendingRestore[],
  options: ReadinessOptions,
): Promise<ReadinessCheck> {
  const { destination, beside, receipt } = pending;
  const { component, target, server } = destination;
  const { artifact } = component;
  const facts = await server.queryFacts();
  const space = await checkDiskSpace(pending, allPendingRestores, options.acceptsLowDisk);
  const bytes = await estimateRestoredDatabaseBytes(pending);
  const missing = [
    ...listMissingCreateDbPermission(facts),
    ...(await findMissingLoginPermission(destination, beside)),
    ...space.missing,
  ];
  const { workers } = await server.listAttachments(target.database);
  const doubts = [...listWarningsIfServerOlder(receipt?.versions['server'], facts), ...space.doubts, ...workers];
  try {
    const dump = await openDumpForRestore(artifact.content, openArtifactStart(options, artifact));
    await dump.close();
    const owner = (await server.queryOwnership(target.database))?.owner;
    const form = filterSupportedOptions(dump.database?.form ?? new Map(), facts, target.database);
    const replaced = { database: dump.database, name: target.database, owner };
    const entries = dump.archive?.head.entries ?? [];
    const inside = predictOmissions(entries, replaced, facts);
    if (missing.length === 0 && options.acceptsLockout !== true)
      await assertOwnersRestorable(destination, dump, pending.positionTables, facts);
    doubts.push(...findMissingPublicSchemaAccess(entries, facts));
    const leftOut = [...form.leftOut, ...(await server.listMissingLocales(form.form)), ...inside.leftOut];
    return { missing: [...missing, ...inside.missing], leftOut, bytes, doubts };
  } catch (error) {
    if (error instanceof IdentityNeeded) return { missing, leftOut: undefined, bytes, doubts };
    throw error;
  }
}

/** Tries to log in to the staging database. The server applies `pg_hba.conf` before it checks that a database exists. */
async function findMissingLoginPermission({ source, tools }: TargetDatabase, database: string): Promise<LeftOut[]> {
  const connection = { ...parseConnection(source), database };
  try {
    const session = await openSession(connection, tools);
    await session.close();
    return [];
  } catch (error) {
    if (error instanceof NoSuchDatabase) return [];
    if (!(error instanceof LoginRefused || error instanceof WrongPassword)) throw error;
    const what = `the permission to connect to ${database}, which the restore creates,`;
    const make = `-- allow ${connection.user} to connect to ${database} in pg_hba.conf, then: SELECT pg_reload_conf();`;
    return [{ what, why: error.message, make }];
  }
}

/** Warns if the server is older than the captured one: it rejects newer features, which the data may need. */
export function listWarningsIfServerOlder(
  capturedServerVersion: string | undefined,
  { version }: Pick<ServerFacts, 'version'>,
): LeftOut[] {
  const major = capturedServerVersion === undefined ? version : parseMajorVersion(capturedServerVersion);
  if (major <= version) return [];
  const why = `the database is from version ${major}, and this server of version ${version} may refuse what is new in it`;
  return [{ what: `PostgreSQL ${major}`, why, make: `-- restore into a server of version ${major}` }];
}

/** Checks the server's free space. Its databases share the disk, so only the first of them gets the result. */
export async function checkDiskSpace(
  pending: PendingRestore,
  allPendingRestores: readonly PendingRestore[],
  acceptsLowDisk = false,
): Promise<Pick<ReadinessCheck, 'missing' | 'doubts'>> {
  const onServer = allPendingRestores.filter(
    ({ destination }) => destination.target.server === pending.destination.target.server,
  );
  const room = onServer[0] === pending ? await measureRoom(onServer, acceptsLowDisk) : undefined;
  if (room === undefined || room.free >= Math.max(room.needed, room.most)) return { missing: [], doubts: [] };

  const { free, needed, most } = room;
  const names = onServer.map(({ destination }) => destination.component.component).join(' and ');
  const needs = free < needed ? `about ${formatBytes(needed)}` : `up to ${formatBytes(most)}`;
  const why = `the server's disk has ${formatBytes(free)} free, and ${names} ${onServer.length === 1 ? 'needs' : 'need'} ${needs}`;
  const advice = '-- free some space, or give the server a larger disk';
  if (free >= needed) return { missing: [], doubts: [{ what: 'disk space', why, make: advice }] };

  const make = acceptsLowDisk ? advice : `${advice}. If you know that it fits, add --accept ${LOW_DISK}`;
  return { missing: [{ what: 'disk space', why, make }], doubts: [] };
}

/** Row headers and indexes seldom make a table more than ten times as large as its rows in a dump. */
const MAX_GROWTH = 10;

/** The catalogs of an empty database, and the first pages of its tables. */
const EMPTY_DATABASE_BYTES = 16e6;

/**
 * The one rule for disk space, for the databases of one server: a restore is refused if `free` is less than `needed`.
 * `most`: their size at the backup, with dead rows. All in bytes. Half-loaded copies count as free. Undefined if the
 * disk cannot be seen.
 */
export async function measureRoom(
  onServer: readonly PendingRestore[],
  acceptsLowDisk = false,
): Promise<Record<'free' | 'needed' | 'most', number> | undefined> {
  const server = onServer[0]?.destination.server;
  const free = await server?.queryFreeSpace();
  if (server === undefined || free === undefined) return undefined;

  const room = { free, needed: 0, most: 0 };
  for (const one of onServer) {
    const bytes = await estimateRestoredDatabaseBytes(one);
    const dumped = one.destination.component.artifact.plain.size;
    // A dump's hex encoding at most doubles the data, so less than half of it cannot be enough.
    room.needed += Math.min(bytes, acceptsLowDisk ? dumped / 2 : EMPTY_DATABASE_BYTES + MAX_GROWTH * dumped);
    room.most += bytes;
    if (one.replacesCopy) room.free += (await server.querySize(one.beside)) ?? 0;
  }
  if (!acceptsLowDisk) room.needed += await server.queryLogGrowth(room.needed);
  return room;
}

/** The captured database's size on disk. Older receipts omit it: then uses the current size, or half the dump's. */
async function estimateRestoredDatabaseBytes({
  destination: { component, target, server },
  receipt,
}: PendingRestore): Promise<number> {
  const noted = receipt?.notes['bytes'];
  if (noted !== undefined) return Number(noted);
  return (await server.querySize(target.database)) ?? component.artifact.plain.size / 2;
}
