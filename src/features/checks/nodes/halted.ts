import { toFailFinding, toUnknownFinding, toWarnFinding } from '#core/checks/results.ts';
import { HaltedElsewhere } from '../../backup/capture/halts.ts';
import { describeUnreadableServiceState, findErrorIfNodeHalted } from '../../backup/halted-nodes.ts';
import type { Check } from '../check.ts';

/** Finds nodes that are down because a backup on this machine has stopped them. */
export const haltedCheck: Check = {
  id: 'halted',
  title: 'nodes that a backup has stopped',
  run: async (ctx) => {
    const unreadable = describeUnreadableServiceState(ctx);
    const halts = await Promise.all(ctx.setNodes.map(({ name }) => findErrorIfNodeHalted(ctx, name)));
    return [
      ...(unreadable === undefined
        ? []
        : [toUnknownFinding('HALT_UNREADABLE', unreadable, 'Run this command as the service’s user.')]),
      ...halts.flatMap((halt) => {
        if (halt === undefined) return [];
        // A backup that is under way starts the node again by itself.
        return [
          (halt instanceof HaltedElsewhere ? toWarnFinding : toFailFinding)('NODE_HALTED', halt.message, halt.remedy),
        ];
      }),
    ];
  },
};
