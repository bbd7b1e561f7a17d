import type { Encryption } from '../ports.ts';
import { buildRecipientsNote } from '../sets/recipients.ts';

/** Identifiers of a component's private keys. Never contains key material. */
export interface NodeKeys {
  /** Fingerprints of the private keys. */
  readonly keys: readonly string[];
  /** KMS keys that hold or encrypt the private keys. The component cannot start if any of them is missing. */
  readonly kmsKeys: readonly string[];
}

const KEYS = 'keyIds';
const KMS_KEYS = 'kmsKeys';
const SEALED_WITH = 'sealedWith';
/** The name of the receipt note that records which KMS key encrypts a volume's snapshot. */
export const VOLUME_KEY = 'volumeKey';

const splitWords = (text: string | undefined): string[] => text?.split(' ').filter(Boolean) ?? [];

/** Notes for a component's receipt. A note without a value is left out. */
export const buildKeyNotes = ({ keys, kmsKeys }: NodeKeys): Record<string, string> =>
  Object.fromEntries(
    [[KEYS, keys] as const, [KMS_KEYS, kmsKeys] as const].flatMap(([name, values]) =>
      values.length === 0 ? [] : [[name, [...new Set(values)].sort().join(' ')]],
    ),
  );

/** Notes for the receipt: the KMS key or the age recipients without which the artifact cannot be decrypted. */
export const buildEncryptionNote = ({
  kmsKey,
  recipients = [],
}: Pick<Encryption, 'kmsKey' | 'recipients'>): Record<string, string> => ({
  ...(kmsKey !== undefined && { [SEALED_WITH]: kmsKey() }),
  ...buildRecipientsNote(recipients),
});

type Facts = Readonly<Record<string, string>>;

/** The fingerprints in a set, from its manifest's facts. Undefined if the set does not say which keys this component has. */
export const getSetKeyFingerprints = (facts: Facts, component: string): readonly string[] | undefined => {
  const text = facts[`${component}.${KEYS}`];
  return text === undefined ? undefined : splitWords(text);
};

/** The facts of a copy, in which these components are encrypted with other keys. An empty key leaves one out. */
export const replaceEncryptionKeys = (
  facts: Facts,
  keys: readonly (readonly [component: string, key: string])[],
): Facts => ({
  ...facts,
  ...Object.fromEntries(keys.map(([component, key]) => [`${component}.${SEALED_WITH}`, key])),
});

/** Every KMS key without which a part of the set is lost, from its manifest's facts. */
export const listSetKmsKeys = (facts: Facts): readonly string[] =>
  listNotedKeys(facts, [KMS_KEYS, SEALED_WITH, VOLUME_KEY]);

/** The KMS keys that decrypt a part of the set. */
export const listEncryptingKmsKeys = (facts: Facts): readonly string[] =>
  listNotedKeys(facts, [SEALED_WITH, VOLUME_KEY]);

const listNotedKeys = (facts: Facts, notes: readonly string[]): string[] => [
  ...new Set(
    Object.entries(facts).flatMap(([name, text]) =>
      notes.some((note) => name.endsWith(`.${note}`)) ? splitWords(text) : [],
    ),
  ),
];
