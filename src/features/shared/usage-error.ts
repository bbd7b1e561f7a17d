import { defineError } from '../../core/errors.ts';

/** The command line or the config is wrong. */
export const UsageError = defineError('UsageError', 'usage');
export type UsageError = InstanceType<typeof UsageError>;
