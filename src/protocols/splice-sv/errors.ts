import { defineError } from '../../core/errors.ts';

/** In all errors, `where` is the endpoint's origin and path. No message has any part of the answer's body. */
export const SvIdentitiesNotServed = defineError(
  'SvIdentitiesNotServed',
  'external',
  (where: string, status: number) => [
    `${where} answered ${status}: there is no backup of this super validator's keys`,
    'Check that `identities.url` ends in /api/sv, and that its client is a participant admin, as the SV app is. Or keep the identities elsewhere and write in the config: identities: { keptElsewhere: WHERE }.',
  ],
);

export const NotSvIdentities = defineError('NotSvIdentities', 'violation', (where: string, why: string) => [
  `the answer of ${where} does not have the identities of a super validator: ${why}; nothing was stored`,
  'Check that `identities.url` is the base of the SV app’s API (…/api/sv), and which other server answers at that host.',
]);
