import { describeHistoryReason, type HistoryReason, isHistoryReason } from '../history/reasons.ts';
import { getKindOfId } from '../kinds/kinds.ts';
import { GIVEN_UP_PREFIX, type Reason, type Tombstone } from '../sets/manifest.ts';
import { describePolicyReason, type PolicyReason } from '../sets/retention-policy.ts';

/** A tombstone has only the texts of its reasons, so these two must never change. */
export const FORGOTTEN_TEXT = 'removed with `prune --forget`';
const UNCOPIED_TEXT = 'it could wait no longer for its copy in the second vault';

export interface ExpiryCauses {
  /** `prune --damaged` has given the backup up. */
  readonly isGivenUp: boolean;
  /** `prune --forget` has removed it. */
  readonly isForgotten: boolean;
  /** It left before the second vault had its copy. */
  readonly isUncopied: boolean;
}

/** The one reader of a tombstone's reasons. */
export const parseExpiryCauses = ({ reasons }: Pick<Tombstone, 'reasons'>): ExpiryCauses => ({
  isGivenUp: reasons.some((stored) => stored.startsWith(GIVEN_UP_PREFIX)),
  isForgotten: reasons.includes(FORGOTTEN_TEXT),
  isUncopied: reasons.includes(UNCOPIED_TEXT),
});

/** The text of each reason, by its code. A function's parameter has the reason's fields. */
const TEXTS = {
  // The policy.
  'no-policy': () => 'the config has no retention',
  'no-rule': () => 'no rule keeps it',
  'policy-left-config': () => 'the node’s own `retention` has left the config since its last backup',
  'newest-extra': () => 'the newest extra backup',
  'closes-gap': ({ hours }: { hours: number }) => `without it, more than ${hours} h would be between two kept backups`,

  standstill: ({ component, since }: { component: string; since: string }) =>
    `${component} has stood still since ${since}: kept until it is too old to restore`,

  // Waits.
  'earlier-settings': ({ change }: { change: string }) => `for a week after a change of settings: ${change}`,
  'replaced-config': ({ change }: { change: string }) => `for a day after an edit of the config: ${change}`,
  'awaits-copy': () => 'until the second vault has a copy',
  uncopied: () => UNCOPIED_TEXT,

  // Nodes that have left the config.
  'node-retired': ({ node }: { node: string }) =>
    `the node is retired, so only \`ledgerhold prune --node ${node}\` removes it`,
  'node-elsewhere': () => 'another machine backs up this node, and applies its own policy',
  forgotten: () => FORGOTTEN_TEXT,
  'not-named': () => '`prune --forget` does not name it',

  // Clocks.
  'after-pause': () => 'for a week after a long pause, in case the clock is ahead',
  'in-future': () => 'dated in the future',
  'machine-schedule': () => 'a machine’s backups expire no faster than its schedule replaces them',

  // Holds.
  pinned: ({ takenFor }: { takenFor?: Reason }) =>
    takenFor === undefined ? 'pinned' : `pinned: taken for ${takenFor}`,
  'on-hold': ({ statement }: { statement: string }) => statement,
  'in-use': ({ by }: { by: string }) => `in use: ${by}`,

  // What this retention cannot judge, or cannot delete.
  'rds-unlisted': () => 'in use: it has snapshots in RDS, which only retention on AWS can delete',
  'place-unlisted': ({ id }: { id: string }) =>
    `in use: it has a ${getKindOfId(id).title}, ${id}, and the config does not name this place any more`,
  'unknown-signer': ({ signer }: { signer: string }) => `signed by ${signer}, an unknown key`,
  'snapshots-copied': () => 'its snapshots were copied here from another account or Region',
  'kept-in-first': () => 'the first vault keeps it',
  'evidence-unusable': ({ key }: { key: string }) => `${key} cannot be used: run \`ledgerhold verify --all\``,
  'record-cold': ({ key }: { key: string }) => `${key} is in an archive class: nothing expires until it is thawed`,
  'data-time-unknown': () => 'its receipt cannot be read, so the month of its data is not known',
  'just-copied': () => 'it was copied within the last two hours',
  'no-manifest': () => 'its manifest has not arrived',

  // The last good copy of something.
  'newest-in-order': () => 'the newest backup that is in order',
  'order-unknown': () => 'its order is unknown, but no newer backup is in order',
  'newest-with-identities': () => 'the newest backup with the node’s identities',
  'identities-of-later': () => 'it has the node’s identities, which a later backup lacks',
  'earlier-identity': () => 'the last backup of an earlier identity, until `ledgerhold prune --give-up` names it',
  'newest-whole': () => 'the newest whole backup',
  'newest-of-present': () => 'the newest backup of the present history',
  'chosen-by-restore': () => 'the backup that a restore would choose',
  'newest-opened': () => 'the newest backup that a confirmed key opens',
  'earlier-recipients': () => 'the newest backup for earlier recipients, until a key has opened a later one',
  'newest-read': () => 'the newest backup that was read',
  'newest-files-read': () => 'the newest backup whose files in the vault were read',
  'no-newer-read': () => 'the data of no newer backup was read',
  'newest-restored': () => 'the newest backup that was restored',

  // Damaged backups.
  damaged: ({ about }: { about: string }) =>
    `${GIVEN_UP_PREFIX}${about}${getKindOfId(about).keptBy === 'aws' ? ', or its snapshot,' : ''} is missing or changed`,
  'no-newer-whole': () => 'no newer backup is whole',
  'whole-elsewhere': () => 'the other vault has the damaged files whole',
  'maybe-whole-elsewhere': () => 'the other vault may have it whole, and cannot be read',
};

type Texts = typeof TEXTS;
type Fields<Text> = Text extends () => string ? unknown : Text extends (fields: infer Own) => string ? Own : never;
type OwnReason = { [Code in keyof Texts]: Readonly<{ code: Code } & Fields<Texts[Code]>> }[keyof Texts];

/** Why retention keeps a backup, or why it lets one go. Code reads `code` and the fields, never the text. */
export type KeepReason = OwnReason | PolicyReason | HistoryReason;

const isOwnReason = (reason: KeepReason): reason is OwnReason => Object.hasOwn(TEXTS, reason.code);

export function describeKeepReason(reason: KeepReason): string {
  if (isHistoryReason(reason)) return describeHistoryReason(reason);
  if (!isOwnReason(reason)) return describePolicyReason(reason);
  const describe = TEXTS[reason.code] as (fields: OwnReason) => string;
  return describe(reason);
}
