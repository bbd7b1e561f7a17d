import { getRunbookPath } from '#core/alarms/alarms.ts';
import {
  COLD_TEST_CAVEAT,
  HOW_TO_WARM,
  hasRunOnColdStorage,
  STORAGE_MARKS,
  WARM_STEP,
} from '#core/restore/lazy-loading.ts';
import { describeComparison } from '#core/sets/comparison.ts';
import {
  CHECK_POSITIONS_STEP,
  describeCoverage,
  findComparison,
  listUnopenedComponents,
  splitCoverage,
} from '#core/sets/drill.ts';
import { getStepLabel, getStepText, ORDERING_STEP } from '#core/sets/drill-step-labels.ts';
import type { DrillReport } from '#features/restore/drill/run-drill.ts';
import type { DrillResult, DrillStep } from '#features/restore/shared/drill-steps.ts';
import { formatMilliseconds, formatTable } from '#features/shared/format.ts';
import type { RenderAdvice } from '../../command.ts';

const VERDICTS: Readonly<Record<DrillResult['outcome'], string>> = {
  passed: 'passed its restore test',
  failed: 'FAILED its restore test',
  unknown: 'could not be tested',
};

/** What a test has left out although another could have tried it, by the id of the step or condition. */
const OMISSIONS: Readonly<Record<string, string>> = {
  'stored-config':
    'Not tested: the stored config. Update Ledgerhold if a newer release wrote it. If your stack stores none, heed the warning of `cdk synth`.',
  'stored-files': 'The node’s stored key and files were not opened: that needs their key, with --identity.',
  database: 'The channels’ database was not tested: the backup names no replica.',
  'stored-genesis': 'The genesis did not come from the vault.',
};

/** Unless `isVerbose`, a test that passed shows only the wait for a block, a restore on cold storage, and its last step if that is not the routine check of positions. */
export function formatDrillReport(
  { result, record, unrecorded, execution, isOlder }: DrillReport,
  isVerbose: boolean,
  render: RenderAdvice,
): string[] {
  const where = execution === undefined ? 'on this machine' : 'on AWS';
  const { set, outcome, rtoMilliseconds } = result;
  const { steps, coverage } = splitCoverage(result.steps);
  const omitted = coverage && outcome === 'passed' ? [...coverage.leftOut, ...(coverage.unchecked ?? [])] : [];
  const unopened = listUnopenedComponents(result);
  const isComplete = isVerbose || outcome !== 'passed';
  const last = steps.slice(-1).filter(({ name }) => name !== CHECK_POSITIONS_STEP);
  const isNotable = ({ name, data }: DrillStep) =>
    [ORDERING_STEP, WARM_STEP].includes(name) || data === STORAGE_MARKS.cold;
  const shown = isComplete ? steps : steps.filter((step) => isNotable(step) || last.includes(step));
  const compared = findComparison(result);
  const matches = compared && describeComparison(compared);
  const saved =
    unrecorded === undefined
      ? `The result is saved in the vault${isComplete ? `: ${record}` : '.'}`
      : `The result was not saved: ${render(unrecorded.reason)}`;
  return [
    `${set} ${VERDICTS[outcome]}${matches === undefined ? '' : `: ${matches}`}.`,
    ...formatTable(
      shown.map(({ name, outcome: how, milliseconds, ...step }) => [
        `  ${getStepLabel(name)}`,
        how,
        formatMilliseconds(milliseconds),
        render(getStepText(step)),
      ]),
    ),
    ...(isVerbose && coverage ? [`Of the recovery’s steps, it ${describeCoverage(coverage)}.`] : []),
    ...omitted.flatMap((id) => OMISSIONS[id] ?? []),
    ...(unopened.length > 0 ? [`Not opened, so not tested: ${unopened.join(' and ')}.`] : []),
    ...(outcome === 'failed'
      ? [render(`What to do: ${getRunbookPath(isOlder ? 'OLDER_TEST_FAILED' : 'DRILL_FAILED')}`)]
      : []),
    ...(isOlder && outcome === 'passed'
      ? ['It is an older backup, so this does not replace a test of the newest one.']
      : []),
    outcome === 'passed' ? `${formatRecoveryTime(rtoMilliseconds, where)} ${saved}` : saved,
    ...(hasRunOnColdStorage(result) ? [render(`${COLD_TEST_CAVEAT} ${HOW_TO_WARM}`)] : []),
  ];
}

const formatRecoveryTime = (milliseconds: number, where: string): string =>
  milliseconds === 0
    ? 'Nothing was restored, so no recovery time was measured.'
    : `Measured recovery time: ${formatMilliseconds(milliseconds)}, ${where}.`;
