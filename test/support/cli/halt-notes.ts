import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { loadConfig } from '#features/shared/config.ts';
import { findConfigStateFolders } from '#features/shared/state.ts';

/** The files that record stopped nodes, for the config in `cwd`. Rejects if no node was ever stopped. */
export async function listHaltNotes(cwd: string, env: NodeJS.ProcessEnv): Promise<string[]> {
  const { current } = findConfigStateFolders(await loadConfig('ledgerhold.yaml', { cwd, env }));
  return readdir(join(current, 'halted'));
}
