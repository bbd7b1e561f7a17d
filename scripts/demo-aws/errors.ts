import { defineError } from '#core/errors.ts';

export const COMMAND = 'npm run demo:aws --';

/** This machine lacks something that the demo needs. */
export const DemoUnavailable = defineError('DemoUnavailable', 'usage');

/** A step did not end as expected. */
export const DemoStepFailed = defineError('DemoStepFailed', 'external', (what: string) => [
  what,
  'Run it again. If it fails again, please report it with its output.',
]);

/** Resources of the trial remain, and may cost money. */
export const TrialNotRemoved = defineError('TrialNotRemoved', 'external');
