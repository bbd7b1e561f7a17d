import { groupSymptoms, toSymptom } from '#core/checks/problems.ts';
import { formatCause, getCause } from '#core/checks/results.ts';
import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { type ServeResult } from '#features/serve/serve.ts';
import { describeOrder, hasRaised, type RunResult, type SlotResult } from '#features/serve/slots/slot-work.ts';
import { describeError } from '#features/shared/errors/describe-error.ts';
import type { RenderAdvice } from '../command.ts';
import { formatProblems } from './problems.ts';

/** Says each cause once, although a run, a later step and several checks may all have met it. */
export function formatServeResult(
  { slots, failures, assessment }: Pick<ServeResult, 'slots' | 'failures' | 'assessment'>,
  render: RenderAdvice,
): string[] {
  const said: string[] = [];
  const sayOnce = (error: unknown): string => {
    const message = getErrorMessage(error);
    if (said.includes(message)) return 'the same error as above';
    said.push(message);
    return message;
  };
  const lines = [
    ...slots.map(({ node, slot, end }) => `${node}: the backup for ${slot} ${describeSlotResult(end, sayOnce)}`),
    ...failures.flatMap(({ step, subject, error }) => [
      `${subject === undefined ? '' : `${subject}: `}${step} failed: ${sayOnce(error)}`,
      `  ${render(describeError(error).remedy)}`,
    ]),
  ];
  const errors = [
    ...slots.flatMap(({ end }) => (end.state === 'failed' ? end.errors : [])),
    ...failures.map(({ error }) => error),
  ];
  const causes = errors.flatMap((error) => (error instanceof LedgerholdError ? formatCause(getCause(error)) : []));

  const symptoms = assessment.findings.flatMap((finding) => {
    const { alarm, subject, cause = '' } = finding;
    if (alarm === undefined) return [];

    const isSaid = causes.includes(cause) || slots.some((slot) => hasRaised(slot, finding));
    return toSymptom(
      isSaid ? { ...finding, cause: `above ${subject}`, message: `${subject}: see the error above` } : finding,
    );
  });
  return [...lines, ...formatProblems(groupSymptoms(symptoms), { render })];
}

function describeSlotResult(result: SlotResult, describe: (error: unknown) => string): string {
  if (result.state === 'running') return 'is running in another process';
  if (result.state === 'done') return describeRun(result.run);
  const errors = result.errors.map(describe).join('; ');
  return result.run === undefined ? `failed: ${errors}` : `${describeRun(result.run)}, but then this failed: ${errors}`;
}

function describeRun(run: RunResult): string {
  if (run.outcome === 'postponed') return 'waits until the maintenance has ended';
  if (run.outcome !== 'sealed') return 'exists already';
  const { set, identities } = run;
  const missing = identities?.state === 'missing' ? `, without the node’s identities: ${identities.why}` : '';
  return `finished as ${set}${describeOrder(run)}${missing}`;
}
