import { toWarnFinding } from '../../../core/checks/results.ts';
import { ignoreError, LedgerholdError } from '../../../core/errors.ts';
import type { SetNode } from '../../../protocols/schema/node-schema.ts';
import { describePinGrowth } from '../../backup/pin-growth.ts';
import type { Check } from '../check.ts';

/** Warns of a pinned backup that makes the vault grow without end. */
export const pinsCheck: Check = {
  id: 'pins',
  title: 'pinned backups',
  run: async (ctx) => {
    const checkNode = async (node: SetNode) => {
      // Other checks report a vault that cannot be read.
      const warning = await describePinGrowth(ctx, ctx.vault, node).catch(ignoreError(LedgerholdError));
      return warning && { ...toWarnFinding('PIN_BLOCKS_EXPIRY', warning.text, warning.remedy), nodes: [node.name] };
    };

    return (await Promise.all(ctx.setNodes.map(checkNode))).flatMap((finding) => finding ?? []);
  },
};
