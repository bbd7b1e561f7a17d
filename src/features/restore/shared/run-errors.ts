import { isExecutionArn } from '#core/aws/executions.ts';
import { defineError } from '#core/errors.ts';

const ABANDON = '`ledgerhold restore run --abandon`';

export const StepFailed = defineError('StepFailed', 'external', (command: string, why: string, step?: string) => [
  `\`${command}\` failed: ${why}`,
  `Correct the cause, or the command in the config. Then run this again: it continues with that step.${step === undefined ? '' : ` If you have done it another way, or the node to stop is gone, add --done ${step}.`}`,
]);

/** The commands of a step cannot do it from here. The loop shows them to a person. */
export const StepLeftToPerson = defineError('StepLeftToPerson', 'external');

export const RecoveryRunning = defineError('RecoveryRunning', 'refused', (node: string, by: string, at: string) => [
  `${by} is recovering ${node}, and was last seen at ${at}`,
  isExecutionArn(by)
    ? 'Let that execution finish: `ledgerhold restore run --workflow` follows it. To take its place, stop it, or add --take-over.'
    : 'Let that run finish. If its process or machine is gone, add --take-over.',
]);

/** An unfinished run cannot continue as it was asked to. */
export const RecoveryConflict = defineError('RecoveryConflict', 'refused', (why: string, toContinue?: string) => [
  why,
  toContinue === undefined
    ? `Give it up with ${ABANDON}, and start again.`
    : `To continue it, ${toContinue}. To give it up, run ${ABANDON}.`,
]);

export const ConditionFailed = defineError(
  'ConditionFailed',
  'refused',
  ({ title, remedy }: { readonly title: string; readonly remedy: string }, detail: string | undefined) => [
    `the recovery goes on only if ${title}${detail === undefined ? '' : `, but ${detail}`}`,
    remedy,
  ],
);
