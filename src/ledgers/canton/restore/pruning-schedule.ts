import type { PruningSchedule } from '#core/aws/probe.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { resolveSourcesWithSuperuserLogin } from '#features/restore/shared/sources.ts';
import type { Context } from '#features/shared/context.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { quoteIdentifier } from '#io/postgres/quote.ts';
import { type OwnedSession, openSession, quoteLiteral } from '#io/postgres/sessions/session.ts';
import { SCHEDULE_TABLE } from '#protocols/canton/ingestion.ts';

// The row with a participant's pruning schedule. The participant reads it when it starts.

export interface ScheduleTable {
  /** False in RDS, whose logins only read, and for a user without the permissions. */
  readonly isWritable: () => Promise<boolean>;
  readonly clear: () => Promise<void>;
  /** Leaves a schedule that somebody has set meanwhile. */
  readonly putBack: () => Promise<void>;
}

export function openScheduleTable(
  ctx: Context,
  { prepared }: RecoveredNode,
  component: string,
  schedule: PruningSchedule,
): ScheduleTable {
  const table = `${quoteIdentifier(schedule.schema)}.${SCHEDULE_TABLE}`;
  const connect = async (): Promise<OwnedSession | undefined> => {
    const source = prepared && (await resolveSourcesWithSuperuserLogin(ctx, prepared)).get(component);
    return source && openSession(parseConnection(source), { environment: ctx.childEnv });
  };
  const run = async (sql: string): Promise<void> => {
    await using session = await connect();
    await session?.run(sql);
  };

  const { cron, maxDurationSeconds, retentionSeconds, isInternalOnly } = schedule;
  const values = [quoteLiteral(cron), maxDurationSeconds, retentionSeconds, isInternalOnly].join(', ');
  const permissions = ['DELETE', 'INSERT'].map((each) => `has_table_privilege(${quoteLiteral(table)}, '${each}')`);

  return {
    isWritable: async () => {
      await using session = await connect();
      const rows = await session?.queryRows(`SELECT 1 WHERE ${permissions.join(' AND ')}`);
      return rows?.length === 1;
    },
    clear: () => run(`DELETE FROM ${table}`),
    putBack: () =>
      run(
        `INSERT INTO ${table} (cron, max_duration, retention, prune_internally_only) SELECT ${values} WHERE NOT EXISTS (SELECT FROM ${table})`,
      ),
  };
}
