import * as z from 'zod';
import type { Vault } from '#core/vault.ts';
import { openTaskState, type StatePlace, type TaskState } from '../records/task-state.ts';

const NodeFileProblem = z.strictObject({
  /** As the config has it. */
  path: z.string(),
  /** It is known to differ from every stored version. Otherwise it may be unchanged. */
  isOutdated: z.boolean(),
  text: z.string(),
  remedy: z.string(),
});
export type NodeFileProblem = z.infer<typeof NodeFileProblem>;

/** The key and files of a chain's own node that the last backup on its machine did not store. */
export const openNodeFileProblems = (
  vault: Vault,
  node: string,
  keys: StatePlace['keys'],
): TaskState<NodeFileProblem[]> =>
  openTaskState({ vault, name: `${node}.node-files`, keys }, z.array(NodeFileProblem), []);

/** The id of the last machine on which a backup has found any of these files. Null if none has. */
export const openNodeMachine = (vault: Vault, node: string, keys: StatePlace['keys']): TaskState<string | null> =>
  openTaskState({ vault, name: `${node}.node-machine`, keys }, z.string().nullable(), null);
