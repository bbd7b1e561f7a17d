import { getErrorMessage } from '../../core/errors.ts';
import type { RunEnd, SlotEnd } from '../../features/serve/slot-work.ts';
import { toFailureJson } from './failure.ts';

/** The result of a node's due slot. */
export interface ServedSlot {
  readonly node: string;
  readonly slot: string;
  readonly end: SlotEnd;
}

export function servedNouns(slots: readonly ServedSlot[]): Record<string, unknown> {
  return {
    nodes: slots.map(({ node, slot, end }) => ({
      node,
      slot,
      state: end.state,
      ...(end.state === 'running' ? {} : end.run),
      ...(end.state === 'failed' ? { errors: end.errors.map((error) => toFailureJson(error).error) } : {}),
    })),
  };
}

export const servedText = (slots: readonly ServedSlot[]): string[] =>
  slots.map(({ node, slot, end }) => `${node}: slot ${slot} ${endText(end)}`);

function endText(end: SlotEnd): string {
  if (end.state === 'running') return 'is running in another process';
  if (end.state === 'done') return runText(end.run);
  const errors = end.errors.map(getErrorMessage).join('; ');
  return end.run === undefined ? `failed: ${errors}` : `${runText(end.run)}, but then this failed: ${errors}`;
}

function runText(run: RunEnd): string {
  if (run.outcome !== 'sealed') return 'was sealed before';
  const { set, verdict, identities } = run;
  const lacking = identities?.state === 'missing' ? `, without the node’s identities: ${identities.why}` : '';
  return `is sealed as ${set}, order ${verdict}${lacking}`;
}
