import { catchLedgerholdError } from '#core/errors.ts';
import { UNMADE_CHECK } from '#core/restore/notes/run.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { listUnprotectStatements, runStatement } from '#io/postgres/servers/write-protection.ts';
import type { Context } from '../../shared/context.ts';
import {
  locateRdsDatabaseOrReason,
  resolveRdsSourceOrReason,
  toRdsComponent,
} from '../../shared/databases/rds-database.ts';
import type { RunState, Step } from '../contracts/recovery.ts';
import { findSetOf, listReadableParts, type RecoveredNode } from '../deployment/node.ts';
import { resolveSourcesWithSuperuserLogin } from '../shared/sources.ts';
import { readOrWarn } from '../shared/unread.ts';

/**
 * A backup or a log also brings back the write protection of its time, with which no node starts. The comparison is the
 * one step that follows every kind of restore, so it lifts that protection once the positions fit.
 */
export function addUnprotection(steps: readonly Step[], nodes: readonly RecoveredNode[]): Step[] {
  const parts = nodes.flatMap((node) => listReadableParts(node).map(({ component }) => ({ node, component })));

  return steps.map((step): Step => {
    const { id, action } = step;
    if (id !== 'compare' || typeof action !== 'function') return step;

    return {
      ...step,
      action: async (run) => {
        await action(run);
        await mapConcurrent(parts, ({ node, component }) => makeWritable(run, node, component));
      },
    };
  });
}

/** A role, a database and its server can each have the setting, and each hides the next. */
const LEVELS = 3;

async function makeWritable({ ctx, notes }: RunState, node: RecoveredNode, component: string): Promise<void> {
  const id = `${node.name}/${component}`;
  const fact = `whether ${id} is read-only`;
  const options = { environment: ctx.childEnv };
  const source = await readOrWarn(ctx, fact, () => findRestoredSource(ctx, node, component));
  if (source === undefined) return;

  notes.delete(UNMADE_CHECK, `writable-${id}`);
  for (let level = 0; level < LEVELS; level += 1) {
    const statements = await readOrWarn(ctx, fact, () => listUnprotectStatements(source, options));
    if (statements === undefined || statements.length === 0) return;

    const sql = statements.join('; ');
    const failure = await catchLedgerholdError(runStatement(source, options, sql));
    if (failure === undefined) {
      ctx.report({ type: 'warning', message: `${id} came back read-only, so the recovery has run: ${sql}` });
      continue;
    }

    const message = `${id} came back read-only, and this login cannot change that (${failure.message}). Run this as a superuser, or the node cannot write: ${sql}`;
    ctx.report({ type: 'warning', message });
    notes.set(UNMADE_CHECK, `writable-${id}`, `Make sure that ${id} is not read-only: ${sql}`);
    return;
  }
}

/** Undefined for a database in RDS that this runner does not reach itself. A probe only reads. */
async function findRestoredSource(
  ctx: Context,
  node: RecoveredNode,
  component: string,
): Promise<PostgresSource | undefined> {
  const { prepared } = node;
  if (prepared === undefined) return undefined;
  if (prepared.databases.has(component)) return (await resolveSourcesWithSuperuserLogin(ctx, prepared)).get(component);

  const part = toRdsComponent(prepared.node, component);
  const access = ctx.databaseAccess;
  if (access?.askedDirectly.has(part.id) !== true || access.readable.size === 0) return undefined;

  const located = await locateRdsDatabaseOrReason(ctx, part, { plan: findSetOf(node, component)?.plan });
  const source = typeof located === 'string' ? located : await resolveRdsSourceOrReason(ctx, part, located);
  return typeof source === 'string' ? undefined : source;
}
