import type { Shell } from '../../../../cli/shell.ts';
import { LedgerholdError } from '../../../../core/errors.ts';
import { Instant, NetworkName } from '../../../../core/names.ts';
import type { RestoreEntry } from '../../../../core/restore/restore-log.ts';
import type { Vault } from '../../../../core/vault.ts';
import { addEntry } from '../../../../vault/restores.ts';
import { type Loaded, openSigner } from '../../../shared/context.ts';
import { userHere } from '../statement.ts';

export interface GuardContext {
  readonly shell: Shell;
  readonly loaded: Loaded;
  readonly vault: Vault;
}

/** Signs and stores an entry that decides which runs of a node are refused. */
export async function addGuardEntry(
  { shell, loaded, vault }: GuardContext,
  entry: Pick<RestoreEntry, 'node' | 'act' | 'plan' | 'planned' | 'sources'>,
): Promise<void> {
  await addEntry(vault, await openSigner(loaded), {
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
export async function warnOnFailure({ warn }: Shell, effect: string, work: () => Promise<void>): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    warn(`${effect}: ${error.message}. ${error.remedy}`);
    return false;
  }
}
