import type { MultiChainNode } from '../schema.ts';
import { ReplicaWoke, StateNotReadable } from './errors.ts';
import { readFolderFingerprints } from './files.ts';
import { isDataFolderLocked } from './replica.ts';
import type { ReplicaConfig } from './schema.ts';

/**
 * Runs `work` on a stopped node's files. Rejects with `ReplicaWoke` if the node ran in the meantime, even briefly. That
 * is detectable because a node writes to its log and databases as soon as it starts.
 */
export async function withRestartGuard<T>(
  { name }: MultiChainNode,
  state: ReplicaConfig,
  work: () => Promise<T>,
): Promise<T> {
  const before = await readFolderFingerprints(state.folder);
  const hasRestarted = async (): Promise<boolean> => {
    // A file that vanishes during the scan also counts as a change.
    const after = await readFolderFingerprints(state.folder).catch(() => []);
    return after.join('\n') !== before.join('\n') || (await isDataFolderLocked(state));
  };
  try {
    const value = await work();
    if (await hasRestarted()) throw new ReplicaWoke(name);
    return value;
  } catch (error) {
    if (error instanceof StateNotReadable && (await hasRestarted())) throw new ReplicaWoke(name, { cause: error });
    throw error;
  }
}
