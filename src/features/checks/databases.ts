import { formatBytes } from '../../core/format-bytes.ts';
import {
  type ComponentReading,
  describeReadersBehindPruning,
  evaluateInvariants,
  type Reading,
} from '../../core/sets/positions.ts';
import { formatSourceWithoutCredentials, type PostgresSource, parseConnection } from '../../io/postgres/connection.ts';
import { requireCompatiblePgDump } from '../../io/postgres/dumps/tool.ts';
import { listMissingCreateDbPermission } from '../../io/postgres/restores/preflight.ts';
import { withDatabaseServer } from '../../io/postgres/servers/database-server.ts';
import { openSnapshot } from '../../io/postgres/sessions/snapshot.ts';
import { listUnreadableObjects } from '../../io/postgres/sessions/unreadable.ts';
import type { ToolOptions } from '../../io/postgres/tools.ts';
import type { Protocol } from '../../protocols/protocol.ts';
import { getSetLedger } from '../../protocols/registry.ts';
import { formatVolumeLocation } from '../../protocols/volumes.ts';
import { createValidatingPositionReader } from '../backup/capture/positions.ts';
import { assertDatabaseVolumeSafeToSnapshot } from '../backup/volumes/snapshots.ts';
import { NotTheOwner } from '../restore/apply/errors.ts';
import { resolveSourcesWithSuperuserLogin } from '../restore/plan/sources.ts';
import { formatComparison } from '../shared/format.ts';
import { getDatabaseVolumes } from '../shared/node-snapshots.ts';
import type { PreparedNode } from '../shared/nodes.ts';
import {
  type Check,
  type CheckContext,
  type CheckFinding,
  catchErrorAsFinding,
  toFailFinding,
  toOkFinding,
  toUnknownFinding,
  toWarnFinding,
} from './check.ts';

/** Checks that every database is reachable, can be dumped, belongs to its component, and has a readable position. */
export const databasesCheck: Check = {
  id: 'databases',
  title: 'databases',
  run: async (ctx) => {
    const findings: CheckFinding[] = [];
    // One at a time, for servers with few connections.
    for (const prepared of ctx.nodes) {
      const readings: ComponentReading[] = [];
      for (const { component, role } of sortInCaptureOrder(prepared)) {
        const source = prepared.databases.get(component);
        if (source === undefined) continue;
        findings.push(
          ...(await catchErrorAsFinding(() =>
            checkDatabaseAndRecordPosition(ctx, prepared, source, { component, role }, readings),
          )),
        );
      }
      findings.push(...checkPositionInvariants({ name: prepared.node.name, protocol: prepared.protocol }, readings));
    }
    return findings;
  },
};

/** Sorts components in capture order: on a running node, the invariants hold only for positions read in this order. */
const sortInCaptureOrder = ({ components, plan }: PreparedNode): PreparedNode['components'] =>
  plan.waves.flat().flatMap((name) => components.filter(({ component }) => component === name));

/** Compares the positions of a node's databases. That shows a fork, which a running node does not notice. */
export function checkPositionInvariants(
  { name, protocol: { laws, sameIdentity } }: { readonly name: string; readonly protocol: Protocol },
  readings: readonly ComponentReading[],
): CheckFinding[] {
  const verdict = evaluateInvariants({ laws, sameIdentity, readings });
  if (verdict.status === 'violated') {
    const remedy =
      'Check that the config has the databases that the node opens. If so, the node has forked, as after a restore in the ' +
      'wrong order: restore the newest set from before.';
    return verdict.violations.map((text) => toFailFinding(`${name}: ${text}`, remedy));
  }
  // Unreadable positions have findings of their own.
  const pruned = describeReadersBehindPruning(verdict.comparisons, readings);
  if (pruned.length === 0) return verdict.comparisons.map((each) => toOkFinding(`${name}: ${formatComparison(each)}`));
  const remedy =
    'Reset or onboard the reader again, or take it out of the config. Until then new sets are not verified.';
  return pruned.map((text) => toFailFinding(`${name}: ${text}`, remedy));
}

