import { ConfigMissing } from '#config/missing.ts';
import { listAsOfWarnings } from '#features/shared/advice/addresses.ts';
import { describeConfig, loadConfig } from '#features/shared/config.ts';
import {
  type Context,
  createContext,
  createVaultContext,
  type VaultAccess,
  type VaultContext,
} from '#features/shared/context.ts';
import { identifyActor } from '#features/shared/requests/caller.ts';
import { RehearsalOnly } from '#features/shared/requests/rehearsal.ts';
import { getAsOf } from '#features/shared/vaults.ts';
import { createBaseContext } from './base-context.ts';
import { type CliContext } from './command.ts';

/** Loads the config. Rejects with `ConfigMissing`, `ConfigInvalid` or `RehearsalOnly`. */
export async function loadContext(cli: CliContext, access: VaultAccess = {}): Promise<Context> {
  const { config: file, stack, changingCommand } = cli.flags;
  const loaded = await loadConfig(file, cli, undefined, { stack });
  if (loaded.config.rehearsal === true && changingCommand !== undefined)
    throw new RehearsalOnly(changingCommand, describeConfig({ ...loaded, stack }));

  const times = [loaded.config.vault, loaded.config.secondVault].map((location) => location && getAsOf(location));
  for (const warning of times.flatMap((asOf) => listAsOfWarnings(asOf, cli.clock.now())))
    cli.warn(`in the config, ${warning}`);

  const base = createBaseContext(cli);
  const actor = cli.flags.namesActor === true ? await identifyActor(base, loaded.config) : base.actor;
  return createContext({ ...base, actor }, loaded, pickAccess(access));
}

/** Loads the config if there is one. With `--vault`, an invalid config only fails a command that reads it. */
export async function loadVaultContext(cli: CliContext, access: VaultAccess): Promise<VaultContext> {
  try {
    return await loadContext(cli, access);
  } catch (error) {
    if (access.vault !== undefined && !(error instanceof RehearsalOnly)) {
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

const pickAccess = ({ vault, publicKey, record }: VaultAccess): VaultAccess => ({
  ...(record === false && { record }),
  ...(vault !== undefined && { vault }),
  ...(publicKey !== undefined && { publicKey }),
});
