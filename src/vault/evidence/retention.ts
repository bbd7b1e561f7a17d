import { LedgerholdError } from '../../core/errors.ts';
import type { Result } from '../../core/evidence/record.ts';
import type { RetentionPlan } from '../sets/retain.ts';

/** What a finished retention has learned: it lists the files of all kept backups, which the checks do not. */
export const toRetentionResults = ({ damaged }: RetentionPlan): Result[] => [
  ...damaged.map(
    ({ set: { seq }, key }): Result => ({ kind: 'damaged', seq, file: key, text: `${key} is missing or incomplete` }),
  ),
  { kind: 'task', task: 'retention' },
];

export function toRetentionFailure(error: unknown): Result {
  const { name, message } = error instanceof Error ? error : new Error(String(error));
  const remedy = error instanceof LedgerholdError ? { remedy: error.remedy } : {};
  return { kind: 'task', task: 'retention', failure: { name, message, ...remedy } };
}
