import { defineError, LedgerholdError } from '#core/errors.ts';
import { toSlot } from '#core/time/schedule.ts';
import { pause } from '#local/timers.ts';
import { backUpNode } from '../../backup/back-up-node.ts';
import type { Context } from '../../shared/context.ts';
import { getWaitStart } from '../../shared/system/invocation.ts';

export const BackupIncomplete = defineError('BackupIncomplete', 'external', (node: string, status: string) => [
  `${node} runs again, but its new backup has ended with ${status}`,
  'Run this again when all of the node answers: only the backup is repeated.',
]);

/** Backs up a recovered node. Each failure says that the node is back, so that nobody restores it again. */
export async function takeClosingBackup(ctx: Context, node: string): Promise<void> {
  const backUp = async (attempt: number) => {
    const slot = toSlot(new Date(getWaitStart(ctx, `backup ${attempt}`)));
    try {
      // A standby may have been lost with the node, or still follow its old server.
      return (await backUpNode(ctx, { node, slot, reason: 'manual', ignoresStandbys: true })).status;
    } catch (error) {
      // The error keeps its name and exit code, on which scripts depend.
      if (error instanceof LedgerholdError && !ctx.signal.aborted)
        Object.assign(error, {
          message: `${node} runs again, but its new backup has failed: ${error.message}`,
          remedy: `${error.remedy} Then run this again: ${node} is back, and only the backup is repeated.`,
        });
      throw error;
    }
  };
  let status = await backUp(1);
  // Backups are named by their second.
  if (status === 'ALREADY_SEALED') status = await pause(1, ctx.signal).then(() => backUp(2));
  const warnings: Partial<Record<typeof status, string>> = {
    SEALED_UNPROVEN: `the order of the new backup of ${node} is unknown: see \`ledgerhold status\``,
    // The readiness step has passed, so this machine may just not reach the app.
    SEALED_WITHOUT_IDENTITIES: `the new backup of ${node} lacks its identities: see \`ledgerhold doctor\``,
  };
  const message = warnings[status];
  if (message !== undefined) ctx.report({ type: 'warning', message });
  else if (status !== 'SEALED' && status !== 'ALREADY_SEALED') throw new BackupIncomplete(node, status);
}
