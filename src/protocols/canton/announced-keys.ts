import type { KeyChange } from '#core/rotation/key-log.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { findUint32Field, listNestedFields } from './protobuf.ts';

// Reads the keys of an `OwnerToKeyMapping`. Source: `topology.proto` and `crypto.proto` of Canton's protocol v30.

type AnnouncedKey = Pick<KeyChange, 'purpose' | 'fingerprint'>;

/** The envelope's `data`, `transaction`, and the envelope's `data`. */
const PATH_TO_TRANSACTION = [1, 1, 1];
/** From there: `mapping`, and `owner_to_key_mapping`. */
const PATH_TO_MAPPING = [...PATH_TO_TRANSACTION, 3, 4];
/** From there: `mapping`, `namespace_delegation`, `target_key`, and `public_key`. */
const PATH_TO_DELEGATED_KEY = [...PATH_TO_TRANSACTION, 3, 1, 2, 3];
const PURPOSE_FIELDS = [
  ['signing', 1],
  ['encryption', 2],
] as const;
const PUBLIC_KEY_FIELD = 3;

/** Canton hashes an Ed25519 key without this start of its X.509 form. */
export const ED25519_PREFIX = Buffer.from('302a300506032b6570032100', 'hex');
/** `HashPurpose.PublicKeyFingerprint`. */
const FINGERPRINT_PURPOSE = 12;
/** The multihash prefix of SHA-256. */
const SHA256_PREFIX = '1220';

/** In hexadecimal digits. `purpose` is the number of a `HashPurpose`. */
export const computeCantonHash = (purpose: number, bytes: Buffer): string =>
  `${SHA256_PREFIX}${sha256(Buffer.concat([Buffer.of(0, 0, 0, purpose), bytes]))}`;

export function computeFingerprint(key: Buffer): string {
  const isEd25519 = key.subarray(0, ED25519_PREFIX.length).equals(ED25519_PREFIX);
  const hashed = isEd25519 ? key.subarray(ED25519_PREFIX.length) : key;
  return computeCantonHash(FINGERPRINT_PURPOSE, hashed);
}

export interface UsedKey extends AnnouncedKey {
  /** For a signing key: the value of Canton's `SigningKeyUsage` for a key that replaces it. */
  readonly usage: 'SequencerAuthenticationOnly' | 'ProtocolOnly' | 'All';
}

const USAGE_FIELD = 5;
const SEQUENCER_AUTHENTICATION = 3;
const PROTOCOL = 4;

function readUsage(key: Buffer): UsedKey['usage'] {
  const usages = Buffer.concat(listNestedFields(key, [USAGE_FIELD]));
  if (usages.includes(PROTOCOL) === usages.includes(SEQUENCER_AUTHENTICATION)) return 'All';
  return usages.includes(PROTOCOL) ? 'ProtocolOnly' : 'SequencerAuthenticationOnly';
}

export interface KeyMapping {
  readonly member: string;
  readonly serial: number;
  readonly keys: readonly UsedKey[];
}

/** Takes a stored `SignedTopologyTransaction`. Undefined if the bytes are something else. */
export function parseKeyMapping(transaction: Buffer): KeyMapping | undefined {
  const [unsigned] = listNestedFields(transaction, PATH_TO_TRANSACTION);
  const [mapping] = listNestedFields(transaction, PATH_TO_MAPPING);
  if (unsigned === undefined || mapping === undefined) return undefined;

  const keys = listNestedFields(mapping, [2]).flatMap((either) =>
    PURPOSE_FIELDS.flatMap(([purpose, field]) =>
      listNestedFields(either, [field]).flatMap((key) =>
        listNestedFields(key, [PUBLIC_KEY_FIELD]).map((bytes) => ({
          purpose,
          fingerprint: computeFingerprint(bytes),
          usage: readUsage(key),
        })),
      ),
    ),
  );
  return { member: listNestedFields(mapping, [1]).join(), serial: findUint32Field(unsigned, 2) ?? 0, keys };
}

/** Empty if the bytes are no key mapping. */
export const listAnnouncedKeys = (transaction: Buffer): AnnouncedKey[] =>
  (parseKeyMapping(transaction)?.keys ?? []).map(({ purpose, fingerprint }) => ({ purpose, fingerprint }));

/** The fingerprint of the key to which a `NamespaceDelegation` delegates. Empty for any other transaction. */
export const listDelegatedKeys = (transaction: Buffer): string[] =>
  listNestedFields(transaction, PATH_TO_DELEGATED_KEY).map(computeFingerprint);

/** Compares each mapping with the one before it. Leaves out a serial if either cannot be read. */
export function buildKeyLog(transactionsBySerial: ReadonlyMap<number, Buffer>): KeyChange[] {
  const keys = new Map([...transactionsBySerial].map(([serial, bytes]) => [serial, listAnnouncedKeys(bytes)]));
  const subtract = (all: readonly AnnouncedKey[], others: readonly AnnouncedKey[]) =>
    all.filter(({ fingerprint }) => !others.some((other) => other.fingerprint === fingerprint));

  return [...keys]
    .toSorted(([one], [other]) => one - other)
    .flatMap(([serial, after]): KeyChange[] => {
      const before = keys.get(serial - 1) ?? [];
      if (before.length === 0 || after.length === 0) return [];

      return [
        ...subtract(after, before).map((key) => ({ serial, call: 'add_key' as const, ...key })),
        ...subtract(before, after).map((key) => ({ serial, call: 'remove_key' as const, ...key })),
      ];
    });
}
