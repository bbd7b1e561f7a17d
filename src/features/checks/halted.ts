import { HaltedElsewhere } from '../backup/capture/halts.ts';
import { findErrorIfNodeHalted, restartNodesAndReopenGates } from '../backup/halted-nodes.ts';
import { type Check, toFailFinding, toOkFinding, toWarnFinding } from './check.ts';

/** Restarts nodes that a killed run left stopped. The only check that changes something: such a node cannot wait. */
export const haltedCheck: Check = {
  id: 'halted',
  title: 'nodes that a backup has stopped',
  run: async (ctx) => {
    const ended = await restartNodesAndReopenGates(ctx, ctx.clock);
    const halts = await Promise.all(ctx.nodes.map(({ node }) => findErrorIfNodeHalted(ctx, node.name)));
    return [
      ...ended.map(({ text, remedy }) => (remedy === undefined ? toOkFinding(text) : toFailFinding(text, remedy))),
      ...halts.flatMap((halt) => (halt instanceof HaltedElsewhere ? [toWarnFinding(halt.message, halt.remedy)] : [])),
    ];
  },
};
