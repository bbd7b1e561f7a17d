import type { LeftOut } from '#core/restore/left-out.ts';
import { quoteLiteral } from '../sessions/session.ts';
import type { Session } from '../sessions/session-port.ts';

/** What the server ties to a database itself and not to its name, so that a swap of names does not move it. */
export interface Attachments {
  /** Its logical replication slots. */
  readonly slots: readonly LeftOut[];
  /** The background workers of extensions. They prevent a rename, unless their extension stops them for it. */
  readonly workers: readonly LeftOut[];
}

/** Only a user with `pg_read_all_stats` sees the kind of another user's process. */
export async function listAttachments(session: Session, databaseName: string): Promise<Attachments> {
  const database = quoteLiteral(databaseName);
  const slots = await session.queryRows(
    `SELECT slot_name, plugin FROM pg_replication_slots WHERE database = ${database} AND NOT temporary ORDER BY 1`,
  );
  const workers = await session.queryRows(
    `SELECT DISTINCT backend_type FROM pg_stat_activity WHERE datname = ${database}
       AND backend_type NOT IN ('client backend', 'walsender', 'autovacuum worker', 'parallel worker')
       AND backend_type NOT LIKE 'logical replication%' ORDER BY 1`,
  );

  return {
    slots: slots.map(([name, plugin]) => describeSlot(name ?? '', plugin ?? '')),
    workers: workers.map(([type]) => ({
      what: `the background worker ${type}`,
      why: `it is connected to ${databaseName}, and PostgreSQL does not rename a database that is in use`,
      make: '-- turn that worker off until the restore has finished',
    })),
  };
}

function describeSlot(name: string, plugin: string): LeftOut {
  const slot = quoteLiteral(name);
  return {
    what: `the replication slot ${name}`,
    why: 'it stays with the old database, where it keeps the server’s log until the disk is full. Its consumer must start anew',
    make: `SELECT pg_drop_replication_slot(${slot}); SELECT pg_create_logical_replication_slot(${slot}, ${quoteLiteral(plugin)});`,
  };
}
