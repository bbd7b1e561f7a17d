import { type CaptureSources, listCaptureSecretArns } from '#core/aws/capture-sources.ts';
import { getIdentitiesSecretName } from '#core/aws/deployed-names.ts';
import type { SourceNode, WatchedNode } from '#core/checks/watched-node.ts';
import { areKeptInDump } from '#core/sets/absent-identities.ts';
import { getComponentSecretName } from '#core/sets/identities-secret.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { BackupNode } from '../sets/backup-nodes.ts';

/** What the watchdog must know about scheduled nodes. */
export const toEnabledWatchedNodes = (
  nodes: readonly BackupNode[],
  captures: CaptureSources,
  timeZone: string,
): readonly WatchedNode[] =>
  nodes.filter(({ enabled }) => enabled).map((node) => toWatchedNode(node, captures[node.run.node] ?? {}, timeZone));

/** Also the disabled ones, because `status` and a recovery compare with their backups too. */
export function listSourceNodes(nodes: readonly BackupNode[]): SourceNode[] {
  return nodes.flatMap(({ run, enabled }) => {
    const sourceRole = getProtocol(run.protocol).refusals?.role;
    const isSource = sourceRole !== undefined && run.components.some(({ role }) => role === sourceRole);
    return isSource ? { node: run.node, roles: [sourceRole], isRetired: !enabled } : [];
  });
}

export function toWatchedNode(node: BackupNode, captures: CaptureSources[string], timeZone: string): WatchedNode {
  const { run, everySeconds, at, masterSecrets = [], mutedCounterparties, ignoredDatabases } = node;
  const hasParticipant = run.components.some(({ role }) => role === 'participant');
  return {
    node: run.node,
    everySeconds,
    timeZone,
    ...(at !== undefined && { at }),
    components: run.components.map(({ component }) => component),
    credentials: [...listCaptureSecretArns(captures), ...new Set(masterSecrets)],
    ...(mutedCounterparties && { mutedCounterparties }),
    ...(ignoredDatabases && hasParticipant && { ignoredDatabases }),
    ...(hasKeysInDump(captures) && { hasKeysInDump: true as const }),
    // The name and not the ARN, because the ARN would tie the stacks of two groups together.
    ...findIdentitiesSecretName(run.network, run.node, captures),
    ...getDeclaredReplication(node, captures),
  };
}

/** Returns the replication modes that a node's config declares for its RDS databases. */
function getDeclaredReplication(
  { run: { protocol, components }, replication = {} }: BackupNode,
  captures: CaptureSources[string],
): Pick<WatchedNode, 'replication'> {
  const databases = components.flatMap(({ component, role }) => {
    const source = captures[component];
    const mode = replication[component];
    return source === undefined || !('rds' in source) || mode === undefined
      ? []
      : [{ component, role, rds: source.rds, mode }];
  });
  return databases.length === 0 ? {} : { replication: { protocol, databases } };
}

/** The secret with the newest identities or keys of a node, if they are captured here. */
function findIdentitiesSecretName(
  network: string,
  node: string,
  components: CaptureSources[string],
): Pick<WatchedNode, 'identities'> {
  for (const [component, source] of Object.entries(components)) {
    if ('identities' in source) return { identities: getIdentitiesSecretName(network, node) };
    if ('fetched' in source) return { identities: getComponentSecretName(network, node, component) };
  }
  return {};
}

export const hasKeysInDump = (components: CaptureSources[string]): boolean =>
  Object.values(components).some(
    (each) => 'keptIdentities' in each && areKeptInDump(each.keptIdentities.keptElsewhere),
  );

/** Whether any component is captured as a snapshot. */
export const hasRdsSnapshotSources = (captures: CaptureSources): boolean =>
  Object.values(captures).some((components) => Object.values(components).some((source) => 'rds' in source));
