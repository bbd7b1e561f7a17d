import { isOlderVersion } from '#core/parsing/versions.ts';
import { listDelegatedKeys, parseKeyMapping, type UsedKey } from '../announced-keys.ts';
import { listNestedFields } from '../protobuf.ts';
import { listSnapshotTransactions } from '../topology.ts';

interface Identities {
  readonly id: string;
  readonly keys: readonly ({ readonly keyPair: string } | { readonly keyId: string })[];
  readonly authorizedStoreSnapshot: string;
}

/** What identities say about their keys. Never key material. */
export interface IdentityKeys {
  /** Of the last key mapping. Undefined if none can be read. */
  readonly serial: number | undefined;
  /** The keys of that mapping, which a replacement gets. */
  readonly announced: readonly UsedKey[];
  /** The fingerprints of the private keys, or their ids in a KMS. */
  readonly held: readonly string[];
  readonly isInKms: boolean;
  /** The fingerprints in any of the transactions. */
  readonly named: ReadonlySet<string>;
  /** A private key is in none of the transactions. That is the only trace of a key change that the export lacks. */
  readonly hasUnannounced: boolean;
  /** The announced keys whose private key is certainly not among `held`. */
  readonly lacking: readonly string[];
}

/** The envelope's `data`, a signing or an encryption pair, `private_key`, and `id`. */
const PATHS_TO_FINGERPRINT = [
  [1, 1, 2, 1],
  [1, 2, 2, 1],
];

function listFingerprints(keyPair: string): string[] {
  const bytes = Buffer.from(keyPair, 'base64');
  const ids = PATHS_TO_FINGERPRINT.flatMap((path) => listNestedFields(bytes, path)).map(String);
  bytes.fill(0);
  return ids.filter((id) => /^1220[0-9a-f]{64}$/.test(id));
}

export function readIdentityKeys({ id, keys, authorizedStoreSnapshot }: Identities): IdentityKeys {
  const transactions = listSnapshotTransactions(Buffer.from(authorizedStoreSnapshot, 'base64'));
  const mappings = transactions.flatMap((each) => parseKeyMapping(each) ?? []);
  const last = mappings
    .filter(({ member }) => member === id)
    .toSorted((a, b) => a.serial - b.serial)
    .at(-1);
  const announced = last?.keys ?? [];
  const named = new Set([
    ...transactions.flatMap(listDelegatedKeys),
    ...mappings.flatMap((each) => each.keys.map(({ fingerprint }) => fingerprint)),
  ]);

  const isInKms = keys.some((key) => 'keyId' in key);
  const held = keys.flatMap((key) => ('keyId' in key ? key.keyId : listFingerprints(key.keyPair)));
  const hasFingerprints = !isInKms && held.length === keys.length;
  const hasMoreKeys = hasFingerprints ? held.some((key) => !named.has(key)) : keys.length > named.size;
  const lacking = announced.map(({ fingerprint }) => fingerprint).filter((key) => !held.includes(key));
  return {
    serial: last?.serial,
    announced,
    held,
    isInKms,
    named,
    hasUnannounced: last !== undefined && hasMoreKeys,
    lacking: hasFingerprints ? lacking : [],
  };
}

/** Splice 0.10 is the first with Canton 3.7. An unknown version may be any. */
export const mayOmitKeyChanges = (spliceVersion = ''): boolean =>
  !/^\d/.test(spliceVersion) || !isOlderVersion(spliceVersion, '0.10.0');
