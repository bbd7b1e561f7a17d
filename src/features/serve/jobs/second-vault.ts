import { runBestEffort } from '#core/errors.ts';
import { isSameVault } from '#core/vault.ts';
import { selectNamedOrEnabledNodes } from '../../shared/config.ts';
import { logWarning } from '../../shared/log.ts';
import { createStateStore } from '../../shared/state.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openVault } from '../../shared/vaults.ts';
import type { ServeContext } from '../context.ts';
import type { SlotSteps } from '../slots/slot-work.ts';
import { type SyncResult, syncSecondVault } from './sync-second-vault.ts';

/** Creates the step that copies to the second vault. Undefined if the config has none. */
export async function createSecondVaultCopyStep(ctx: ServeContext): Promise<SlotSteps['copy']> {
  const { vault } = ctx;
  const { secondVault } = ctx.config;
  if (secondVault === undefined) return undefined;
  const second = await openVault(secondVault, ctx);
  if (isSameVault(second, vault)) {
    throw new UsageError(`vault and secondVault are both ${vault.url}`, 'Use another place for secondVault.');
  }

  const withWeeklyRecheck = createWeeklyRecheck(ctx);
  return async (signal, due, onNodeFailure) => {
    const listParts = (served: string) => selectNamedOrEnabledNodes(ctx.config, served).map(({ name }) => name);
    const nodes = due.flatMap(listParts);
    const { lines, failures } = await withWeeklyRecheck((isRecheck) =>
      syncSecondVault(ctx, signal, { nodes: isRecheck ? undefined : nodes, isRecheck, appliesRetention: true }),
    );

    for (const [node, error] of failures) {
      const served = due.find((each) => listParts(each).some((part) => part === node));
      if (served === undefined) logWarning(ctx, `${node}: not copied: ${error.message}. ${error.remedy}`);
      else onNodeFailure?.(served, error);
    }
    return lines;
  };
}

const RECHECK_INTERVAL_MS = 7 * 86_400_000;

/** Tells `work` when a week has passed since the last recheck that succeeded. The first copy starts the first week. */
function createWeeklyRecheck(ctx: ServeContext) {
  const store = createStateStore<{ readonly at: number }>(ctx, 'second-vault-recheck.json');
  let last: number | undefined;
  // Without a state folder, only a process that runs for a week rechecks.
  return async (work: (isRecheck: boolean) => Promise<SyncResult>): Promise<SyncResult> => {
    last ??= (await store.read())?.at;
    const at = ctx.clock.now().getTime();
    const isRecheck = last !== undefined && Math.abs(at - last) >= RECHECK_INTERVAL_MS;
    const result = await work(isRecheck);

    // Only another recheck would find the same fault again, and keep its alarm raised.
    const scheduled = selectNamedOrEnabledNodes(ctx.config, undefined);
    if (scheduled.some(({ name }) => result.failures.has(name))) return result;

    if (last !== undefined && !isRecheck) return result;
    last = at;
    await runBestEffort(() => store.write({ at }));
    return result;
  };
}
