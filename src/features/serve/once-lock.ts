import { readlink, rm, symlink } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { defineError, getErrorCode } from '#core/errors.ts';
import { createLeaseHolderId, isHolderProcessCertainlyDead, isHolderVisible } from '#local/holder.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { findConfigStateFolders } from '../shared/state.ts';

export const ServeRunning = defineError('ServeRunning', 'external', (pid: string) => [
  `another \`serve --once\` of this config is still running, as process ${pid}`,
  'Let it end. If this happens often, run `ledgerhold serve` as a service, where no node waits for another.',
]);

/**
 * Rejects with `ServeRunning` while another process works for this config. Only one that can be seen to run counts: a
 * stale lock or an unwritable folder must never stop the backups.
 */
export async function withOnceLock<T>(ctx: LoadedConfig, work: () => Promise<T>): Promise<T> {
  const path = join(findConfigStateFolders(ctx).current, `${basename(ctx.configFile)}-once.lock`);
  const own = createLeaseHolderId();
  // A link gets its name and its content in one step.
  const isTaken = async () => (await symlink(own, path).catch(getErrorCode)) === 'EEXIST';
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- this lock only saves work, and the vault’s leases keep runs apart
  const readHolder = () => readlink(path).catch(() => '');
  const remove = () => rm(path).catch(() => {});
  for (let attempt = 0; process.platform === 'linux' && attempt < 2 && (await isTaken()); attempt += 1) {
    const holder = await readHolder();
    if (isHolderVisible(holder) && !isHolderProcessCertainlyDead(holder))
      throw new ServeRunning(holder.split('/')[3] ?? '');
    await remove();
  }
  try {
    return await work();
  } finally {
    if ((await readHolder()) === own) await remove();
  }
}
