import { runsOnAws } from '#config/from-aws.ts';
import type { AnyNode } from '#config/nodes.ts';
import type { ComponentName } from '#core/names.ts';
import { listNotStarted, mayHaveSuccessor } from '#core/sets/generations.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { formatRdsAddress } from '#core/snapshots/snapshots.ts';
import { formatSourceWithoutCredentials } from '#io/postgres/connection.ts';
import { getSetLedger } from '#protocols/registry.ts';
import { findNotStarted, type SurveyedDatabase } from '#vault/sets/not-started.ts';
import type { Context } from '../context.ts';
import { openDatabase } from '../databases/database-readers.ts';
import { type PreparedNode, prepareSetNode } from '../nodes.ts';

/** One at a time, for servers with few connections. */
const READ_CONCURRENCY = 1;

function findAddress({ node, databases }: PreparedNode, component: string): string | undefined {
  const source = databases.get(component);
  if (source !== undefined) return formatSourceWithoutCredentials(source);

  const { rds, rdsCluster } = node.components[component as ComponentName] ?? {};
  if (rds !== undefined) return formatRdsAddress({ kind: 'instance', id: rds });
  return rdsCluster === undefined ? undefined : formatRdsAddress({ kind: 'cluster', id: rdsCluster });
}

function listDatabases(ctx: Context, prepared: PreparedNode): SurveyedDatabase[] {
  return prepared.components.flatMap(({ component, role, reads }) => {
    const address = findAddress(prepared, component);
    if (address === undefined) return [];
    return { component, role, reads, address, readPositions: openDatabase(ctx, prepared, component).readPositions };
  });
}

/** Leaves out the databases of a successor that has not started, which have nothing to back up or compare. */
export async function omitNotStarted(ctx: Context, prepared: PreparedNode): Promise<PreparedNode> {
  const { node, components } = prepared;
  if (!mayHaveSuccessor(components)) return prepared;
  // A deployed workflow can look into the databases before their captures only through a probe.
  if (runsOnAws(ctx.config, node) && node.probe === undefined) return prepared;

  const notStarted = await findNotStarted(ctx.openVault, node.name, listDatabases(ctx, prepared), READ_CONCURRENCY);
  if (notStarted.length === 0) return prepared;

  const kept = Object.entries(node.components).filter(([component]) => !notStarted.includes(component));
  // Otherwise `doctor` would report that the config lacks these databases.
  const names = components.flatMap(({ component, source }) =>
    notStarted.includes(component) && source?.kind === 'database' ? source.database : [],
  );
  const ignored = getSetLedger(node.protocol).listIgnoredDatabases?.(node) ?? [];
  const started = { ...node, components: Object.fromEntries(kept), ignoreDatabases: [...ignored, ...names] };
  return { ...(await prepareSetNode(ctx, started)), notStarted };
}

export const prepareStartedNode = async (ctx: Context, node: AnyNode): Promise<PreparedNode> =>
  omitNotStarted(ctx, await prepareSetNode(ctx, node));

/** Describes each component that a backup has left out, and that the next one would include. */
export async function listStartedSince(ctx: Context, node: AnyNode, backup: Manifest): Promise<string[]> {
  const omitted = listNotStarted(backup);
  if (omitted.length === 0) return [];

  const { components } = await prepareStartedNode(ctx, node);
  return components.flatMap(({ component }) => (omitted.includes(component) ? `the started ${component}` : []));
}

export function describeNotStarted(node: string, components: readonly string[] = []): string[] {
  if (components.length === 0) return [];
  return [
    `${node}: the successor synchronizer has not started, so backups leave out ${components.join(', ')} until it does`,
  ];
}
