import { toWarnFinding } from '../../core/checks/results.ts';
import { listRenewedVaults, openRenewalStates } from '../shared/locks.ts';
import type { ListedCheck } from './check.ts';

/** Reports what this machine's `serve` has recorded about its last renewal of each vault's locks. */
export const locksCheck: ListedCheck = {
  id: 'locks',
  title: 'renewal of locks',
  needs: 'config',
  alarm: 'LOCKS_NOT_RENEWED',
  appliesTo: (config) => listRenewedVaults(config).length > 0,
  run: async (ctx) => {
    const states = await openRenewalStates(ctx).read();
    return listRenewedVaults(ctx.config).flatMap(({ id }) => {
      const failure = states?.[id]?.failure;
      if (failure === undefined) return [];
      const remedy = `${failure.remedy} \`ledgerhold serve\` tries again after the next backup.`;
      return { ...toWarnFinding(`locks were not renewed: ${failure.message}`, remedy), alarm: 'LOCKS_NOT_RENEWED' };
    });
  },
};
