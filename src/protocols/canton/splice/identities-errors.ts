import { defineError } from '#core/errors.ts';
import { type AudienceHint, addAudienceHint } from './token-audience.ts';

/** Remedy that says how to allow key downloads, with the Helm and Compose setting names of Splice 0.10. */
const ENABLE_KEY_DOWNLOAD =
  'allow the participant to export them, which Canton advises against in production. Helm: enableKeyDownload: true in the values of splice-participant. ' +
  'Compose: give start.sh the option --enable-key-download.';

const KEPT_ELSEWHERE =
  'keep them elsewhere (for keys in KMS: their ids, and the keys themselves) and add ' +
  '`keptElsewhere: WHERE` to `identities` in the config.';

/** In all errors, `where` is the endpoint's origin and path. Messages never quote the response body. */
export const IdentitiesNotServed = defineError(
  'IdentitiesNotServed',
  'external',
  (where: string, status: number, isAppReady: boolean) => [
    `${where} answered ${status}: this validator does not serve its identities there, so there is no backup of its keys`,
    isAppReady
      ? `Some versions answer 404 if the keys are in KMS: update the node, or ${KEPT_ELSEWHERE}`
      : 'Check that the URL ends in /api/validator, and that the app has finished starting.',
  ],
);

/** Until it has finished starting, the app answers 404 for every path of its API. */
export const AppNotReady = defineError('AppNotReady', 'external', (where: string, status: number) => [
  `${where} answered ${status}, because the app is not ready`,
  'Wait until the app has finished starting. If it keeps restarting, read its log.',
]);

/** The participant does not allow downloading its private keys. This is the default from Splice 0.10 on. */
export const KeysNotGivenOut = defineError('KeysNotGivenOut', 'external', (where: string, status: number) => [
  `${where} answered ${status}: this validator does not export its keys, so there is no backup of them`,
  `If a validator’s participant is backed up as a dump, that has the keys: add \`fromDump: true\` to \`identities\` in the config. Otherwise ${ENABLE_KEY_DOWNLOAD} Or ${KEPT_ELSEWHERE}`,
]);

export const NotAnAdministrator = defineError(
  'NotAnAdministrator',
  'usage',
  (where: string, status: number, hint?: AudienceHint) =>
    addAudienceHint(
      hint,
      `${where} answered ${status}: the token does not belong to this validator's operator, or a proxy forbids this path`,
      "Use the validator's own client: the token's subject must be its ledger-api-user, its audience the validator's.",
    ),
);

export const ValidatorFailed = defineError('ValidatorFailed', 'external', (where: string, status: number) => [
  `${where} answered ${status}`,
  "Check the validator's log. The same call may succeed later.",
]);

export const NotIdentities = defineError('NotIdentities', 'violation', (where: string, why: string) => [
  `the answer of ${where} does not have a participant's identities: ${why}; nothing was stored`,
  'Check that the URL is the base of the validator API (…/api/validator), and which other server answers at that host.',
]);

export const ForeignParticipant = defineError(
  'ForeignParticipant',
  'violation',
  (where: string, found: string, registered: string) => [
    `${where} has the identities of ${found}, but this node's participant is ${registered}; nothing was stored`,
    'Find out why another participant answers there: `identities.url` may belong to another validator. Change `participant` in the config only if the node was replaced, as after a network reset: then also check its database’s name, and run `ledgerhold backup --reason config-change`.',
  ],
);
