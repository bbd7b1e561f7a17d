import { createStackSetup, readsAnyVault, type Setup } from '../../core/checks/remedy.ts';
import { quoteShellArg } from '../../core/shell-quote.ts';
import type { VaultContext } from './context.ts';
import { findValidConfig } from './vaults.ts';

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
  const [namespace = '', deployment] = ctx.childEnv[CHART_VARIABLE]?.split('/') ?? [];
  if (deployment === undefined) return { kind: 'config', isOnAws, formatCommand };
  // Whoever reads an alarm or a log is outside the pod.
  const exec = `kubectl -n ${quoteShellArg(namespace)} exec ${quoteShellArg(`deployment/${deployment}`)} --`;
  return { kind: 'chart', isOnAws, formatCommand: (words) => `${exec} ${formatCommand(words)}` };
}
