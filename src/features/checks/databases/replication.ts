import type { ComponentConfig } from '#config/nodes.ts';
import {
  type CheckFinding,
  getCause,
  toOkFinding,
  toUnknownFinding,
  toUnreadFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { ignoreError, LedgerholdError, readOrElse, tryRead } from '#core/errors.ts';
import {
  type DetectedReplication,
  detectReplicationMode,
  listReplicationConcerns,
  type Replicated,
} from '#core/replication/posture.ts';
import { detectRdsReplication, type RdsReplicationInfo } from '#core/replication/rds-replication.ts';
import { SourceUnusable } from '#core/snapshots/rds.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import {
  type CommitCost,
  measureCommitLatencies,
  queryPrimaryReplicationStatus,
} from '#io/postgres/replication/primary.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { listSnapshotSources, type SnapshotSource } from '../../backup/snapshot-sources.ts';
import type { Environment } from '../../shared/context.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import type { Check } from '../check.ts';

type RdsTopologyReader = (source: Omit<SnapshotSource, 'component'>) => Promise<RdsReplicationInfo>;

/** Checks for replication settings with which a database failover could lose commits and so fork the ledger. */
export const createReplicationCheck = (loadTopologyReader: (region?: string) => Promise<RdsTopologyReader>): Check => ({
  id: 'replication',
  title: 'replication',
  run: async ({ childEnv, config, nodes, isProbing }) => {
    const findings: CheckFinding[] = [];
    for (const prepared of nodes.filter(needsReplicationCheck)) {
      const inPostgres = await queryPostgresReplication(childEnv, prepared, isProbing);
      const inRds = await queryRdsReplication(prepared, () => loadTopologyReader(config.aws?.region));
      const parts = [...inPostgres.parts, ...inRds.parts];
      for (const part of parts) findings.push(...listComponentReplicationFindings(part, parts));
      findings.push(...inPostgres.findings, ...inRds.findings);
    }
    return findings;
  },
});

export const replicationCheck = createReplicationCheck(async (region) => {
  return (await import('#aws/snapshots/replication-topology.ts')).openTopologyReader(region);
});

function listComponentReplicationFindings(component: Replicated, allComponents: readonly Replicated[]): CheckFinding[] {
  const concerns = listReplicationConcerns(component, allComponents);
  const { mode, why } = component.found;
  const isSilent = mode === 'unknown' || (mode === 'none' && component.declared === undefined);
  if (concerns.length > 0 || isSilent) return concerns;
  return [toOkFinding(`${component.id}: ${mode === 'none' ? why : `${mode}, ${why}`}`)];
}

/** The replication of a node's components, and findings that came up while reading it. */
interface ReplicationSurvey {
  readonly parts: readonly Replicated[];
  readonly findings: readonly CheckFinding[];
}

/** Queries the replication of the PostgreSQL servers that this machine can reach, and optionally times a commit. */
async function queryPostgresReplication(
  environment: Environment,
  prepared: PreparedNode,
  shouldMeasureCommits: boolean,
): Promise<ReplicationSurvey> {
  const parts: Replicated[] = [];
  const findings: CheckFinding[] = [];
  for (const [component, source] of prepared.databases) {
    try {
      const { primary, cost } = await inspectPrimary(source, environment, shouldMeasureCommits);
      const part = buildComponentReplication(prepared, component, detectReplicationMode(primary), primary.server);
      parts.push(part);
      if (cost !== undefined) findings.push(toCommitLatencyFinding(part.id, cost));
    } catch (error) {
      if (!(error instanceof LedgerholdError)) throw error;
      const text = `${prepared.node.name}/${component}: its replication cannot be read: ${error.message}`;
      const unread = toUnknownFinding('REPLICATION_UNREAD', text, error.remedy);
      findings.push({ ...unread, cause: getCause(error), failure: error });
    }
  }
  return { parts, findings };
}

async function queryRdsReplication(
  prepared: PreparedNode,
  loadTopologyReader: () => Promise<RdsTopologyReader>,
): Promise<ReplicationSurvey> {
  const sources = listSnapshotSources(prepared.node);
  const parts: Replicated[] = [];
  const findings: CheckFinding[] = [];
  const readTopology = sources.length === 0 ? undefined : await loadTopologyReader();
  for (const source of sources) {
    const read = await tryRead(async () => readTopology?.(source).catch(ignoreError(SourceUnusable)));
    if (read.failure !== undefined) {
      findings.push(toUnreadFinding(`the replication of ${prepared.node.name}/${source.component}`, read.failure));
      continue;
    }

    // `rdsCheck` reports a database that does not exist.
    const topology = read.value;
    if (topology === undefined) continue;
    const { replication } = getComponentConfig(prepared, source.component);
    const found = detectRdsReplication(source, topology, replication?.mode);
    if (found === undefined)
      findings.push(toReplicationNotCheckedFinding(`${prepared.node.name}/${source.component}`, topology));
    else parts.push(buildComponentReplication(prepared, source.component, found));
  }
  return { parts, findings };
}

function buildComponentReplication(
  prepared: PreparedNode,
  component: string,
  detected: DetectedReplication,
  server?: string,
): Replicated {
  const { node, protocol } = prepared;
  const { role = component, replication } = getComponentConfig(prepared, component);
  const known = { id: `${node.name}/${component}`, role, laws: protocol.laws, found: detected, server };
  return { ...known, declared: replication?.mode };
}

const getComponentConfig = ({ node }: PreparedNode, component: string): Partial<ComponentConfig> =>
  new Map<string, ComponentConfig>(Object.entries(node.components)).get(component) ?? {};

/** Whether a node's replication matters: its ledger compares positions, or the config declares a replication mode. */
const needsReplicationCheck = ({ node, protocol }: PreparedNode): boolean =>
  protocol.laws.length > 0 || Object.values(node.components).some(({ replication }) => replication !== undefined);

async function inspectPrimary(source: PostgresSource, environment: Environment, shouldMeasureCommits: boolean) {
  const connection = parseConnection(source);
  await using session = await openSession(connection, { environment });
  const primary = await queryPrimaryReplicationStatus(session, connection);
  const isMeasured = shouldMeasureCommits && detectReplicationMode(primary).mode === 'synchronous';
  const cost = isMeasured
    ? await readOrElse(
        async () => measureCommitLatencies(session),
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the latency is only shown, and never judged
        () => undefined,
      )
    : undefined;
  return { primary, cost };
}

const toCommitLatencyFinding = (componentId: string, { local, synchronous }: CommitCost): CheckFinding =>
  toOkFinding(
    `${componentId}: a commit takes ${synchronous.toFixed(1)} ms, and ${local.toFixed(1)} ms if it does not wait for the standby`,
  );

const toReplicationNotCheckedFinding = (componentId: string, { engine }: RdsReplicationInfo): CheckFinding =>
  toWarnFinding(
    'REPLICATION_UNSUPPORTED',
    `${componentId}: the replication of ${engine} is not checked`,
    'Check yourself that a sequencer’s standby has every commit before it is acknowledged.',
  );
