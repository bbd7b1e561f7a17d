import type { MultiChainNode } from '../schema.ts';
import { ReplicaWoke, StateNotReadable } from './errors.ts';
import { marksOf } from './files.ts';
import { isRunning } from './replica.ts';
import type { State } from './schema.ts';

/**
 * Does the work on the files of a stopped node. Rejects with `ReplicaWoke` if the node has run meanwhile, also if it has ended
 * again: a node writes into its log and its databases as soon as it starts.
 */
export async function whileAsleep<T>({ name }: MultiChainNode, state: State, work: () => Promise<T>): Promise<T> {
  const before = await marksOf(state.folder);
  const hasWoken = async (): Promise<boolean> => {
    // A file that vanishes while it is looked at is a change too.
    const after = await marksOf(state.folder).catch(() => []);
    return after.join('\n') !== before.join('\n') || (await isRunning(state));
  };
  try {
    const value = await work();
    if (await hasWoken()) throw new ReplicaWoke(name);
    return value;
  } catch (error) {
    if (error instanceof StateNotReadable && (await hasWoken())) throw new ReplicaWoke(name, { cause: error });
    throw error;
  }
}
