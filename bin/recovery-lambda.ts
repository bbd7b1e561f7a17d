import { advanceRecovery } from '#core/restore/workflow.ts';
import { assessBeforeRestore } from '#features/checks/restore-plan.ts';
import { invokeRecovery } from '#features/restore/run/workflow/invoke.ts';
import { serve } from '#lambdas/serve.ts';
import { LEDGERS } from '#ledgers/table.ts';

export const handler = serve(advanceRecovery, invokeRecovery, ({ STACK_NAME }, journal) => ({
  stack: STACK_NAME,
  env: process.env,
  ledgers: LEDGERS,
  clock: { now: () => new Date() },
  journal,
  assess: assessBeforeRestore,
}));
