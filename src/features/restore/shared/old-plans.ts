import { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import { ALL_STEPS } from '#core/restore/notes/run.ts';
import type { RunRecord } from '#core/restore/run-record.ts';

// Without a field that 0.12.0 always writes, a plan or a recovery would run with fewer checks.

const REQUIRED_FIELDS: ReadonlyMap<unknown, readonly string[]> = new Map([
  ['ledgerhold/network-restore-plan/1', ['outside']],
  [ChainRestorePlan.shape.format.value, ['survivors', 'conflicts', 'start']],
  ['ledgerhold/failover-plan/1', ['outside', 'waits', 'after']],
  ['ledgerhold/restore-plan/1', ['id', 'foreseen', 'changes']],
]);

type Fields = Readonly<Record<string, unknown>>;

/** A field that this parsed plan file lacks because a release before 0.12.0 has written it. */
export function findMissingPlanField(value: unknown): string | undefined {
  const plan: Fields = Object(value);
  // Only later releases write `advice`.
  if (plan['advice'] !== undefined) return undefined;

  const missing = REQUIRED_FIELDS.get(plan['format'])?.find((field) => plan[field] === undefined);
  if (missing !== undefined) return missing;
  if (plan['servers'] !== undefined && plan['recoveries'] === undefined) return 'recoveries';

  const servers: unknown[] = Array.isArray(plan['recoveries']) ? plan['recoveries'] : [];
  const recoveries = servers.map((server): Fields => Object(Object(server).recovery));
  return recoveries.some(({ stop, timeline }) => stop === 'immediate' && timeline === undefined)
    ? 'timeline'
    : undefined;
}

/** A run lists its steps before the first one ends. */
export const isRunOfOldRelease = (run: RunRecord): boolean => run.steps.length > 0 && !openNotes(run).has(ALL_STEPS);
