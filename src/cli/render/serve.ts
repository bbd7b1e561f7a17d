import { getErrorMessage } from '../../core/errors.ts';
import type { ServeFailure } from '../../features/serve/failures.ts';
import { describeOrder, type RunResult, type ServedSlot, type SlotResult } from '../../features/serve/slot-work.ts';
import { describeError } from '../../features/shared/describe-error.ts';

export const formatServedSlots = (slots: readonly ServedSlot[]): string[] =>
  slots.map(({ node, slot, end }) => `${node}: the backup for ${slot} ${describeSlotResult(end)}`);

export const formatServeFailures = (failures: readonly ServeFailure[]): string[] =>
  failures.flatMap(({ step, subject, error }) => {
    const { message, remedy } = describeError(error);
    return [`${subject === undefined ? '' : `${subject}: `}${step} failed: ${message}`, `  ${remedy}`];
  });

function describeSlotResult(result: SlotResult): string {
  if (result.state === 'running') return 'is running in another process';
  if (result.state === 'done') return describeRun(result.run);
  const errors = result.errors.map(getErrorMessage).join('; ');
  return result.run === undefined ? `failed: ${errors}` : `${describeRun(result.run)}, but then this failed: ${errors}`;
}

function describeRun(run: RunResult): string {
  if (run.outcome !== 'sealed') return 'exists already';
  const { set, identities } = run;
  const missing = identities?.state === 'missing' ? `, without the node’s identities: ${identities.why}` : '';
  return `finished as ${set}${describeOrder(run)}${missing}`;
}
