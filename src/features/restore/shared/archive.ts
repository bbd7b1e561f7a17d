import type { AnyNode } from '#config/nodes.ts';
import { findArchiveSource } from '#config/sets/archives.ts';
import { defineError } from '#core/errors.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { resolveRdsSourceOrReason, toRdsComponent } from '../../shared/databases/rds-database.ts';
import { type DatabaseNames, type PreparedNode, prepareSetNode } from '../../shared/nodes.ts';

export const ArchiveTargetMissing = defineError('ArchiveTargetMissing', 'refused', (archive: string, why: string) => [
  `${archive} has no server to be restored into: ${why}`,
  'Create an empty database in RDS with that identifier, and with the login of its secret. Then run this again inside its VPC.',
]);

/** Like `prepareSetNode`. An archive gets the addresses that its databases have in RDS now. Rejects with `ArchiveTargetMissing`. */
export async function prepareRestoredNode(
  ctx: LoadedConfig,
  node: AnyNode,
  names?: DatabaseNames,
): Promise<PreparedNode> {
  const prepared = await prepareSetNode(ctx, node, names);
  const inRds = findArchiveSource(ctx.config, node.name);
  if (inRds === undefined) return prepared;
  const databases = new Map<string, PostgresSource>();
  for (const component of Object.keys(inRds.components)) {
    const source = await resolveRdsSourceOrReason(ctx, toRdsComponent(inRds, component));
    if (typeof source === 'string') throw new ArchiveTargetMissing(node.name, source);
    databases.set(component, source);
  }
  return { ...prepared, databases };
}
