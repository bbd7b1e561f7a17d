import { UNMADE_CHECK } from '#core/restore/notes/run.ts';
import { DONE } from '#core/restore/steps.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import type { RunCondition, RunState } from '../../contracts/recovery.ts';
import type { Server } from './server.ts';

/** Names each as `'gid' in DATABASE`. */
export async function listPreparedTransactions(
  source: PostgresSource,
  environment: NodeJS.ProcessEnv,
): Promise<string[]> {
  await using session = await openSession(parseConnection(source), { environment });
  const rows = await session.queryRows('SELECT quote_literal(gid), database FROM pg_prepared_xacts ORDER BY prepared');
  return rows.map(([gid, database]) => `${gid} in ${database}`);
}

export const describePreparedTransactions = (stanza: string, prepared: readonly string[]): string =>
  `the restored server of ${stanza} has prepared transactions, which keep their locks and whose rows are not visible: ${prepared.join(', ')}. End each with COMMIT PREPARED or ROLLBACK PREPARED in its database, as its transaction manager has decided`;

/** A transaction that was prepared before the stop, and ended after it, comes back as prepared. Only its owner can decide. */
export function listPreparedNotices({ stanza, part, source, databases }: Server): RunCondition[] {
  if (source === undefined || databases === undefined) return [];

  const id = `prepared-${part.node}-${part.component}`;
  let known: readonly string[] | undefined;

  const read = async ({ ctx, notes }: RunState) => {
    if (known?.length === 0) return DONE;

    const prepared = await listPreparedTransactions(source, ctx.childEnv);
    if (known === undefined && prepared.length > 0)
      ctx.report({ type: 'warning', message: describePreparedTransactions(stanza, prepared) });
    known = prepared;

    const open = `Make sure that the prepared transactions of ${stanza} are ended: pg_prepared_xacts lists ${prepared.length}`;
    notes.set(UNMADE_CHECK, id, prepared.length === 0 ? '' : open);
    return DONE;
  };
  return [{ id, title: `the prepared transactions of ${stanza} are named`, remedy: 'Run this again.', read }];
}
