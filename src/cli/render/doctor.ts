import type { Severity } from '#core/checks/findings.ts';
import { groupSymptoms, type Problem, type Symptom } from '#core/checks/problems.ts';
import { WORST_STATE_FIRST } from '#core/checks/verdict.ts';
import { formatCount } from '#core/text/format-count.ts';
import { type DoctorFinding, type DoctorReport, RESTART_CHECK } from '#features/doctor/doctor.ts';
import type { RenderAdvice } from '../command.ts';
import { formatProblems, STATE_WIDTH } from './problems.ts';

type DoctorSymptom = DoctorFinding & Symptom;

/**
 * The verdict comes first, then the problems, each with its remedy. A passed check follows only with `isVerbose`, or as
 * a note if it has advice.
 */
export function formatDoctorReport(report: DoctorReport, isVerbose: boolean, render: RenderAdvice): string[] {
  const symptoms = report.findings.map(
    (each): DoctorSymptom => ({ ...each, state: each.severity, problem: each.problem ?? '' }),
  );
  const { passed = [], failed = [] } = Object.groupBy(symptoms, ({ state }) => (state === 'ok' ? 'passed' : 'failed'));
  const problems = [...groupSymptoms(failed), ...passed.map(toOwnProblem)];
  const byState = WORST_STATE_FIRST.map((state) => ({
    state,
    group: problems.filter(({ main }) => main.state === state),
  }));

  const counts = byState.flatMap(({ state, group }) =>
    group.length === 0 ? [] : formatCount(group.length, ...SUMMARY_LABELS[state]),
  );
  // A warning with an alarm, such as a failed backup, fails `status` although it leaves the exit code of `doctor` at 0.
  const isHealthy = report.status === 'HEALTHY' && report.assessment?.needsAttention !== true;
  const verdict = `${isHealthy ? 'Healthy' : 'NEEDS ATTENTION'}: ${counts.join(', ')}`;

  // A node that `doctor` has started again is not a detail.
  const isShown = ({ main }: Problem<DoctorSymptom>): boolean =>
    isVerbose || main.state !== 'ok' || main.remedy !== undefined || main.check === RESTART_CHECK;
  const paragraphs = byState.map(({ group }) => formatProblems(group.filter(isShown), { render, isVerbose, getLabel }));

  const body = paragraphs.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines]));
  return [`${verdict}${isVerbose ? '' : ' (--verbose lists all)'}.`, ...body];
}

const toOwnProblem = (main: DoctorSymptom): Problem<DoctorSymptom> => ({
  main,
  others: [],
  names: [main.subject],
  preventedChecks: [],
});

function getLabel({ state, remedy, check }: DoctorSymptom): string {
  const word = state === 'ok' && remedy !== undefined ? 'note' : state;
  return `${word.padEnd(STATE_WIDTH)}  ${check.title.padEnd(TITLE_WIDTH)}`;
}

/** Most titles fit. A column for the longest would leave the text half of a terminal. */
const TITLE_WIDTH = 15;

const SUMMARY_LABELS: Readonly<Record<Severity, readonly [one: string, many: string]>> = {
  fail: ['problem', 'problems'],
  unknown: ['check without a result', 'checks without a result'],
  warn: ['warning', 'warnings'],
  ok: ['check passed', 'checks passed'],
};
