import type { KeyChange } from '#core/rotation/key-log.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { listNestedFields } from './protobuf.ts';

// Reads the keys of an `OwnerToKeyMapping`. Source: `topology.proto` and `crypto.proto` of Canton's protocol v30.

type AnnouncedKey = Pick<KeyChange, 'purpose' | 'fingerprint'>;

/** The envelope's `data`, `transaction`, the envelope's `data`, `mapping`, `owner_to_key_mapping`, and `public_keys`. */
const PATH_TO_KEYS = [1, 1, 1, 3, 4, 2];
const PURPOSE_FIELDS = [
  ['signing', 1],
  ['encryption', 2],
] as const;
const PUBLIC_KEY_FIELD = 3;

/** Canton hashes an Ed25519 key without this start of its X.509 form. */
const ED25519_PREFIX = Buffer.from('302a300506032b6570032100', 'hex');
/** `HashPurpose.PublicKeyFingerprint`. */
const FINGERPRINT_PURPOSE = Buffer.from([0, 0, 0, 12]);
/** The multihash prefix of SHA-256. */
const SHA256_PREFIX = '1220';

function computeFingerprint(key: Buffer): string {
  const isEd25519 = key.subarray(0, ED25519_PREFIX.length).equals(ED25519_PREFIX);
  const hashed = isEd25519 ? key.subarray(ED25519_PREFIX.length) : key;
  return `${SHA256_PREFIX}${sha256(Buffer.concat([FINGERPRINT_PURPOSE, hashed]))}`;
}

/** Takes a stored `SignedTopologyTransaction`. Empty if the bytes are something else. */
export const listAnnouncedKeys = (transaction: Buffer): AnnouncedKey[] =>
  listNestedFields(transaction, PATH_TO_KEYS).flatMap((key) =>
    PURPOSE_FIELDS.flatMap(([purpose, field]) =>
      listNestedFields(key, [field, PUBLIC_KEY_FIELD]).map((bytes) => ({
        purpose,
        fingerprint: computeFingerprint(bytes),
      })),
    ),
  );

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
