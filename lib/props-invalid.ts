import { defineError } from '#core/errors.ts';

/** The props of `Ledgerhold` name something that cannot work. */
export const PropsInvalid = defineError('PropsInvalid', 'usage');
