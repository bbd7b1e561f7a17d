import { tryRead } from '#core/errors.ts';
import { cannotTell, DONE, type StepCheck } from '#core/restore/steps.ts';
import type { Context } from '#features/shared/context.ts';
import type { PlannedServer } from './log-stop.ts';
import { readReplay } from './replay.ts';

const warnUnchecked = (ctx: Context, { stanza }: PlannedServer, why: string): void =>
  ctx.report({ type: 'warning', message: `it is not checked which tablespaces the log of ${stanza} creates: ${why}` });

/** What the last check has read, so that the restore which follows it does not read the whole log again. */
const checked = new WeakMap<PlannedServer, readonly string[]>();

/** Whether every tablespace that the replay creates is known. Rejects with `ArchiveUnusable`. */
export async function checkLoggedTablespaces(ctx: Context, server: PlannedServer): Promise<StepCheck> {
  const { tablespaces, unreadBeforeStop } = await readReplay(ctx, server);
  checked.set(server, tablespaces);
  if (unreadBeforeStop.length === 0) return DONE;

  return cannotTell(
    `${unreadBeforeStop.join(', ')}, and that part of the log may create a tablespace. If the old server had one that its data folder does not link to, first rename the PG_* folder in its location`,
  );
}

/**
 * The locations of the tablespaces that a replay creates. pgBackRest does not know them, the old data folder may be
 * lost, and PostgreSQL uses whatever files it finds there. Rejects with `ArchiveUnusable`.
 */
export async function listLoggedTablespaces(ctx: Context, server: PlannedServer): Promise<string[]> {
  const tablespaces = checked.get(server) ?? (await readReplay(ctx, server)).tablespaces;
  checked.delete(server);
  return [...new Set(tablespaces)];
}

/** For a restore by hand. Its command finds the old tablespaces by their links, which are lost with the data folder. */
export async function nameLoggedTablespaces(ctx: Context, server: PlannedServer): Promise<void> {
  const read = await tryRead(() => readReplay(ctx, server));
  if (read.failure !== undefined) return warnUnchecked(ctx, server, read.failure.message);

  const { tablespaces, unreadBeforeStop } = read.value;
  if (unreadBeforeStop.length > 0) warnUnchecked(ctx, server, unreadBeforeStop.join(', '));
  if (tablespaces.length === 0) return;

  const message = `the log of ${server.stanza} creates tablespaces in ${[...new Set(tablespaces)].join(', ')}. Before you start the restored server, each must exist, and have no PG_* folder of its version`;
  ctx.report({ type: 'warning', message });
}
