import * as z from 'zod';

/** By node: the longest gap that retention may make, in hours. `*` stands for every node. */
export const PruningWindows = z.record(z.string(), z.number());
export type PruningWindows = z.infer<typeof PruningWindows>;

export const findPruningWindowHours = (windows: PruningWindows | undefined, node: string): number | undefined =>
  Object.entries(windows ?? {}).find(([name]) => name === node || name === '*')?.[1];

/** With their names, these fit into half of the 4 KB that Lambda allows for all variables. */
const MAX_NAMED_NODES = 25;

/** The windows for a Lambda's environment. If there are too many, the shortest holds for every node. */
export function compactPruningWindows(windows: PruningWindows): PruningWindows | undefined {
  const hours = Object.values(windows);
  if (hours.length === 0) return undefined;
  return hours.length <= MAX_NAMED_NODES ? windows : { '*': Math.min(...hours) };
}
