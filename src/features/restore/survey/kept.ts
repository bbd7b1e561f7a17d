import type { SetNode } from '#config/nodes.ts';
import { findArchiveSource } from '#config/sets/archives.ts';
import { tryRead } from '#core/errors.ts';
import { NoSuchDatabase } from '#io/postgres/errors.ts';
import { type Context, findConfiguredContext, type VaultContext } from '../../shared/context.ts';
import { openDatabase } from '../../shared/databases/database-readers.ts';
import { findInRds, toRdsComponent } from '../../shared/databases/rds-database.ts';
import { resolvePostgresSource } from '../../shared/nodes.ts';
import { listRequestedNodes, type RestorePlanRequest } from '../contracts/request.ts';
import { retryUnread } from '../shared/unread.ts';
import { type ConfiguredPart, listConfiguredDatabasesWithInvariants } from './parts.ts';

/**
 * Fills in `kept`. The name of a node stands for a database with its own records only if that is seen to be lost. One
 * that does not answer is kept, because a later run can still restore it.
 */
export async function addKeptParts(base: VaultContext, request: RestorePlanRequest): Promise<RestorePlanRequest> {
  const ctx = findConfiguredContext(base);
  if (ctx === undefined || request.kept !== undefined) return request;

  const { lost, only } = request;
  const names = lost ?? listRequestedNodes(request) ?? [];
  const candidates = listConfiguredDatabasesWithInvariants(ctx, names).filter(
    ({ id, node, component, hasOwnRecords }) =>
      hasOwnRecords === true && names.includes(node) && !names.includes(id) && component !== only,
  );
  if (candidates.length === 0) return request;

  const kept: string[] = [];
  for (const part of candidates) if (only !== undefined || !(await isSeenLost(ctx, part))) kept.push(part.id);
  return { ...request, kept };
}

export const omitKeptParts = <Part extends { readonly id: string }>(
  parts: readonly Part[],
  { kept = [] }: Pick<RestorePlanRequest, 'kept'>,
): Part[] => parts.filter(({ id }) => !kept.includes(id));

async function isSeenLost(ctx: Context, { id, node, component, config }: ConfiguredPart): Promise<boolean> {
  const live = findArchiveSource(ctx.config, node) ?? config;
  const read = await tryRead(() => retryUnread(ctx, () => isGoneOrEmpty(ctx, live, component)));
  if (read.failure === undefined) return read.value;
  if ([read.failure, read.failure.cause].some((error) => error instanceof NoSuchDatabase)) return true;

  const message = `${id} has records of its own, and is kept although it could not be read (${read.failure.message}). If it is lost too, use \`--lost ${node} ${id}\``;
  ctx.report({ type: 'warning', message });
  return false;
}

async function isGoneOrEmpty(ctx: Context, node: SetNode, name: string): Promise<boolean> {
  const part = toRdsComponent(node, name);
  const { postgres } = node.components[part.component] ?? {};
  if (postgres === undefined && (await findInRds(ctx, part)).found === undefined) return true;

  const databases = new Map(postgres && [[name, await resolvePostgresSource(ctx, postgres)]]);
  const database = openDatabase(ctx, { node, databases }, name);
  // Only a login to the database itself tells a missing one from one that this user cannot read.
  await database.readPositions();
  return (await database.listServerDatabases()).some(({ isOwn, isEmpty }) => isOwn && isEmpty === true);
}