async function checkDatabaseAndRecordPosition(
  ctx: CheckContext,
  prepared: PreparedNode,
  source: PostgresSource,
  part: { readonly component: string; readonly role: string },
  readings: ComponentReading[],
): Promise<CheckFinding[]> {
  const { node, protocol } = prepared;
  const connection = parseConnection(source);
  const environment = ctx.childEnv;
  const snapshot = await openSnapshot(connection, { environment });
  try {
    const registered = getSetLedger(node.protocol).getIdentity?.(node);
    const reading = await createValidatingPositionReader(protocol, part, registered)(snapshot.queryFacts);
    readings.push({ ...part, reading });
    const restoreSource = (await resolveSourcesWithSuperuserLogin(ctx, prepared)).get(part.component) ?? source;
    const server = `${part.component}: ${formatSourceWithoutCredentials(source)}, PostgreSQL ${snapshot.serverVersion}`;
    const about = `${server}, ${formatBytes(snapshot.bytes)}`;
    const volume = getDatabaseVolumes(node).get(part.component);
    if (volume !== undefined) {
      await assertDatabaseVolumeSafeToSnapshot(part.component, source, volume, { environment, signal: ctx.signal });
      return [
        toOkFinding(`${about}, captured by snapshots of its volume ${formatVolumeLocation(volume)}`),
        toPositionFinding(part.component, reading),
        ...checkRemoteTlsVerification(part.component, source),
      ];
    }
    const tool = await requireCompatiblePgDump(connection, snapshot.serverVersion, { environment });
    return [
      toOkFinding(`${about}, dumped by pg_dump ${tool.version}`),
      toPositionFinding(part.component, reading),
      ...checkRemoteTlsVerification(part.component, source),
      ...(await checkDumpAndRestorePermissions(part.component, source, restoreSource, { environment })),
    ];
  } finally {
    await snapshot.close();
  }
}

function toPositionFinding(component: string, reading: Reading): CheckFinding {
  if (reading.status === 'unknown') {
    const text = `${component}: its position cannot be read: ${reading.reason}`;
    return toUnknownFinding(
      text,
      'Use a version of ledgerhold that knows this schema. Until then new sets are not verified.',
    );
  }
  const counters = reading.counters.map(({ name, value }) => `${name} ${value}`).join(', ');
  const who = reading.identity === null ? '' : `, ${reading.identity}`;
  return toOkFinding(`${component}: ${counters === '' ? 'no counters' : counters}${who}`);
}

/** Reports the permissions that are missing for a dump or a restore. */
async function checkDumpAndRestorePermissions(
  component: string,
  source: PostgresSource,
  restoreSource: PostgresSource,
  tools: ToolOptions,
): Promise<CheckFinding[]> {
  const { database } = parseConnection(source);
  const unreadable = await listUnreadableObjects(source, tools);
  return withDatabaseServer(restoreSource, tools, async (server) => {
    const ownership = await server.queryOwnership(database);
    const foreign = ownership === undefined || ownership.asOwner ? undefined : ownership;
    const refusal = foreign && new NotTheOwner(database, foreign);
    const missing = listMissingCreateDbPermission(await server.queryFacts());
    return [
      ...(unreadable.length === 0 ? [] : [toUnreadableTablesFinding(component, unreadable)]),
      ...missing.map(({ why, make }) => toWarnFinding(`${component} could not be restored: ${why}`, `Run ${make}`)),
      ...(refusal === undefined
        ? []
        : [toWarnFinding(`${component} could not be restored: ${refusal.message}`, refusal.remedy)]),
    ];
  });
}

const toUnreadableTablesFinding = (component: string, tables: readonly string[]): CheckFinding =>
  toFailFinding(
    `${component}: its user cannot read all of ${tables.join(', ')}`,
    'Use the node’s own user, or grant this one pg_read_all_data, and BYPASSRLS if tables have row-level security. Large objects of other users need a superuser.',
  );

/** Warns if a remote server's certificate is not verified: a password and the ledger's keys cross this connection. */
function checkRemoteTlsVerification(component: string, source: PostgresSource): CheckFinding[] {
  const { host, via, sslMode } = parseConnection(source);
  const local = via.length > 0 || host.startsWith('/') || /^(localhost|127\..*|::1)$/.test(host);
  if (local || sslMode.startsWith('verify')) return [];
  const text = `${component}: the server at ${host} is not verified (sslmode ${sslMode})`;
  return [toWarnFinding(text, 'Give sslRootCert. Without it somebody in between could read the dump.')];
}
