import { ProbeUnavailable } from '#core/aws/probe.ts';
import {
  type CheckFinding,
  catchErrorAsFinding,
  checkUnlessUnread,
  toFailFinding,
  toOkFinding,
  toSkippedFinding,
  toUnknownFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { LedgerholdError } from '#core/errors.ts';
import { type Facts } from '#core/sets/facts.ts';
import { describeOrderOnly, type Reading } from '#core/sets/positions.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCounter } from '#core/text/format-counter.ts';
import { formatSourceWithoutCredentials, type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { assertPgDumpAcceptsCertificates, requireCompatiblePgDump } from '#io/postgres/dumps/tool.ts';
import { queryNodeRoles } from '#io/postgres/restores/permissions.ts';
import { findMissingRoleMembership, listMissingCreateDbPermission } from '#io/postgres/restores/preflight.ts';
import { withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import { openSnapshotWithoutNotes } from '#io/postgres/sessions/snapshot.ts';
import { listUnreadableObjects } from '#io/postgres/sessions/unreadable.ts';
import type { ToolOptions } from '#io/postgres/tools.ts';
import { assertStanzaFitsServer } from '#io/postgres/wal/repository.ts';
import { CONFIRM_WAL } from '#io/volumes/preflight.ts';
import { createValidatingPositionReader } from '#protocols/readers/position-reader.ts';
import { getSetLedger } from '#protocols/registry.ts';
import { formatVolumeLocation } from '#protocols/schema/volumes.ts';
import { findSlowDumps } from '../../backup/slow-dumps.ts';
import { checkDatabaseVolume } from '../../backup/volumes/snapshots.ts';
import { NotTheOwner } from '../../restore/shared/errors.ts';
import { resolveSourcesWithSuperuserLogin } from '../../restore/shared/sources.ts';
import { readCurrentPosition } from '../../restore/survey/parts.ts';
import { openRdsDatabase } from '../../shared/databases/database-readers.ts';
import { toRdsComponent } from '../../shared/databases/rds-database.ts';
import { getDatabaseVolumes } from '../../shared/inventory/node-snapshots.ts';
import { getDatabaseRepositories } from '../../shared/inventory/pgbackrest.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import type { Check, CheckContext } from '../check.ts';
import { loadCheckHooks } from '../ledger.ts';
import { checkDumpStandbys } from './dump-standbys.ts';
import { checkSharedServers } from './shared-servers.ts';
import { checkRemoteTlsVerification } from './tls.ts';

/** Checks that every database is reachable, can be dumped, belongs to its component, and has a readable position. */
export const databasesCheck: Check = {
  id: 'databases',
  title: 'databases',
  run: async (ctx) => {
    const findings: CheckFinding[] = [];
    // One at a time, for servers with few connections.
    for (const prepared of ctx.nodes) {
      const readable: string[] = [];
      for (const { component, role } of prepared.components) {
        const source = prepared.databases.get(component);
        const check = () =>
          source === undefined
            ? checkRdsDatabase(ctx, prepared, component, role)
            : checkDatabase(ctx, prepared, source, { component, role });
        const found = await catchErrorAsFinding(check);
        if (found.some(({ level }) => level === 'ok')) readable.push(component);
        findings.push(...found);
      }
      findings.push(...(await checkDumpStandbys(ctx, prepared, readable)));
      const checkSpeed = async () => {
        const slow = await findSlowDumps(ctx.vault, prepared);
        return slow === undefined ? [] : [toWarnFinding('DUMP_SLOW', slow.text, slow.remedy)];
      };
      findings.push(...(await checkUnlessUnread('the speed of the newest dumps', checkSpeed)));
      const ledger = await loadCheckHooks(ctx.ledgers, prepared.node.protocol);
      // A server that cannot be reached has its finding already.
      const others = await catchErrorAsFinding(async () => (await ledger.checkServers?.(ctx, prepared)) ?? []);
      findings.push(...others.filter(({ level }) => level === 'warn'));
      findings.push(...(await catchErrorAsFinding(() => checkSharedServers(ctx, prepared, readable))));
    }
    return findings;
  },
};

async function checkDatabase(
  ctx: CheckContext,
  prepared: PreparedNode,
  source: PostgresSource,
  part: { readonly component: string; readonly role: string },
): Promise<CheckFinding[]> {
  const { node, protocol } = prepared;
  const connection = parseConnection(source);
  const environment = ctx.childEnv;
  await using snapshot = await openSnapshotWithoutNotes(connection, { environment });
  const registered = getSetLedger(node.protocol).getIdentity?.(node);
  const reading = await createValidatingPositionReader(protocol, part, registered)(snapshot.queryFacts);
  const restoreSource = (await resolveSourcesWithSuperuserLogin(ctx, prepared)).get(part.component) ?? source;
  const server = `${part.component}: ${formatSourceWithoutCredentials(source)}, PostgreSQL ${snapshot.serverVersion}`;
  const about = `${server}, ${formatBytes(snapshot.bytes)}`;
  const common = [
    toPositionFinding(part.component, reading),
    ...checkRemoteTlsVerification(part.component, connection),
  ];
  const volume = getDatabaseVolumes(node).get(part.component);
  if (volume !== undefined) {
    const { isWalUnchecked, risks } = await checkDatabaseVolume(part.component, source, volume, {
      environment,
      signal: ctx.signal,
    });
    const unchecked = `${part.component}: this login cannot see whether \`pg_wal\` is on the volume`;
    return [
      toOkFinding(`${about}, backed up by snapshots of its volume ${formatVolumeLocation(volume)}`),
      ...(isWalUnchecked ? [toWarnFinding('WAL_LOCATION_UNKNOWN', unchecked, CONFIRM_WAL)] : []),
      ...risks,
      ...common,
    ];
  }
  const repository = getDatabaseRepositories(node).get(part.component);
  if (repository !== undefined) {
    await assertStanzaFitsServer(repository, source, { environment, signal: ctx.signal });
    return [toOkFinding(`${about}, backed up by pgBackRest as ${repository.stanza}`), ...common];
  }
  const tool = await requireCompatiblePgDump(snapshot.connection, snapshot.serverVersion, { environment });
  await assertPgDumpAcceptsCertificates(tool.connection, { environment });
  const tables = protocol.positions.queries.map(({ table }) => table);
  return [
    toOkFinding(`${about}, dumped by pg_dump ${tool.version}`),
    ...common,
    ...(await checkPermissions(part.component, source, restoreSource, tables, { environment })),
  ];
}

/** Snapshots need no connection, so a database that cannot be read from here is only reported as unchecked. */
async function checkRdsDatabase(
  ctx: CheckContext,
  prepared: PreparedNode,
  component: string,
  role: string,
): Promise<CheckFinding[]> {
  const { node } = prepared;
  const part = { ...toRdsComponent(node, component), role };
  if (node.components[part.component]?.positions === undefined) return [];
  const warnings: CheckFinding[] = [];
  const onProbeFailure = ({ message, remedy }: LedgerholdError) =>
    warnings.push(
      toWarnFinding(
        'PROBE_FAILED',
        `${part.id} was read from this machine, because its probe failed: ${message}`,
        remedy,
      ),
    );
  let facts: Facts;
  try {
    facts = await openRdsDatabase({ ...ctx, onProbeFailure }, part).readPositions();
  } catch (error) {
    const hasProbeAnswered = node.probe !== undefined && !(error instanceof ProbeUnavailable);
    if (!(error instanceof LedgerholdError) || hasProbeAnswered) throw error;
    const remedy =
      node.probe === undefined ? 'Give the node a `probe`, or run this in the VPC of its databases.' : error.remedy;
    return [
      toSkippedFinding(
        'DATABASE_OUT_OF_REACH',
        `a recovery from here could not check ${part.id}: ${error.message}`,
        remedy,
      ),
    ];
  }
  return [toPositionFinding(component, await readCurrentPosition(part, prepared, async () => facts)), ...warnings];
}

function toPositionFinding(component: string, reading: Reading): CheckFinding {
  if (reading.status === 'unknown') {
    const text = `${component}: its position cannot be read: ${reading.reason}`;
    return toUnknownFinding(
      'POSITION_UNKNOWN',
      text,
      'Use a version of ledgerhold that knows this schema. Until then the order of new backups is unknown.',
    );
  }
  if (reading.orderOnly)
    return { ...toOkFinding(describeOrderOnly(component)), remedy: 'Check yourself that the app uses this database.' };
  const counters = reading.counters.map(formatCounter).join(', ');
  const who = reading.identity === null ? '' : `, ${reading.identity}`;
  return toOkFinding(`${component}: ${counters === '' ? 'no counters' : counters}${who}`);
}

/** Reports the permissions that are missing for a dump or a restore. */
async function checkPermissions(
  component: string,
  source: PostgresSource,
  restoreSource: PostgresSource,
  tables: readonly string[],
  tools: ToolOptions,
): Promise<CheckFinding[]> {
  const { database } = parseConnection(source);
  const unreadable = await listUnreadableObjects(source, tools);
  const { owners } = await queryNodeRoles({ source, database, tables, tools });
  return withDatabaseServer(restoreSource, tools, async (server) => {
    const ownership = await server.queryOwnership(database);
    const foreign = ownership === undefined || ownership.asOwner ? undefined : ownership;
    const refusal = foreign && new NotTheOwner(database, foreign);
    const facts = await server.queryFacts();
    const missing = listMissingCreateDbPermission(facts);
    // A table that cannot be given back goes to the database's owner.
    const heirs = ownership === undefined ? [] : await server.listHeirs(ownership.owner);
    const denied = owners
      .filter((role) => !heirs.includes(role))
      .flatMap((role) => findMissingRoleMembership(role, facts));
    return [
      ...(unreadable.length === 0 ? [] : [toUnreadableTablesFinding(component, unreadable)]),
      // Not a risk for the backups: every restore plan has this step.
      ...missing.map(({ why, make }) => ({
        ...toOkFinding(why),
        remedy: `Before a restore, a superuser must run ${make}`,
      })),
      ...(refusal === undefined
        ? []
        : [
            toWarnFinding(
              'DATABASE_NOT_OWNED',
              `${component} could not be restored: ${refusal.message}`,
              refusal.remedy,
            ),
          ]),
      ...denied.map(({ why, make }) =>
        toWarnFinding(
          'ROLE_MEMBERSHIP_MISSING',
          `a restore of ${component} would lock the node out: ${why}`,
          `Have an administrator run ${make}`,
        ),
      ),
    ];
  });
}

const toUnreadableTablesFinding = (component: string, tables: readonly string[]): CheckFinding =>
  toFailFinding(
    'TABLES_UNREADABLE',
    `${component}: its user cannot read all of ${tables.join(', ')}`,
    'Use the node’s own user, or grant this one pg_read_all_data, and BYPASSRLS if tables have row-level security. Large objects of other users need a superuser.',
  );
