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
    // Other checks report a vault that cannot be read.
    const describe = (node: SetNode) => describePinGrowth(ctx, ctx.vault, node).catch(ignoreError(LedgerholdError));
    const warnings = await Promise.all(ctx.setNodes.map(describe));
    return warnings.flatMap((warning) => (warning === undefined ? [] : toWarnFinding(warning.text, warning.remedy)));
  },
};
