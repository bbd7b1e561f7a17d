import { listNonDatabaseComponents } from '#protocols/registry.ts';
import type { RestoreKind } from '../../contracts/kind.ts';
import { nodeTarget } from './target.ts';

/** Files that go into a running node. */
export const nodeKind: RestoreKind = {
  target: 'node',
  plan: {
    // A node with databases is stopped during the restore, so nothing can be restored through its API.
    chooseTargets: ({ node }) =>
      (node?.databases.size === 0 ? listNonDatabaseComponents(node.node) : [])
        .filter(({ restoreIntoNode }) => restoreIntoNode)
        .map(({ component, source }) => ({ component, target: { node: source.at } })),
  },
  data: nodeTarget,
  reportResult: (result, { ctx }) => {
    if (result.kind !== 'node-restored') return;
    for (const message of result.components.flatMap((each) => each.result['missing'] ?? []))
      ctx.report({ type: 'warning', message });
  },
};
