import type { CliContext } from '../../../../cli/command.ts';
import { LedgerholdError } from '../../../../core/errors.ts';
import { Instant, NetworkName } from '../../../../core/names.ts';
import type { RestoreEntry } from '../../../../core/restore/restore-log.ts';
import type { Vault } from '../../../../core/vault.ts';
import { appendRestoreEntry } from '../../../../vault/restores.ts';
import { type LoadedConfig, openSigner } from '../../../shared/config.ts';
import { userHere } from '../statement.ts';

export interface GuardContext {
  readonly shell: CliContext;
  readonly loaded: LoadedConfig;
  readonly vault: Vault;
}

/** Signs and stores an entry that decides which runs of a node are refused. */
export async function addGuardEntry(
  { shell, loaded, vault }: GuardContext,
  entry: Pick<RestoreEntry, 'node' | 'act' | 'plan' | 'planned' | 'sources'>,
): Promise<void> {
  await appendRestoreEntry(vault, await openSigner(loaded), {
    ...entry,
    network: NetworkName.parse(loaded.config.network),
    at: Instant.parse(shell.clock.now().toISOString()),
    user: userHere(),
    by: userHere(),
  });
}

/**
 * A restore goes on without a record: on the day of a loss, the signing key or the right to write may be gone too. Resolves to
 * false after a warning.
 */
export async function warnOnFailure({ warn }: CliContext, effect: string, work: () => Promise<void>): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    warn(`${effect}: ${error.message}. ${error.remedy}`);
    return false;
  }
}
