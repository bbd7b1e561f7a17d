import { defineError } from '#core/errors.ts';

/** A definition and its steps do not match. */
export const StepsDoNotFit = defineError('StepsDoNotFit', 'refused');

/** A state, an input or an output is larger than 256 KiB. As in Step Functions, this ends the run without a catcher. */
export const StateTooLarge = defineError('StateTooLarge', 'refused');

/** A step took longer than the definition allows. Its handler was aborted, and has ended. */
export const StepTimedOut = defineError('StepTimedOut', 'external');

/** A run took longer than the definition allows. */
export const RunTimedOut = defineError('RunTimedOut', 'external');

/** This step was stopped because another one failed. */
export const GivenUp = defineError('GivenUp', 'external');

export const createGivenUpError = (cause: unknown) =>
  new GivenUp('stopped, because another step failed', 'See the error that ended the run.', { cause });

/** Wraps an error for the engine: retries match its `name`, and its message has Lambda's JSON error format. */
export class TaskError extends Error {
  readonly original: unknown;
  readonly isCatchable: boolean;

  constructor(original: unknown) {
    const { name, message } = original instanceof Error ? original : new Error(String(original));
    super(JSON.stringify({ errorType: name, errorMessage: message }));
    this.name = original instanceof StepTimedOut ? 'States.Timeout' : name;
    this.original = original;
    this.isCatchable = !(original instanceof StateTooLarge);
  }
}
