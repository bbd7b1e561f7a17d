import type { Shell } from '../../../cli/shell.ts';
import { withoutSecrets } from '../../../config/secrets.ts';
import { belongTogether } from '../../../core/restore/left-databases.ts';
import { shellWord } from '../../../core/shell-word.ts';
import type { Vault } from '../../../core/vault.ts';
import { holdsPrefix } from '../../../vault/layout.ts';
import type { StoredManifest } from '../../../vault/manifests.ts';
import { askedOr } from '../../backup/in-progress.ts';
import { type Loaded, nodeNamed } from '../../shared/context.ts';
import { ownCommand } from '../../shared/own-command.ts';
import { type FoundDatabase, findLeftDatabases } from '../apply/left-databases.ts';
import { prepareStopped } from './prepare-stopped.ts';
import { restoreSources } from './sources.ts';

/** With the command that removes it. */
export type Removable = FoundDatabase & { readonly remove: string };

/**
 * Databases that restores have left on a node's servers. Asks the servers only if the vault shows an earlier restore or
 * drill. `unasked`: why the servers could not be asked.
 */
export async function leftOnServers(
  shell: Shell,
  loaded: Loaded,
  vault: Vault,
  last: StoredManifest | undefined,
): Promise<{ readonly answer: readonly Removable[]; readonly unasked?: string }> {
  if (last === undefined || !(await isAnyIn(vault, holdsPrefix(last.value.node)))) return { answer: [] };
  return askedOr(async () => {
    const { node } = await prepareStopped(loaded, nodeNamed(loaded.config, last.value.node), vault, last);
    const environment = withoutSecrets(shell.env, loaded.config);
    const sources = [...(await restoreSources(loaded, node)).values()];
    const found = await findLeftDatabases(last.value.node, sources, { environment, vault });
    return found.map((each) => {
      const names = found.filter((other) => other === each || belongTogether(other, each));
      return {
        ...each,
        remove: removeCommand(
          shell,
          names.map(({ database }) => database),
        ),
      };
    });
  }, []);
}

async function isAnyIn(vault: Vault, prefix: string): Promise<boolean> {
  for await (const _ of vault.list(prefix)) return true;
  return false;
}

/** Adds `--` if a name looks like an option. */
export const removeCommand = (shell: Shell, databases: readonly string[]): string =>
  [
    ownCommand(shell, ['restore', 'remove']),
    ...(databases.some((name) => name.startsWith('-')) ? ['--'] : []),
    ...databases.map(shellWord),
  ].join(' ');
