import { tryRead } from '../../../../core/errors.ts';
import type { Context } from '../../../shared/context.ts';
import type { PlannedServer } from './log-stop.ts';
import { readReplay } from './replay.ts';

const warnUnchecked = (ctx: Context, { stanza }: PlannedServer, why: string): void =>
  ctx.report({ type: 'warning', message: `it is not checked which tablespaces the log of ${stanza} creates: ${why}` });

/**
 * The locations of the tablespaces that a replay creates. pgBackRest does not know them, the old data folder may be
 * lost, and PostgreSQL uses whatever files it finds there. Rejects with `ArchiveUnusable`.
 */
export async function listLoggedTablespaces(ctx: Context, server: PlannedServer): Promise<string[]> {
  const { tablespaces, unread } = await readReplay(ctx, server);
  if (unread.length > 0) warnUnchecked(ctx, server, unread.join(', '));
  return [...new Set(tablespaces)];
}

/** For a restore by hand. Its command finds the old tablespaces by their links, which are lost with the data folder. */
export async function nameLoggedTablespaces(ctx: Context, server: PlannedServer): Promise<void> {
  const read = await tryRead(() => listLoggedTablespaces(ctx, server));
  if (read.failure !== undefined) return warnUnchecked(ctx, server, read.failure.message);
  if (read.value.length === 0) return;

  const message = `the log of ${server.stanza} creates tablespaces in ${read.value.join(', ')}. Before you start the restored server, each must exist, and have no PG_* folder of its version`;
  ctx.report({ type: 'warning', message });
}
