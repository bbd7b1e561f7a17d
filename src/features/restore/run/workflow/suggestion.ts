import { isDeepStrictEqual } from 'node:util';
import { isRecoveredByWorkflow } from '#config/aws/recovery.ts';
import { readOrElse } from '#core/errors.ts';
import { buildWorkflowInput, WorkflowInput } from '#core/restore/workflow.ts';
import { listRequestedNodes } from '../../contracts/request.ts';
import { listLastRuns } from '../../records/journal.ts';
import { selectOpenRuns } from '../../records/open-recovery.ts';
import type { Job } from './execution.ts';
import { readStoredPlan } from './stored-plans.ts';

/**
 * The dry run to offer after a failure. It asks for exactly what the failed input asked for. Undefined if that would
 * need a guess, or would only fail in the same way: a person may follow it without reading it.
 */
export async function suggestDryRun(
  job: Pick<Job, 'ctx' | 'deployed'>,
  given: unknown,
  isOutage: boolean,
): Promise<WorkflowInput | undefined> {
  // The console's sample input has only a comment, and a result may be pasted whole.
  const { Comment: _, ...value } = Object(Object(given).next ?? given);
  const input = WorkflowInput.safeParse(value).data;
  if (input === undefined || input.abandon) return undefined;
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only adds a suggestion to the report of another failure
  const answer = await readOrElse(
    () => findDryRun(job, input),
    () => undefined,
  );
  const wasDryRun = ['plan', 'fenced', 'resume'].every((key) => !(key in input));
  const isRepetition = wasDryRun && isDeepStrictEqual(answer, pickChoice(Object(given)));
  return isRepetition && !isOutage ? undefined : answer;
}

const CHOICE_KEYS = ['node', 'lost', 'set', 'at', 'use', 'newNames', 'accept', 'undo'];

const pickChoice = (input: object): object =>
  Object.fromEntries(Object.entries(input).filter(([key]) => CHOICE_KEYS.includes(key)));

async function findDryRun(
  { ctx, deployed }: Pick<Job, 'ctx' | 'deployed'>,
  input: WorkflowInput,
): Promise<WorkflowInput | undefined> {
  const recoverable: string[] = deployed.nodes.filter(isRecoveredByWorkflow).map(({ name }) => name);
  const names = listRequestedNodes(input) ?? (deployed.nodes.length === 1 ? recoverable : []);
  if (names.length === 0 || !names.every((name) => recoverable.includes(name))) return undefined;
  const asked = pickChoice(input.lost === undefined ? { ...input, node: names[0] } : input);
  const { plan } = input;
  const isOpen = selectOpenRuns(await listLastRuns(ctx), names).length > 0;
  if (plan === undefined || isOpen || Object.keys(asked).length > 1) return buildWorkflowInput(asked);
  // Only the plan's dry run knows what was asked for.
  const { choice, node } = await readStoredPlan(ctx, plan);
  return choice && node === input.node ? buildWorkflowInput(choice) : undefined;
}
