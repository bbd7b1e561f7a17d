import { defineError } from '#core/errors.ts';

export const ParticipantIdTaken = defineError('ParticipantIdTaken', 'refused', (name: string) => [
  `the participant id ${name} was used before: the network never accepts it again`,
  'Leave out --new-id, or name another one.',
]);

/** An option's value is not a valid participant name, party hint or migration id. */
export const NameRefused = defineError('NameRefused', 'usage', (option: string, name: string) => [
  `${option} ${name} has characters that are not allowed there`,
  'Use letters, digits, - and _ for a name, and only digits for a migration id.',
]);

export const PartyHintUnknown = defineError('PartyHintUnknown', 'usage', (why: string) => [
  `the validator’s party hint is not known: ${why}`,
  'Give it with --party-hint: the part before :: of the validator’s party, `validatorPartyHint` in Helm, -p of start.sh. It need not be the participant’s name.',
]);

export const IdentitiesUnusable = defineError(
  'IdentitiesUnusable',
  'violation',
  (set: string, why: string, remedy?: string) => [
    `the identities in ${set} cannot be used: ${why}`,
    remedy ?? 'Take them from an earlier backup, with --set.',
  ],
);

export const NoIdentities = defineError('NoIdentities', 'usage', (node: string, why: string) => [
  `no backup of ${node} has its identities: ${why}`,
  'Extract them from the participant’s dump: `ledgerhold splice derive-identities`. Or give a file with them: --from FILE, or an earlier backup: --set N.',
]);

/** `where` names the dump and says why it has no identities. */
export const NoIdentitiesInDump = defineError(
  'NoIdentitiesInDump',
  'usage',
  (where: string, remedy = 'Give another dump of the participant’s database: --from FILE.') => [
    `no identities can be extracted from ${where}`,
    remedy,
  ],
);

const ONLY_IDENTITIES =
  'This node cannot provide that state. Onboard it again from its identities: `ledgerhold splice recover`.';

/** Errors for a validator's responses to a snapshot request. `where` is the endpoint, without the query. */
export const StatePruned = defineError('StatePruned', 'violation', (where: string, at: string) => [
  `${where}: the participant has pruned its state at ${at}`,
  `Ask the super validators if a later time is possible. If not: ${ONLY_IDENTITIES}`,
]);

export const StateNotReached = defineError('StateNotReached', 'violation', (where: string, at: string) => [
  `${where}: the participant had not caught up with ${at} when the network stopped`,
  `Ask the super validators if an earlier time is possible, or if you should use --force. If not: ${ONLY_IDENTITIES}`,
]);

export const SnapshotRefused = defineError('SnapshotRefused', 'usage', (where: string, status: number) => [
  `${where} answered ${status}: it does not accept this request`,
  'Check --at and --migration-id against what the super validators have announced, and the validator’s log.',
]);

export const SnapshotsEnded = defineError('SnapshotsEnded', 'usage', (where: string, version: string) => [
  `${where} is Splice ${version}: since 0.6.2 a network is not recovered by data snapshots any more`,
  'Run `ledgerhold splice roll-forward`, and follow the super validators’ instructions.',
]);

export const SnapshotNotServed = defineError('SnapshotNotServed', 'external', (where: string, status: number) => [
  `${where} answered ${status}, and does not say its version`,
  'Check that the URL ends in /api/validator. From Splice 0.6.2 on there are no data snapshots: run `ledgerhold splice roll-forward`.',
]);

/** The nginx in Splice's docker compose setup times out after a minute. */
export const SnapshotCutOff = defineError('SnapshotCutOff', 'external', (where: string) => [
  `${where} answered 504: a proxy in front of the validator did not wait until its state was ready`,
  'Let the proxy wait longer (in nginx.conf, `proxy_read_timeout 2h;` at /api/validator), or give the address of the validator app itself (port 5003) as `identities.url`. Then run it again.',
]);

export const NotASnapshot = defineError('NotASnapshot', 'violation', (where: string, why: string) => [
  `the answer of ${where} is not a data snapshot: ${why}; nothing was stored`,
  'Run it again. If it happens again, check which server answers at that address.',
]);

export const TimeRefused = defineError('TimeRefused', 'usage', (text: string, why: string) => [
  `--at ${text}: ${why}`,
  'Copy the time that the super validators have confirmed, such as 2026-12-23T19:12:02Z.',
]);

export const ApiUnknown = defineError('ApiUnknown', 'usage', (node: string) => [
  `the config does not have the address of the validator app of ${node}`,
  'Write `url` and `auth` under `identities`; `keptElsewhere` may stay.',
]);

/** `others` lists the times for which a snapshot exists. */
export const NoSnapshot = defineError(
  'NoSnapshot',
  'usage',
  (node: string, at: string | undefined, others: readonly string[]) => [
    `the vault has no data snapshot of ${node}${at === undefined ? '' : ` at ${at}`}`,
    others.length === 0
      ? 'Take it with `ledgerhold splice data-snapshot --at TIME`, while the validator still runs.'
      : `It has snapshots at ${[...new Set(others)].join(', ')}: name one with --at.`,
  ],
);

export const TooOldToRollForward = defineError('TooOldToRollForward', 'usage', (where: string, version: string) => [
  `${where} is Splice ${version}: before 0.6.2 a network is not rolled forward`,
  'Run `ledgerhold splice data-snapshot --at TIME`, with the time that the super validators have confirmed.',
]);

export const SuccessorRefused = defineError(
  'SuccessorRefused',
  'usage',
  (successor: string, now: string | undefined) => [
    now === undefined
      ? `${successor} is not the id of a physical synchronizer`
      : `${successor} is not a successor of ${now}, which the participant follows`,
    'Copy the id that the super validators have announced: name::1220…::35-2.',
  ],
);

export const WatchRefused = defineError('WatchRefused', 'usage', (text: string) => [
  `--watch ${text} is not a number of seconds up to 9999`,
  'Give a whole number, such as 30.',
]);
