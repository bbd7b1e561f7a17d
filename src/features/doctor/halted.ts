import { HaltedElsewhere } from '../backup/capture/halts.ts';
import { haltOf, startStopped } from '../backup/halts.ts';
import { type Check, fail, ok, warn } from './check.ts';

/** Restarts nodes that a killed run left stopped. The only check that changes something: such a node cannot wait. */
export const haltedCheck: Check = {
  id: 'halted',
  title: 'nodes that a backup has stopped',
  run: async (ctx) => {
    const ended = await startStopped(ctx, ctx.clock);
    const halts = await Promise.all(ctx.nodes.map(({ node }) => haltOf(ctx, node.name)));
    return [
      ...ended.map(({ text, remedy }) => (remedy === undefined ? ok(text) : fail(text, remedy))),
      ...halts.flatMap((halt) => (halt instanceof HaltedElsewhere ? [warn(halt.message, halt.remedy)] : [])),
    ];
  },
};
