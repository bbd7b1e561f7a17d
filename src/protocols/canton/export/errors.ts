import { defineError } from '#core/errors.ts';

export const ParticipantUnreadable = defineError(
  'ParticipantUnreadable',
  'unknown',
  (why: string, remedy?: string, options?: ErrorOptions) => [
    `nothing can be exported from this database: ${why}`,
    remedy ?? 'Give the whole database of a participant of Canton 3.5 to 3.8. For a later version, update Ledgerhold.',
    options,
  ],
);
