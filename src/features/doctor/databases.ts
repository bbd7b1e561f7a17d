import { formatBytes } from '../../core/format-bytes.ts';
import {
  type ComponentReading,
  describePrunedReaders,
  evaluateInvariants,
  type Reading,
} from '../../core/sets/positions.ts';
import { describeSource, type PostgresSource, parseConnection } from '../../io/postgres/connection.ts';
import { findDumpTool } from '../../io/postgres/dumps/tool.ts';
import { findMissingPermissions } from '../../io/postgres/restores/preflight.ts';
import { withDatabaseServer } from '../../io/postgres/servers/database-server.ts';
import { openSnapshot } from '../../io/postgres/sessions/snapshot.ts';
import { listUnreadableObjects } from '../../io/postgres/sessions/unreadable.ts';
import type { ToolOptions } from '../../io/postgres/tools.ts';
import type { Protocol } from '../../protocols/protocol.ts';
import { getSetLedger } from '../../protocols/registry.ts';
import { formatVolumeLocation } from '../../protocols/volumes.ts';
import { createPositionReader } from '../backup/capture/positions.ts';
import { checkVolume } from '../backup/volumes/snapshots.ts';
import { NotTheOwner } from '../restore/apply/errors.ts';
import { resolveRestoreSources } from '../restore/plan/sources.ts';
import { formatComparison } from '../shared/format.ts';
import { getDatabaseVolumes } from '../shared/node-snapshots.ts';
import type { PreparedNode } from '../shared/nodes.ts';
import { type Check, type CheckContext, collectFindings, type Finding, fail, ok, unknown, warn } from './check.ts';

/** Checks that every database is reachable, can be dumped, belongs to its component, and has a readable position. */
export const databasesCheck: Check = {
  id: 'databases',
  title: 'databases',
  run: async (ctx) => {
    const findings: Finding[] = [];
    // One at a time, for servers with few connections.
    for (const prepared of ctx.nodes) {
      const readings: ComponentReading[] = [];
      for (const { component, role } of sortInCaptureOrder(prepared)) {
        const source = prepared.databases.get(component);
        if (source === undefined) continue;
        findings.push(
          ...(await collectFindings(() => checkDatabase(ctx, prepared, source, { component, role }, readings))),
        );
      }
      findings.push(...comparePositions({ name: prepared.node.name, protocol: prepared.protocol }, readings));
    }
    return findings;
  },
};

/** Sorts components in capture order: on a running node, the invariants hold only for positions read in this order. */
const sortInCaptureOrder = ({ components, plan }: PreparedNode): PreparedNode['components'] =>
  plan.waves.flat().flatMap((name) => components.filter(({ component }) => component === name));

/** Compares the positions of a node's databases. That shows a fork, which a running node does not notice. */
export function comparePositions(
  { name, protocol: { laws, sameIdentity } }: { readonly name: string; readonly protocol: Protocol },
  readings: readonly ComponentReading[],
): Finding[] {
  const verdict = evaluateInvariants({ laws, sameIdentity, readings });
  if (verdict.status === 'violated') {
    const remedy =
      'Check that the config has the databases that the node opens. If so, the node has forked, as after a restore in the ' +
      'wrong order: restore the newest set from before.';
    return verdict.violations.map((text) => fail(`${name}: ${text}`, remedy));
  }
  // Unreadable positions have findings of their own.
  const pruned = describePrunedReaders(verdict.comparisons, readings);
  if (pruned.length === 0) return verdict.comparisons.map((each) => ok(`${name}: ${formatComparison(each)}`));
  const remedy =
    'Reset or onboard the reader again, or take it out of the config. Until then new sets are not verified.';
  return pruned.map((text) => fail(`${name}: ${text}`, remedy));
}

