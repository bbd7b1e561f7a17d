import { catchLedgerholdError } from '#core/errors.ts';
import { UNMADE_CHECK } from '#core/restore/notes/run.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { listUnprotectStatements, runStatement } from '#io/postgres/servers/write-protection.ts';
import type { Context } from '../../shared/context.ts';
import { openRdsDatabase } from '../../shared/databases/database-readers.ts';
import {
  locateRdsDatabaseOrReason,
  resolveRdsSourceOrReason,
  toRdsComponent,
} from '../../shared/databases/rds-database.ts';
import type { Recovering } from '../contracts/kind.ts';
import { type Inspection, PERMISSIONS_CHECK, type RunState, type Step } from '../contracts/recovery.ts';
import { findSetOf, listReadableParts, type RecoveredNode } from '../deployment/node.ts';
import { isWaived } from '../shared/confirmations.ts';
import { ConditionFailed } from '../shared/run-errors.ts';
import { resolveSourcesWithSuperuserLogin } from '../shared/sources.ts';
import { readOrWarn } from '../shared/unread.ts';
import { listLogEndTargets } from './late-writes.ts';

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
  const leaveToPerson = (sql: string, why: string): void => {
    const message = `${id} came back read-only, and ${why}. Run this as a superuser, or the node cannot write: ${sql}`;
    ctx.report({ type: 'warning', message });
    notes.set(UNMADE_CHECK, `writable-${id}`, `Make sure that ${id} is not read-only: ${sql}`);
  };

  notes.delete(UNMADE_CHECK, `writable-${id}`);
  const source = await readOrWarn(ctx, fact, () => findRestoredSource(ctx, node, component));
  if (source === undefined) {
    const sql = await askProbe(ctx, node, component, findSetOf(node, component)?.plan);
    if (sql !== undefined) leaveToPerson(sql, 'its probe changes nothing');
    return;
  }

  for (let level = 0; level < LEVELS; level += 1) {
    const statements = await readOrWarn(ctx, fact, () => listUnprotectStatements(source, options));
    if (statements === undefined || statements.length === 0) return;

    const sql = statements.join('; ');
    const failure = await catchLedgerholdError(runStatement(source, options, sql));
    if (failure !== undefined) return leaveToPerson(sql, `this login cannot change that (${failure.message})`);
    ctx.report({ type: 'warning', message: `${id} came back read-only, so the recovery has run: ${sql}` });
  }
}

/** The end of a log has the write protection of the old database. Where only a probe reaches it, the run cannot lift that. */
export async function inspectProtections(run: RunState, recovering: Recovering): Promise<Inspection> {
  const parts = recovering.nodes.flatMap((node) =>
    listLogEndTargets({ ...recovering, sets: node.sets }).map(({ component }) => ({ node, component })),
  );

  await mapConcurrent(isWaived(run, PERMISSIONS_CHECK) ? [] : parts, async ({ node, component }) => {
    const sql = await askProbe(run.ctx, node, component);
    if (sql === undefined) return;

    const title = `${node.name}/${component} comes back writable`;
    const remedy = `Run this in it as a superuser, and start again after five minutes, when the log has that: ${sql}. Or add --done ${PERMISSIONS_CHECK}, and run it in the restored database.`;
    throw new ConditionFailed({ title, remedy }, 'it is read-only, and its log would repeat that');
  });
  return { summary: [], checks: [] };
}

/** The SQL that lifts the protection of the database that `plan` restored, or else of the one in the config. */
async function askProbe(
  ctx: Context,
  { config }: RecoveredNode,
  component: string,
  plan?: RestorePlan,
): Promise<string | undefined> {
  const part = config && toRdsComponent(config, component);
  if (part?.config.probe === undefined || part.config.components[part.component]?.positions === undefined)
    return undefined;

  const { listUnprotectStatements: read } = openRdsDatabase(ctx, part, { plan });
  const statements = await readOrWarn(ctx, `whether ${part.id} is read-only`, read);
  const isLiftedByRun = ctx.databaseAccess?.askedDirectly.has(part.id) === true;
  return statements === undefined || statements.length === 0 || isLiftedByRun ? undefined : statements.join('; ');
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
