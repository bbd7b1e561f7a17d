import type { SetNode } from '#config/nodes.ts';
import { LedgerholdError } from '#core/errors.ts';
import type { CantonInventory } from '#core/rotation/inventory.ts';
import type { NodeKeys } from '#core/rotation/node-keys.ts';
import { listSnapshotSources } from '#features/backup/snapshot-sources.ts';
import {
  type ConfiguredPart,
  listConfiguredDatabasesWithInvariants,
  withDatabaseSnapshot,
} from '#features/restore/survey/parts.ts';
import type { Context } from '#features/shared/context.ts';
import { openRdsDatabase } from '#features/shared/databases/database-readers.ts';
import { DatabaseUnseen } from '#features/shared/logins/database-access.ts';
import { prepareSetNode } from '#features/shared/nodes.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { queryInventory } from '#protocols/canton/inventory.ts';
import { KEY_QUERIES, readPrivateKeyIds } from '#protocols/canton/keys.ts';

/** A component in RDS whose keys cannot be read from here. */
export interface UnreadableComponent {
  readonly component: string;
  readonly why: string;
  readonly remedy: string;
}

export interface CurrentKeys {
  readonly keys: ReadonlyMap<string, NodeKeys & CantonInventory>;
  /** Components in RDS. Their keys are backed up only in snapshots, so no manifest lists them. */
  readonly inRds: readonly string[];
  readonly unread: readonly UnreadableComponent[];
}

/** Databases with these roles have no keys of Canton. */
const KEYLESS_ROLES = ['app', 'validator-app'];

/** Reads the names of a node's private keys from its databases. Rejects if one outside RDS cannot be read. */
export async function readCurrentKeys(ctx: Context, node: SetNode): Promise<CurrentKeys> {
  const readSourceKeys = async (source: PostgresSource) =>
    withDatabaseSnapshot(source, ctx.childEnv, async (query) => {
      // Unclear keys are an error here, and not left out as in an inventory.
      const keys = readPrivateKeyIds(await query(KEY_QUERIES));
      return keys && { ...(await queryInventory(query)), ...keys };
    });
  const keys = new Map<string, NodeKeys>();
  for (const [component, source] of (await prepareSetNode(ctx, node)).databases) {
    const found = await readSourceKeys(source);
    if (found !== undefined) keys.set(component, found);
  }
  const parts = listRdsPartsWithKeys(ctx, node);
  const unread: UnreadableComponent[] = [];
  for (const part of parts) {
    const found = await readRdsKeys(ctx, part);
    if ('why' in found) unread.push(found);
    else keys.set(part.component, found);
  }
  return { keys, inRds: parts.map(({ component }) => component), unread };
}

function listRdsPartsWithKeys(ctx: Context, node: SetNode): ConfiguredPart[] {
  const inRds = listSnapshotSources(node).map(({ component }) => component);
  const parts = listConfiguredDatabasesWithInvariants(ctx).filter(
    (part) => part.node === node.name && inRds.includes(part.component),
  );
  return parts.filter(({ role }) => !KEYLESS_ROLES.includes(role));
}

async function readRdsKeys(ctx: Context, part: ConfiguredPart): Promise<NodeKeys | UnreadableComponent> {
  const { component, config } = part;
  const remedy =
    config.components[component]?.positions === undefined
      ? `Write \`positions\` for ${component} into the config: the address with which this machine can read its database.`
      : `Correct the name of ${component} in the config, or start its database in RDS.`;
  try {
    const { keys, kmsKeys = [], ...inventory } = await openRdsDatabase(ctx, part).readInventory();
    if (keys !== undefined) return { ...inventory, keys, kmsKeys };
    return {
      component,
      why: `the database in \`positions\` of ${part.id} is not that of a Canton node`,
      remedy: 'Correct the database in its URL.',
    };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    if (error instanceof DatabaseUnseen) return { component, why: error.message, remedy };
    return { component, why: `${part.id} cannot be read: ${error.message}`, remedy: error.remedy };
  }
}
