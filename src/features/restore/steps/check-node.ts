import type { AnyNode } from '#config/nodes.ts';
import { tryRead } from '#core/errors.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { openDatabase } from '../../shared/databases/database-readers.ts';
import { DeploymentSilent } from '../../shared/logins/effective-database.ts';
import { type PreparedNode, prepareSetNode } from '../../shared/nodes.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { listPostRollbackWaits } from '../failover/follow-ups.ts';
import { isOutOfReach } from '../shared/unread.ts';
import {
  type ConfiguredPart,
  listConfiguredDatabasesWithInvariants,
  listInvariants,
  prepareNodeWithNewestSetFallback,
} from '../survey/parts.ts';
import { type CheckOptions, checkDatabases, type RestoreCheckResult } from './check-restore.ts';

export interface NodeCheckResult extends RestoreCheckResult {
  /** What no database of the config shows, one sentence each. */
  readonly unseen: readonly string[];
}

/**
 * Compares the databases of a node that somebody else has restored with each other, and with their readers and sources
 * in the config. Needs no backup, and writes nothing.
 */
export async function checkNodeWithoutPlan(
  ctx: Context,
  name: string,
  { wait = false, toleranceSeconds }: CheckOptions,
): Promise<NodeCheckResult> {
  const node = requireNamedOrOnlyNode(ctx.config, name);
  const parts = listConfiguredDatabasesWithInvariants(ctx).filter((part) => part.node === node.name);
  if (parts.length === 0)
    throw new UsageError(`${node.name} has no databases with positions to compare`, 'Give the plan of its recovery.');
  const prepared = await prepareStoppedNode(ctx, node);
  // A node must run to catch up.
  const { inUse = [], unasked = [] } = wait ? {} : await findDatabasesInUse(ctx, prepared);
  const orderOnly = new Set<string>();
  const databases = {
    prepared,
    // The backup is not one of ours, so it has no name.
    parts: parts.map((part) => ({ ...part, choice: { kind: 'set', set: '' } as const })),
    restores: [],
    waits: listPostRollbackWaits(parts),
    stoppedBy: ctx.clock.now().getTime(),
    doubts: inUse,
    onOrderOnly: (id: string) => orderOnly.add(id),
  };
  const result = await checkDatabases(ctx, databases, { wait, toleranceSeconds });
  return {
    ...result,
    unseen: [
      ...unasked.map((id) => `Whether ${id} is in use. Stop the node first.`),
      ...listUnseen(parts, [...orderOnly]),
    ],
  };
}

/** A stopped node cannot say which databases it uses. Only then is the vault read. */
async function prepareStoppedNode(ctx: Context, node: AnyNode): Promise<PreparedNode> {
  try {
    return await prepareSetNode(ctx, node).catch(async (error: unknown) => {
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the newest backup names the databases instead
      if (!(error instanceof DeploymentSilent)) throw error;
      return prepareNodeWithNewestSetFallback(ctx, node, await ctx.openVault());
    });
  } catch (cause) {
    if (!(cause instanceof DeploymentSilent)) throw cause;
    const remedy = 'Do not start the node. Write the database’s name into `url`, and remove `database` for this check.';
    throw new DeploymentSilent(cause.message, remedy, { cause });
  }
}

/** A source that runs catches up past its reader, which hides a fork. */
async function findDatabasesInUse(
  ctx: Context,
  prepared: PreparedNode,
): Promise<Record<'inUse' | 'unasked', string[]>> {
  const inUse: string[] = [];
  const unasked: string[] = [];
  for (const component of Object.keys(prepared.node.components)) {
    const id = `${prepared.node.name}/${component}`;
    const clients = await tryRead(openDatabase(ctx, prepared, component).listClients);
    if (clients.failure !== undefined) {
      if (isOutOfReach(clients.failure)) unasked.push(id);
      else inUse.push(`${id} may be in use: ${clients.failure.message}`);
      continue;
    }

    const writers = clients.value.filter(({ mayWrite, ours }) => mayWrite && !ours).map(({ text }) => text);
    if (writers.length > 0) inUse.push(`${id} is in use by ${writers.join(', ')}: stop the node, and check again`);
  }
  return { inUse, unasked };
}

function listUnseen(parts: readonly ConfiguredPart[], orderOnly: readonly string[]): string[] {
  const invariants = listInvariants(parts);
  const sources = parts.filter(({ role }) =>
    invariants.some(({ upper, withinNode }) => withinNode && upper.role === role),
  );
  return [
    ...orderOnly.map((id) =>
      parts.some((part) => part.id === id && part.hasOwnRecords === true)
        ? `The offset of ${id}. Keep it stopped until you have looked that up by its last record time.`
        : `The position of ${id}. It must be restored to an earlier time than what it reads from.`,
    ),
    ...sources.map(({ id }) => `Readers of ${id} that are not in the config. None may be ahead of it.`),
    'Whether a synchronizer outside the config has pruned events that this node still needs.',
    'Keys, packages and users that were added after the restored time. Add them again.',
    'Whether the node has run since the restore, or still runs on its old databases.',
  ];
}
