import type { CopyRetention } from '#lambdas/prune-copies/contract.ts';
import type { CopiesRequest, Copy } from '#lambdas/prune-copies/gather.ts';
import { decideNodes, getSettings } from '#lambdas/prune-copies/run.ts';

type Request = Pick<CopiesRequest, 'vault' | 'now' | 'journal'> & Omit<CopyRetention, 'timeZone'>;

/** The ids of the backups that the second account keeps, in UTC. */
export async function listProtectedBackups(copies: readonly Copy[], request: Request): Promise<string[]> {
  const nodes = new Set(copies.map(({ node }) => node));
  const settings = getSettings({ ...request, timeZone: 'UTC' });
  const decided = await decideNodes(nodes, copies, { ...request, settings }, (work) => work());

  return [...decided].flatMap(([node, { sets }]) =>
    sets.flatMap(({ set, keep }) => (keep ? `${node}/${set.seq}` : [])),
  );
}
