import { createStackSetup, readsAnyVault, type Setup } from '#core/checks/remedy.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { VaultContext } from '../context.ts';
import { findValidConfig } from '../vaults.ts';

/** The chart sets it to `NAMESPACE/DEPLOYMENT`. */
const CHART_VARIABLE = 'LEDGERHOLD_CHART';

/** Tells how this user runs Ledgerhold, so that advice can be followed as it is printed. */
export function detectSetup(ctx: VaultContext): Setup {
  // With `--vault`, an invalid config is none.
  const config = findValidConfig(ctx)?.config;
  const isOnAws = config?.aws !== undefined;
  const formatCommand = (words: string) => ctx.formatCommand([words], readsAnyVault(words) ? ctx.access : {});
  if (config === undefined) return { kind: 'member', isOnAws, formatCommand };
  if (ctx.stack !== undefined) return { ...createStackSetup(ctx.stack, config.network), formatCommand };
  const exec = formatPodExec(ctx);
  if (exec === undefined) return { kind: 'config', isOnAws, formatCommand };
  // Whoever reads an alarm or a log is outside the pod.
  return { kind: 'chart', isOnAws, formatCommand: (words) => `${exec} ${formatCommand(words)}` };
}

/** The prefix that runs a command in the chart's pod. Undefined unless this process runs there. */
export function formatPodExec({ childEnv }: Pick<VaultContext, 'childEnv'>): string | undefined {
  const [namespace = '', deployment] = childEnv[CHART_VARIABLE]?.split('/') ?? [];
  return deployment && `kubectl -n ${quoteShellArg(namespace)} exec ${quoteShellArg(`deployment/${deployment}`)} --`;
}
