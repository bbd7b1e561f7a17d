import * as z from 'zod';
import { attemptFields, ComponentName } from '../names.ts';
import type { Manifest } from './manifest.ts';
import type { Reading } from './positions.ts';
import type { Artifact } from './receipts.ts';

/** `Artifact.content` for a set without identities. The artifact is a small document that says why. */
export const ABSENT_CONTENT = 'identities-absent';

export const isAbsentIdentitiesArtifact = ({ content }: Pick<Artifact, 'content'>): boolean =>
  content === ABSENT_CONTENT;

/** Key suffix of an absence document. Manifests do not record content types, so the key identifies it. */
export const ABSENT_SUFFIX = '.absent.json';

/** `missing`: the identities should be in the set. `kept-elsewhere`: the operator stores them elsewhere. */
const Kind = z.enum(['missing', 'kept-elsewhere']);

/** Why a set has no identities. */
const Reason = z.strictObject({
  absent: Kind,
  /** Why the identities are missing, or where they are stored. One sentence that never quotes the node's response. */
  why: z.string().min(1),
  /** Name and remedy of the error that prevented capturing the identities. */
  error: z.string().optional(),
  remedy: z.string().optional(),
  /** The newest earlier set that contains the identities, as `<node>/<seq>`. */
  lastIn: z.string().optional(),
});
export type Absence = z.infer<typeof Reason>;

/** Stored in the vault instead of identities: canonical JSON, not encrypted. */
export const AbsentIdentities = z.strictObject({
  format: z.literal('ledgerhold/identities-absent/1'),
  ...attemptFields,
  component: ComponentName,
  /** The participant, if known, or else the node's name. */
  identity: z.string().min(1),
  ...Reason.shape,
});
export type AbsentIdentities = z.infer<typeof AbsentIdentities>;

/** The id of the Canton participant that a backup's facts name. */
export const findParticipantId = (facts: Readonly<Record<string, string>> = {}): string | undefined =>
  Object.entries(facts).find(([name, value]) => name.endsWith('.identity') && value.startsWith('PAR::'))?.[1];

/** The reading of an `identities` component, captured or absent: it only names the node. */
export const toIdentitiesReading = (identity: string): Reading => ({
  status: 'known',
  role: 'identities',
  identity,
  counters: [],
});

/** Notes for the receipt. A manifest has them among its facts, as `<component>.<name>`. */
export const buildAbsentIdentitiesNotes = ({
  absent,
  why,
  error,
  remedy,
  lastIn,
}: Absence): Record<string, string> => ({
  absent,
  why,
  ...(error !== undefined && { error }),
  ...(remedy !== undefined && { remedy }),
  ...(lastIn !== undefined && { lastIn }),
});

type ManifestFacts = Pick<Manifest, 'components' | 'facts'>;

/** Why a set has no identities. Undefined if it has them, or its ledger has none. */
export function findIdentitiesAbsence({ components, facts }: ManifestFacts): Absence | undefined {
  for (const { component } of components) {
    const entries = Object.keys(Reason.shape).map((name) => [name, facts[`${component}.${name}`]]);
    const absence = Reason.safeParse(Object.fromEntries(entries.filter(([, value]) => value !== undefined)));
    if (absence.success)
      return areKeptInDump(absence.data.why) ? checkKeysInDump({ components, facts }, absence.data) : absence.data;
  }
  return undefined;
}

/** The place of the identities with `fromDump`. Stored backups have these words, so they never change. */
export const IN_DUMP = 'in the participant’s dump, for `ledgerhold splice derive-identities`';

/** The one reader of that place, which backups store as they do any place that the config names. */
export const areKeptInDump = (place: string | undefined): boolean => place === IN_DUMP;

/** The ids of the keys were read in the dump's own snapshot. */
function checkKeysInDump({ components, facts }: ManifestFacts, absence: Absence): Absence {
  const toMissing = (why: string, remedy: string): Absence => ({
    absent: 'missing',
    why,
    error: 'KeysNotInDump',
    remedy,
  });
  const { component = '', artifacts = [] } = components.find(({ role }) => role === 'participant') ?? {};
  if (!artifacts.some(({ key }) => key.split('/').at(-1)?.startsWith(`${component}.dump`)))
    return toMissing(
      'the participant is not backed up as a dump',
      'Replace `fromDump` with `url` and `auth`, or with `keptElsewhere`.',
    );
  if (!(`${component}.keyIds` in facts))
    return toMissing(
      'the participant’s dump has no private key',
      'Check that the config names the participant’s own database.',
    );
  return `${component}.kmsKeys` in facts
    ? toMissing(
        'the keys in the participant’s dump need a KMS',
        'Protect those KMS keys, and replace `fromDump` with `keptElsewhere: WHERE`.',
      )
    : absence;
}

/** The state of a set's identities in JSON output. Fields are never removed. */
export interface IdentitiesState extends Partial<Omit<Absence, 'absent'>> {
  readonly state: 'held' | Absence['absent'];
}

/** Returns whether a set holds the node's identities, and why not. Undefined if the ledger has no identities. */
export function getIdentitiesState(manifest: ManifestFacts): IdentitiesState | undefined {
  if (!manifest.components.some(({ role }) => role === 'identities')) return undefined;
  const absence = findIdentitiesAbsence(manifest);
  if (absence === undefined) return { state: 'held' };
  const { absent: state, ...why } = absence;
  return { state, ...why };
}

/** Describes for display why a set has no identities. */
export const describeAbsentIdentities = ({ absent, why }: Absence): string =>
  absent === 'missing' ? `none: ${why}` : `kept elsewhere: ${why}`;

/** Describes what is lost by restoring a set without identities. */
export function describeRestoreLossWithoutIdentities({ absent, why, lastIn }: Absence): string {
  if (areKeptInDump(why)) return `a file with the identities; they are ${why}`;
  const cannot = 'onboarding the participant again from its identities, which are not in this backup';
  if (absent === 'kept-elsewhere') return `${cannot}, but kept elsewhere: ${why}`;
  return `${cannot}; ${lastIn === undefined ? 'no earlier backup has them' : `${lastIn} has them`}`;
}

/** Whether a fact or note belongs to the reason for absent identities. */
export const isAbsentIdentitiesNoteName = (name: string): boolean => (name.split('.').at(-1) ?? '') in Reason.shape;
