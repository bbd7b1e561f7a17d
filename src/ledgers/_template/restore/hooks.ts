import { byHand } from '#core/restore/steps.ts';
import type { RestoreLedger } from '#features/restore/contracts/ledger.ts';
import type { Step } from '#features/restore/contracts/recovery.ts';
import { buildUsualStart } from '#features/restore/steps/start.ts';

/** The engine stops the node, restores its databases and compares their positions. This adds a step after the start. */
export const templateRestore: RestoreLedger = {
  buildStart(node) {
    const { steps } = buildUsualStart(node);
    if (!node.parts.some(({ role }) => role === 'indexer')) return steps;

    const startIndexer: Step = {
      id: `start-indexer-${node.name}`,
      title: `Start the indexer of ${node.name}`,
      phase: 'start',
      action: 'person',
      directions: [byHand('start the indexer when the node has caught up', 'it reads the node’s blocks')],
    };
    return [...steps, startIndexer];
  },
};
