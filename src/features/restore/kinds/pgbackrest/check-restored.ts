import { readOrElse } from '#core/errors.ts';
import { type DatabasePlan } from '#core/restore/database-plan.ts';
import { needsStopCheck } from '#core/restore/log-stop.ts';
import type { Context } from '#features/shared/context.ts';
import { resolvePostgresSource } from '#features/shared/nodes.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { listConfiguredDatabasesWithInvariants } from '../../survey/parts.ts';
import { findClockStepLoss } from './clock-step.ts';
import type { PlannedServer } from './log-stop.ts';
import { findPgBackRestConfig } from './plan/servers.ts';
import { describePreparedTransactions, listPreparedTransactions } from './prepared.ts';
import { compareStop, describeUncheckedStop } from './stop-check.ts';

/** The checks of a run, for `restore check`. Resolves to a sentence for each server that has stopped at a wrong place. */
export async function listWrongStops(ctx: Context, plan: DatabasePlan): Promise<string[]> {
  const configured = listConfiguredDatabasesWithInvariants(ctx);
  const wrong: string[] = [];

  for (const { parts, plannedAt = plan.createdAt, ...planned } of plan.recoveries) {
    const part = configured.find(({ id }) => id === parts[0]);
    const archived = part && findPgBackRestConfig(part.config.components, part.component);
    const postgres = part?.config.components[part.component]?.postgres;
    if (archived === undefined || postgres === undefined) continue;

    const server = { ...planned, ...archived, plannedAt };
    const check = async () => checkServer(ctx, server, await resolvePostgresSource(ctx, postgres));
    const answer = await readOrElse(check, ({ message }): undefined => {
      ctx.report({ type: 'warning', message: describeUncheckedStop(server, message) });
    });
    if (answer !== undefined) wrong.push(answer);
  }
  return wrong;
}

async function checkServer(ctx: Context, server: PlannedServer, source: PostgresSource): Promise<string | undefined> {
  const warn = (message: string) => ctx.report({ type: 'warning', message });

  const prepared = await listPreparedTransactions(source, ctx.childEnv);
  if (prepared.length > 0) warn(describePreparedTransactions(server.stanza, prepared));

  const step = await findClockStepLoss(ctx, server, source);
  if (step.loss !== undefined) warn(step.loss);
  if (!needsStopCheck(server.recovery)) {
    if (step.unchecked !== undefined) warn(describeUncheckedStop(server, step.unchecked));
    return undefined;
  }

  const { wrong, unchecked } = await compareStop(ctx, server, source);
  if (unchecked !== undefined) warn(describeUncheckedStop(server, unchecked));
  if (wrong === undefined) return undefined;

  const text = `the restored server of ${server.stanza} ${wrong.text}`;
  if (wrong.kind !== 'outdated') return text;

  // The plan has named this loss, so the operator may have accepted it.
  warn(`${text}. To keep them, plan and restore again`);
  return undefined;
}
