import type { CopiesRequest, Copy } from '../../../lambdas/prune-copies/gather.ts';
import { decideNodes } from '../../../lambdas/prune-copies/run.ts';

/** The ids of the backups that the second account keeps. */
export async function listProtectedBackups(copies: readonly Copy[], request: CopiesRequest): Promise<string[]> {
  const decided = await decideNodes(new Set(copies.map(({ node }) => node)), copies, request, (work) => work());
  return [...decided].flatMap(([node, sets]) => sets.flatMap(({ set, keep }) => (keep ? `${node}/${set.seq}` : [])));
}