async function checkDatabase(
  ctx: CheckContext,
  prepared: PreparedNode,
  source: PostgresSource,
  part: { readonly component: string; readonly role: string },
  readings: ComponentReading[],
): Promise<Finding[]> {
  const { node, protocol } = prepared;
  const connection = parseConnection(source);
  const environment = ctx.childEnv;
  const snapshot = await openSnapshot(connection, { environment });
  try {
    const registered = getSetLedger(node.protocol).getIdentity?.(node);
    const reading = await createPositionReader(protocol, part, registered)(snapshot.queryFacts);
    readings.push({ ...part, reading });
    const restoring = (await resolveRestoreSources(ctx, prepared)).get(part.component) ?? source;
    const server = `${part.component}: ${describeSource(source)}, PostgreSQL ${snapshot.serverVersion}`;
    const about = `${server}, ${formatBytes(snapshot.bytes)}`;
    const volume = getDatabaseVolumes(node).get(part.component);
    if (volume !== undefined) {
      await checkVolume(part.component, source, volume, { environment, signal: ctx.signal });
      return [
        ok(`${about}, captured by snapshots of its volume ${formatVolumeLocation(volume)}`),
        checkReading(part.component, reading),
        ...checkTransport(part.component, source),
      ];
    }
    const tool = await findDumpTool(connection, snapshot.serverVersion, { environment });
    return [
      ok(`${about}, dumped by pg_dump ${tool.version}`),
      checkReading(part.component, reading),
      ...checkTransport(part.component, source),
      ...(await checkPermissions(part.component, source, restoring, { environment })),
    ];
  } finally {
    await snapshot.close();
  }
}

function checkReading(component: string, reading: Reading): Finding {
  if (reading.status === 'unknown') {
    const text = `${component}: its position cannot be read: ${reading.reason}`;
    return unknown(text, 'Use a version of ledgerhold that knows this schema. Until then new sets are not verified.');
  }
  const counters = reading.counters.map(({ name, value }) => `${name} ${value}`).join(', ');
  const who = reading.identity === null ? '' : `, ${reading.identity}`;
  return ok(`${component}: ${counters === '' ? 'no counters' : counters}${who}`);
}

/** Reports the permissions that are missing for a dump or a restore. */
async function checkPermissions(
  component: string,
  source: PostgresSource,
  restoring: PostgresSource,
  tools: ToolOptions,
): Promise<Finding[]> {
  const { database } = parseConnection(source);
  const unreadable = await listUnreadableObjects(source, tools);
  return withDatabaseServer(restoring, tools, async (server) => {
    const ownership = await server.queryOwnership(database);
    const foreign = ownership === undefined || ownership.asOwner ? undefined : ownership;
    const refusal = foreign && new NotTheOwner(database, foreign);
    const missing = findMissingPermissions(await server.queryFacts());
    return [
      ...(unreadable.length === 0 ? [] : [toUnreadableFinding(component, unreadable)]),
      ...missing.map(({ why, make }) => warn(`${component} could not be restored: ${why}`, `Run ${make}`)),
      ...(refusal === undefined
        ? []
        : [warn(`${component} could not be restored: ${refusal.message}`, refusal.remedy)]),
    ];
  });
}

const toUnreadableFinding = (component: string, tables: readonly string[]): Finding =>
  fail(
    `${component}: its user cannot read all of ${tables.join(', ')}`,
    'Use the node’s own user, or grant this one pg_read_all_data, and BYPASSRLS if tables have row-level security. Large objects of other users need a superuser.',
  );

/** Warns if a remote server's certificate is not verified: a password and the ledger's keys cross this connection. */
function checkTransport(component: string, source: PostgresSource): Finding[] {
  const { host, via, sslMode } = parseConnection(source);
  const local = via.length > 0 || host.startsWith('/') || /^(localhost|127\..*|::1)$/.test(host);
  if (local || sslMode.startsWith('verify')) return [];
  const text = `${component}: the server at ${host} is not verified (sslmode ${sslMode})`;
  return [warn(text, 'Give sslRootCert. Without it somebody in between could read the dump.')];
}
