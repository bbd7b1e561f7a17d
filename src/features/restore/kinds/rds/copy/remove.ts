import { findCopyName } from '#core/restore/copy-names.ts';
import { CopyNotRemoved } from '#core/restore/database-copy.ts';
import type { Context } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { pause } from '#local/timers.ts';
import { type ListedCopy, listDatabaseCopies } from '#vault/records/database-copies.ts';
import { POLL_SECONDS } from '../snapshots.ts';
import { type CopyStack, openCopyStack } from './stack.ts';

/** RDS may have to finish creating a database first. */
const MAX_WAIT_MS = 30 * 60_000;

/** The copies that have these names, or databases with these names. Rejects with `UsageError` if one is unknown. */
export async function requireCopies(ctx: Context, names: readonly string[]): Promise<ListedCopy[]> {
  if (names.length === 0) return [];
  const known = await listDatabaseCopies(await ctx.openVault());

  const copies = names.map((given) => {
    const copy = known.find(({ name }) => name === findCopyName(given));
    if (copy !== undefined) return copy;
    throw new UsageError(`${ctx.config.network} has no copy ${given}`, '`ledgerhold status` lists the copies.');
  });
  return [...new Set(copies)];
}

/** Has the stack delete these copies now. It is safe to repeat. Rejects with `CopyNotRemoved`. */
export async function removeCopies(ctx: Context, copies: readonly ListedCopy[]): Promise<void> {
  if (copies.length === 0) return;
  const stack = await openCopyStack(ctx);
  for (const copy of copies) await removeWhenRdsAllows(ctx, stack, copy);
}

/** Rejects with `CopyNotRemoved`. */
export async function removeWhenRdsAllows(
  ctx: Context,
  stack: CopyStack,
  copy: Pick<ListedCopy, 'node' | 'name'>,
): Promise<void> {
  const deadline = ctx.clock.now().getTime() + MAX_WAIT_MS;
  let remaining = await stack.remove(copy);
  if (remaining.length > 0)
    ctx.report({ type: 'progress', message: `waiting until RDS can delete ${remaining.join(', ')}` });

  while (remaining.length > 0) {
    if (ctx.clock.now().getTime() > deadline)
      throw new CopyNotRemoved(copy.name, `RDS still has ${remaining.join(', ')}`);
    await pause(POLL_SECONDS, ctx.signal);
    remaining = await stack.remove(copy);
  }
}
