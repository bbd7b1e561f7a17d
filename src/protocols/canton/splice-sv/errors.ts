import { defineError } from '#core/errors.ts';
import { type AudienceHint, addAudienceHint } from '../splice/token-audience.ts';

/** In all errors, `where` is the endpoint's origin and path. Messages never quote the response body. */
export const SvIdentitiesNotServed = defineError(
  'SvIdentitiesNotServed',
  'external',
  (where: string, status: number, isAppReady: boolean, hint?: AudienceHint) =>
    addAudienceHint(
      hint,
      `${where} answered ${status}: there is no backup of this super validator's keys`,
      isAppReady
        ? 'Check that its client is a participant admin, as the SV app is, and that `identities.url` ends in /api/sv. Or keep the identities elsewhere, and add `keptElsewhere: WHERE` to `identities` in the config.'
        : 'Check that `identities.url` ends in /api/sv, that the app has finished starting, and that its client is a participant admin, as the SV app is.',
    ),
);

export const NotSvIdentities = defineError('NotSvIdentities', 'violation', (where: string, why: string) => [
  `the answer of ${where} does not have the identities of a super validator: ${why}; nothing was stored`,
  'Check that `identities.url` is the base of the SV app’s API (…/api/sv), and which other server answers at that host.',
]);
