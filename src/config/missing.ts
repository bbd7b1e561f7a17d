import { defineError } from '#core/errors.ts';

/** The config cannot be read. */
export const ConfigMissing = defineError('ConfigMissing', 'usage');
