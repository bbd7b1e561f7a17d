import { CaptureFailed } from '../../../core/sets/receipts.ts';
import { connectionOf, type PostgresSource } from '../connection.ts';
import { openSession } from '../sessions/session.ts';
import type { ToolOptions } from '../tools.ts';

/** When a server that runs since then was promoted, and until when it has all of the old one. In milliseconds since 1970. */
export interface Promotion {
  readonly at: number;
  readonly to: number;
}

/** The promotion of a running server. Undefined if it had none since its start, or if this user or server does not show it. */
export async function promotionOf(source: PostgresSource, options: ToolOptions): Promise<Promotion | undefined> {
  const session = await openSession(connectionOf(source), options);
  try {
    const [[maySee, to] = []] = await session.rows(
      `SELECT has_function_privilege('pg_ls_waldir()', 'EXECUTE') AND NOT pg_is_in_recovery(),
         extract(epoch FROM pg_last_xact_replay_timestamp())`,
    );
    if (maySee !== 't' || typeof to !== 'string') return undefined;
    const [[at] = []] = await session.rows(BEGUN);
    return typeof at === 'string' ? { at: milliseconds(at), to: milliseconds(to) } : undefined;
  } catch (error) {
    // Services such as Aurora do not have these functions.
    if (error instanceof CaptureFailed) return undefined;
    throw error;
  } finally {
    await session.close();
  }
}

/** Each promotion begins a timeline, with a file that says where. */
const BEGUN = `SELECT extract(epoch FROM modification) FROM pg_ls_waldir()
  WHERE name = left(pg_walfile_name(pg_current_wal_lsn()), 8) || '.history'`;

const milliseconds = (seconds: string): number => Math.trunc(Number(seconds) * 1000);

/**
 * When a standby was promoted, in milliseconds since 1970. Undefined if it is still a standby. For a user without `pg_monitor`
 * it is the present time.
 */
export async function promotedAt(source: PostgresSource, options: ToolOptions): Promise<number | undefined> {
  const session = await openSession(connectionOf(source), options);
  try {
    const [[isStandby, maySee, now] = []] = await session.rows(
      `SELECT pg_is_in_recovery(), has_function_privilege('pg_ls_waldir()', 'EXECUTE'), extract(epoch FROM now())`,
    );
    if (isStandby === 't') return undefined;
    const [[since = now] = []] = maySee === 't' ? await session.rows(BEGUN) : [];
    return milliseconds(since ?? '');
  } finally {
    await session.close();
  }
}
