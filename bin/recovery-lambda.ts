import type { Journal } from '#core/ports.ts';
import { advanceRecovery, nextWeeklyDryRun } from '#core/restore/workflow.ts';
import type { EnvOf } from '#core/step.ts';
import { assessBeforeRestore } from '#features/checks/restore-plan.ts';
import { type InvocationPorts, invokeRecovery } from '#features/restore/run/workflow/invoke.ts';
import { invokeWeeklyDryRun } from '#features/restore/run/workflow/weekly.ts';
import { serve } from '#lambdas/serve.ts';
import { LEDGERS } from '#ledgers/table.ts';

const createPorts = ({ STACK_NAME }: EnvOf<typeof advanceRecovery>, journal: Journal): InvocationPorts => ({
  stack: STACK_NAME,
  env: process.env,
  ledgers: LEDGERS,
  clock: { now: () => new Date() },
  journal,
  assess: assessBeforeRestore,
});

const recover = serve(advanceRecovery, invokeRecovery, createPorts);
const check = serve(nextWeeklyDryRun, invokeWeeklyDryRun, createPorts);

/** The state machines' definitions fix the keys of an event, so no execution's input chooses between the two. */
export const handler = (...call: Parameters<typeof recover>) => ('after' in Object(call[0]) ? check : recover)(...call);
