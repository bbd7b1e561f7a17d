import type { CliContext } from '../../cli/command.ts';
import type { ComponentConfig, SetNode } from '../../config/nodes.ts';
import { omitSecretVariables } from '../../config/secrets.ts';
import { LedgerholdError } from '../../core/errors.ts';
import {
  type DetectedReplication,
  detectReplication,
  listReplicationConcerns,
  type Mode,
  type Replicated,
} from '../../core/replication/posture.ts';
import { detectRdsReplication, type RdsReplicationInfo } from '../../core/replication/rds-replication.ts';
import { type PostgresSource, parseConnection } from '../../io/postgres/connection.ts';
import { type CommitCost, measureCommitCost, readPrimary } from '../../io/postgres/replication/primary.ts';
import { openSession, type Session } from '../../io/postgres/sessions/session.ts';
import { type SnapshotSource, snapshotSources } from '../backup/snapshot-sources.ts';
import type { NodeReplication } from '../serve/replication.ts';
import type { LoadedConfig } from '../shared/config.ts';
import type { PreparedNode } from '../shared/nodes.ts';
import { type Check, type Finding, ok, unknown, warn } from './check.ts';

type LookAtRds = (source: Omit<SnapshotSource, 'component'>) => Promise<RdsReplicationInfo>;

/** Every component whose position counts replicates so that a failover cannot fork the network. */
export const replicationCheckWith = (open: (region?: string) => Promise<LookAtRds>): Check => ({
  id: 'replication',
  title: 'replication',
  run: async ({ shell, loaded, nodes }) => {
    const findings: Finding[] = [];
    for (const prepared of nodes.filter(isCompared)) {
      const here = await seenHere(shell, loaded, prepared, true);
      const inRds = await seenInRds(prepared, () => open(loaded.config.aws?.region));
      const parts = [...here.parts, ...inRds.parts];
      findings.push(...parts.flatMap((part) => findingsAbout(part, parts)), ...here.findings, ...inRds.findings);
    }
    return findings;
  },
});

export const replicationCheck = replicationCheckWith(async (region) => {
  return (await import('../../aws/replication/topology.ts')).openTopologyReader(region);
});

/** What `serve` raises an alarm for. Undefined if a database does not answer, or does not show its standbys. */
export async function replicationNow(
  shell: CliContext,
  loaded: LoadedConfig,
  prepared: PreparedNode,
): Promise<NodeReplication | undefined> {
  const { parts, isWhole } = await seenHere(shell, loaded, prepared, false);
  if (!isWhole) return undefined;
  const concerns = parts.flatMap((part) => listReplicationConcerns(part, parts));
  const wrong = concerns.filter(({ level }) => level === 'fail').map(({ text }) => text);
  if (wrong.length === 0 && concerns.some(({ level }) => level === 'unknown')) return undefined;
  return { node: prepared.node.name, wrong };
}

function findingsAbout(part: Replicated, all: readonly Replicated[]): Finding[] {
  const concerns = listReplicationConcerns(part, all);
  const { mode, why } = part.found;
  const isSilent = mode === 'unknown' || (mode === 'none' && part.declared === undefined);
  if (concerns.length > 0 || isSilent) return concerns;
  return [ok(`${part.id}: ${mode === 'none' ? why : `${mode}, ${why}`}`)];
}

/** The components of a node, and what else is to be said. */
interface Seen {
  readonly parts: readonly Replicated[];
  readonly findings: readonly Finding[];
}

/** Asks the servers that can be reached from here. `isMeasured`: also what a commit costs. */
async function seenHere(
  { env }: CliContext,
  { config }: LoadedConfig,
  prepared: PreparedNode,
  isMeasured: boolean,
): Promise<Seen & { readonly isWhole: boolean }> {
  const [parts, findings]: [Replicated[], Finding[]] = [[], []];
  const environment = omitSecretVariables(env, config);
  for (const [component, source] of prepared.databases) {
    try {
      const { primary, cost } = await asked(source, environment, isMeasured);
      const part = partOf(prepared, component, detectReplication(primary), primary.server);
      parts.push(part);
      if (cost !== undefined) findings.push(costFinding(part.id, cost));
    } catch (error) {
      if (!(error instanceof LedgerholdError)) throw error;
      const text = `${prepared.node.name}/${component}: its replication cannot be read: ${error.message}`;
      findings.push(unknown(text, error.remedy));
    }
  }
  return { parts, findings, isWhole: parts.length === prepared.databases.size };
}

async function seenInRds(prepared: PreparedNode, open: () => Promise<LookAtRds>): Promise<Seen> {
  const sources = snapshotSources(prepared.node);
  const [parts, findings]: [Replicated[], Finding[]] = [[], []];
  const lookAt = sources.length === 0 ? undefined : await open();
  for (const source of sources) {
    const nature = await lookAt?.(source).catch((error: unknown) => {
      // The check of databases in RDS reports it.
      if (error instanceof LedgerholdError) return undefined;
      throw error;
    });
    if (nature === undefined) continue;
    const found = detectRdsReplication(source, nature, declaredOf(prepared, source.component));
    if (found === undefined) findings.push(notChecked(`${prepared.node.name}/${source.component}`, nature));
    else parts.push(partOf(prepared, source.component, found));
  }
  return { parts, findings };
}

function partOf(prepared: PreparedNode, component: string, found: DetectedReplication, server?: string): Replicated {
  const { node, protocol } = prepared;
  const { role = component } = configOf(prepared, component);
  const known = { id: `${node.name}/${component}`, role, laws: protocol.laws, found, server };
  return { ...known, declared: declaredOf(prepared, component) };
}

const configOf = ({ node }: PreparedNode, component: string): Partial<ComponentConfig> =>
  new Map<string, ComponentConfig>(Object.entries(node.components)).get(component) ?? {};

const declaredOf = (prepared: PreparedNode, component: string): Mode | undefined =>
  configOf(prepared, component).replication?.mode;

/** Positions are compared for this ledger, or the config says what to expect. */
export const isCompared = ({ node, protocol }: PreparedNode): boolean => protocol.laws.length > 0 || isDeclared(node);

const isDeclared = ({ components }: SetNode): boolean =>
  Object.values(components).some(({ replication }) => replication !== undefined);

async function asked(source: PostgresSource, environment: CliContext['env'], isMeasured: boolean) {
  const connection = parseConnection(source);
  const session = await openSession(connection, { environment });
  try {
    const primary = await readPrimary(session, connection);
    return {
      primary,
      cost: isMeasured && detectReplication(primary).mode === 'synchronous' ? await costIn(session) : undefined,
    };
  } finally {
    await session.close();
  }
}

/** A measurement that fails is no finding. */
const costIn = (session: Session): Promise<CommitCost | undefined> =>
  measureCommitCost(session).catch((error: unknown) => {
    if (error instanceof LedgerholdError) return undefined;
    throw error;
  });

const costFinding = (id: string, { local, synchronous }: CommitCost): Finding =>
  ok(
    `${id}: a commit takes ${synchronous.toFixed(1)} ms, and ${local.toFixed(1)} ms if it does not wait for the standby`,
  );

const notChecked = (id: string, { engine }: RdsReplicationInfo): Finding =>
  warn(
    `${id}: the replication of ${engine} is not checked`,
    'See yourself that a sequencer’s standby has every commit before it is answered.',
  );
