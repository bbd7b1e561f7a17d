import { assignNodes, checkUnlessUnread, toWarnFinding } from '#core/checks/results.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';
import { describePinGrowth } from '../../backup/pin-growth.ts';
import type { Check } from '../check.ts';

/** Warns of a pinned backup that makes the vault grow without end. */
export const pinsCheck: Check = {
  id: 'pins',
  title: 'pinned backups',
  run: async (ctx) => {
    const checkNode = async (node: SetNode) => {
      const warning = await describePinGrowth(ctx, ctx.vault, node);
      return warning === undefined ? [] : [toWarnFinding('PIN_BLOCKS_EXPIRY', warning.text, warning.remedy)];
    };

    const found = ctx.setNodes.map(async (node) =>
      assignNodes([node.name], await checkUnlessUnread(`the pins of ${node.name}`, () => checkNode(node))),
    );
    return (await Promise.all(found)).flat();
  },
};
