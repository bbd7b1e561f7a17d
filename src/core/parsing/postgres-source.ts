import { defineError } from '../errors.ts';

/** The config of a database cannot be used. No call was made. */
export const BadPostgresSource = defineError('BadPostgresSource', 'usage');
