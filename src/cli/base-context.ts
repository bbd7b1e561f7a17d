import { quoteShellArg, quoteShellPath } from '#core/text/shell-quote.ts';
import type { BaseContext, CommandOptions } from '#features/shared/context.ts';
import { resolveUserPath } from '#features/shared/system/paths.ts';
import { readUserName } from '#io/system/user.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { type CliContext, CONFIG_VARIABLE, DEFAULT_CONFIG } from './command.ts';
import { LINE_EVERY_MS } from './render/progress.ts';

/**
 * The context of a command that needs neither a config nor a vault. Separate from `context.ts`, so that such a command
 * does not load the config parser and the vaults.
 */
export const createBaseContext = (cli: CliContext): BaseContext => ({
  actor: readUserName(),
  stack: cli.flags.stack,
  ledgers: LEDGERS,
  clock: cli.clock,
  convertFileTime: cli.convertFileTime,
  signal: cli.signal,
  childEnv: cli.env,
  report: createReporter(cli),
  resolvePath: (path) => resolveUserPath(cli.cwd, path),
  formatCommand: (argv, options) => formatLedgerholdCommandLine(cli, argv, options),
});

/** Without `--verbose`, a detail is printed only after a silence, to show that a long command is alive. */
function createReporter(cli: CliContext): BaseContext['report'] {
  let printedAt = performance.now();
  return ({ type, message }) => {
    if (type === 'detail' && cli.flags.verbose !== true && performance.now() - printedAt < LINE_EVERY_MS) return;
    printedAt = performance.now();
    if (type === 'warning') cli.warn(cli.renderAdvice(message));
    else cli.note(cli.renderAdvice(message));
  };
}

function formatLedgerholdCommandLine(
  { flags: { config, stack }, env }: CliContext,
  argv: readonly string[],
  { vault, publicKey = [], identity }: CommandOptions = {},
): string {
  // Without `--config`, the variable would send a pasted command to another config.
  const isImplied = config === DEFAULT_CONFIG && (env[CONFIG_VARIABLE] || config) === config;
  const configArgs = isImplied ? [] : ['--config', quoteShellPath(config)];
  return [
    'ledgerhold',
    ...argv,
    ...(stack === undefined ? configArgs : ['--stack', quoteShellArg(stack)]),
    ...(vault === undefined ? [] : ['--vault', quoteShellArg(vault)]),
    ...(publicKey.length === 0 ? [] : ['--public-key', ...publicKey.map(quoteShellPath)]),
    ...(identity === undefined ? [] : ['--identity', quoteShellPath(identity)]),
  ].join(' ');
}
