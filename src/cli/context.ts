import { ConfigMissing } from '../config/missing.ts';
import { quoteShellArg, quoteShellPath } from '../core/shell-quote.ts';
import { loadConfig } from '../features/shared/config.ts';
import {
  type BaseContext,
  type CommandOptions,
  type Context,
  createContext,
  createVaultContext,
  type VaultAccess,
  type VaultContext,
} from '../features/shared/context.ts';
import { resolveUserPath } from '../features/shared/paths.ts';
import { readUserName } from '../io/system/user.ts';
import { type CliContext, DEFAULT_CONFIG } from './command.ts';

/** The context of a command that needs neither a config nor a vault. */
export const createBaseContext = (cli: CliContext): BaseContext => ({
  actor: readUserName(),
  clock: cli.clock,
  signal: cli.signal,
  childEnv: cli.env,
  report: ({ type, message }) => (type === 'warning' ? cli.warn(message) : cli.note(message)),
  resolvePath: (path) => resolveUserPath(cli.cwd, path),
  formatCommand: (argv, options) => formatCommand(cli.flags.config, argv, options),
});

/** Loads the config. Rejects with `ConfigMissing` or `ConfigInvalid`. */
export async function loadContext(cli: CliContext, access: VaultAccess = {}): Promise<Context> {
  return createContext(createBaseContext(cli), await loadConfig(cli.flags.config, cli), pickAccess(access));
}

/** Loads the config if there is one. With `--vault`, an invalid config only fails a command that reads it. */
export async function loadVaultContext(cli: CliContext, access: VaultAccess): Promise<VaultContext> {
  try {
    return await loadContext(cli, access);
  } catch (error) {
    if (access.vault !== undefined) {
      return createVaultContext(createBaseContext(cli), pickAccess(access), () => {
        if (error instanceof ConfigMissing) return undefined;
        throw error;
      });
    }
    if (!(error instanceof ConfigMissing)) throw error;
    const remedy = 'Name it with --config FILE, or give the vault and its public key: --vault URL --public-key FILE.';
    throw new ConfigMissing(error.message, remedy, { cause: error.cause });
  }
}

const pickAccess = ({ vault, publicKey }: VaultAccess): VaultAccess => ({
  ...(vault !== undefined && { vault }),
  ...(publicKey !== undefined && { publicKey }),
});

function formatCommand(
  configFile: string,
  argv: readonly string[],
  { vault, publicKey = [], identity }: CommandOptions = {},
): string {
  return [
    'ledgerhold',
    ...argv,
    ...(configFile === DEFAULT_CONFIG ? [] : ['--config', quoteShellPath(configFile)]),
    ...(vault === undefined ? [] : ['--vault', quoteShellArg(vault)]),
    ...(publicKey.length === 0 ? [] : ['--public-key', ...publicKey.map(quoteShellPath)]),
    ...(identity === undefined ? [] : ['--identity', quoteShellPath(identity)]),
  ].join(' ');
}
