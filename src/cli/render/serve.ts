import { getErrorMessage } from '../../core/errors.ts';
import type { ServedSlot } from '../../features/serve/serve.ts';
import type { RunResult, SlotResult } from '../../features/serve/slot-work.ts';

export const formatServedSlots = (slots: readonly ServedSlot[]): string[] =>
  slots.map(({ node, slot, end }) => `${node}: slot ${slot} ${describeSlotResult(end)}`);

function describeSlotResult(result: SlotResult): string {
  if (result.state === 'running') return 'is running in another process';
  if (result.state === 'done') return describeRun(result.run);
  const errors = result.errors.map(getErrorMessage).join('; ');
  return result.run === undefined ? `failed: ${errors}` : `${describeRun(result.run)}, but then this failed: ${errors}`;
}

function describeRun(run: RunResult): string {
  if (run.outcome !== 'sealed') return 'was sealed before';
  const { set, verdict, identities } = run;
  const missing = identities?.state === 'missing' ? `, without the node’s identities: ${identities.why}` : '';
  return `is sealed as ${set}, order ${verdict}${missing}`;
}
