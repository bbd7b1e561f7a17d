import { listUnopenedComponents } from '../../../core/sets/drill.ts';
import type { DrillResult } from '../../../features/restore/apply/drill.ts';
import { formatMilliseconds, formatTable } from '../../../features/shared/format.ts';

/** `record`: key of the signed record; null if there is none. */
export const drillNouns = (result: DrillResult, record: string | null): Record<string, unknown> => ({
  set: result.set,
  manifest: result.manifest,
  outcome: result.outcome,
  steps: result.steps,
  rtoMilliseconds: result.rtoMilliseconds,
  startedAt: result.startedAt,
  endedAt: result.endedAt,
  record,
});

const VERDICTS: Readonly<Record<DrillResult['outcome'], string>> = {
  passed: 'passed its drill: what comes back is what was captured',
  failed: 'FAILED its drill',
  unknown: 'could not be tested',
};

/** `record`: key of the signed record, or the reason why there is none. `where`: where the time was measured. */
export function drillText(
  result: DrillResult,
  record: string | { readonly unrecorded: string },
  where: 'on this machine' | 'on AWS' = 'on this machine',
): string[] {
  const { set, outcome, steps, rtoMilliseconds } = result;
  const closed = listUnopenedComponents(result);
  return [
    `${set} ${VERDICTS[outcome]}.`,
    ...formatTable(
      steps.map(({ name, outcome: how, milliseconds, text }) => [
        `  ${name}`,
        how,
        formatMilliseconds(milliseconds),
        text,
      ]),
    ),
    ...(closed.length > 0 ? [`Not opened: ${closed.join(' and ')}. The drill says nothing of what is in there.`] : []),
    ...(outcome === 'passed' ? [recoveryText(rtoMilliseconds, where)] : []),
    typeof record === 'string' ? `Recorded as ${record}.` : `There is no record: ${record.unrecorded}`,
  ];
}

const recoveryText = (milliseconds: number, where: string): string =>
  milliseconds === 0
    ? 'Nothing was restored, so no recovery time was measured.'
    : `Measured recovery time: ${formatMilliseconds(milliseconds)}, ${where}.`;
