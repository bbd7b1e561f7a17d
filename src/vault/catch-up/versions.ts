import { isObject, tryParseJson } from '#core/parsing/json.ts';
import { isDocument } from '#core/storage/thaw.ts';
import {
  ColdObject,
  NoSuchKey,
  ObjectTooLarge,
  type ObjectVersion,
  type Vault,
  VaultUnavailable,
} from '#core/vault.ts';
import { memoize } from '#io/async/memoize.ts';
import { isServerOutage } from '#io/async/outages.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { verifySignature } from '#io/crypto/signatures.ts';
import { viewVaultReadOnly } from '../access/as-of.ts';
import { readSmallObject } from '../access/get-small.ts';
import { findFirstIndex } from '../access/listing.ts';
import { listKeyHistories } from '../access/versions.ts';
import { hashObject } from '../files/cited-objects.ts';
import { FORKS_PREFIX, getSignatureKey } from '../layout/layout.ts';
import type { Trust } from '../logs/trust.ts';

/** Each key's versions, newest first. The keys are in ascending order. */
export type Histories = ReadonlyMap<string, readonly ObjectVersion[]>;

export const readHistories = async (vault: Vault): Promise<Histories> =>
  new Map(await Array.fromAsync(listKeyHistories(vault, ''), ({ key, versions }) => [key, versions]));

export interface VersionSource {
  readonly histories: Histories;
  readonly read: (version: ObjectVersion, range?: Parameters<Vault['read']>[1]) => AsyncIterable<Uint8Array>;
  /** Signatures and records count only if they were stored before this time, in milliseconds. */
  readonly time: number;
  readonly signal: AbortSignal;
  /** Is told of each version that the store refuses to read, such as one that an attacker has encrypted. */
  readonly onUnreadable: (error: VaultUnavailable) => void;
}

/** Collects one version for each key, and shows them as a vault. */
export class VersionChoice {
  readonly chosen = new Map<string, ObjectVersion>();
  readonly vault: Vault;
  readonly #source: VersionSource;
  readonly #keys: string[];
  readonly #supplied = new Map<string, Uint8Array>();
  /** The versions under `forks/`, by the key that they were copied from. */
  readonly #forks: Histories;

  constructor(bucket: Vault, source: VersionSource) {
    this.#source = source;
    const keys = [...source.histories.keys()];
    this.#keys = keys;
    const copies = keys.flatMap((key) => (key.startsWith(FORKS_PREFIX) ? this.listStored(key) : []));
    this.#forks = Map.groupBy(copies, ({ key }) => key.split('/').slice(2).join('/'));
    const { chosen } = this;
    const supplied = this.#supplied;
    const { versions: _, ...readOnly } = viewVaultReadOnly(bucket);
    this.vault = {
      ...readOnly,
      stat: async (key) => chosen.get(key),
      get: (key, limit) => readSmallObject(this.vault.read, key, limit),
      async *read(key, range) {
        const version = chosen.get(key);
        if (version === undefined) throw new NoSuchKey(key);
        yield* supplied.has(key) ? [supplied.get(key) as Uint8Array] : source.read(version, range);
      },
      async *list(prefix, startAfter = '') {
        const start = findFirstIndex(keys, (key) => key >= prefix && key > startAfter);
        for (let at = start; keys[at]?.startsWith(prefix); at += 1) yield* [chosen.get(keys[at] ?? '') ?? []].flat();
      },
    };
  }

  readonly choose = (...versions: ObjectVersion[]): void => {
    for (const version of versions) this.chosen.set(version.key, version);
  };

  /** Stands in for a file of which no version is left, but whose content is known. */
  supply(key: string, bytes: Uint8Array): void {
    if (this.chosen.has(key)) return;
    this.#supplied.set(key, bytes);
    if (!this.#source.histories.has(key))
      this.#keys.splice(
        findFirstIndex(this.#keys, (each) => each > key),
        0,
        key,
      );
    const version = { id: '', etag: undefined, isCurrent: true, isDeleteMarker: false };
    this.choose({ ...version, key, size: bytes.length, modifiedAt: new Date(0) });
  }

  readonly isLate = ({ modifiedAt }: ObjectVersion): boolean => modifiedAt.getTime() >= this.#source.time;

  /** All contents that a key has had, oldest first. */
  listStored(key: string): ObjectVersion[] {
    return (this.#source.histories.get(key) ?? []).filter(({ isDeleteMarker }) => !isDeleteMarker).toReversed();
  }

  /** A key's versions and delete markers from before the time, newest first. */
  listInTime(key: string): ObjectVersion[] {
    return (this.#source.histories.get(key) ?? []).filter((version) => !this.isLate(version));
  }

  /** Whether `catch-up` has moved a version: it writes the copy under `forks/`, and then deletes the key. */
  async isSetAside(version: ObjectVersion): Promise<boolean> {
    const copies = this.#forks.get(version.key) ?? [];
    const history = copies.length === 0 ? [] : this.listInTime(version.key);
    const next = history[history.indexOf(version) - 1];
    for (const copy of next?.isDeleteMarker === true ? copies : []) {
      const isBetween = version.modifiedAt <= copy.modifiedAt && copy.modifiedAt <= (next ?? version).modifiedAt;
      if (isBetween && (await this.hash(copy)) === (await this.hash(version))) return true;
    }
    return false;
  }

  readonly get = (version: ObjectVersion) => this.#tryRead(version, (read) => readSmallObject(read, version.key));

  readonly hash = memoize((version: ObjectVersion) =>
    this.#tryRead(version, (read) => hashObject({ read }, version.key, this.#source.signal)),
  );

  /** Undefined unless it is a document. `signature` is the oldest one by a trusted key. */
  async readDocument(version: ObjectVersion, trust: Trust) {
    const bytes = await this.get(version);
    const json = tryParseJson(bytes);
    if (bytes === undefined || !isObject(json) || !('format' in json)) return undefined;
    const fields: { readonly [field in 'format' | 'signer' | 'network' | 'manifest' | 'previous']?: unknown } = json;
    const document = { version, bytes, fields, sha256: sha256(bytes) };
    const publicKey = trust.get(String(fields.signer)) ?? '';
    for (const signature of publicKey === '' ? [] : this.listStored(getSignatureKey(version.key, document.sha256)))
      if (verifySignature(publicKey, bytes, (await this.get(signature)) ?? Buffer.alloc(0)))
        return { ...document, signature };
    return { ...document, signature: undefined };
  }

  async #tryRead<T>(version: ObjectVersion, use: (read: Vault['read']) => Promise<T>): Promise<T | undefined> {
    this.#source.signal.throwIfAborted();
    return use(() => this.#source.read(version)).catch((error: unknown) => {
      // Skipping an original document would hide its backups. A later version may be an attacker's.
      const isOriginal = this.listStored(version.key)[0] === version && !this.isLate(version);
      if (error instanceof ColdObject && isDocument(version.key) && isOriginal) throw error;

      if (error instanceof VaultUnavailable && !isServerOutage(error)) this.#source.onUnreadable(error);
      else if (!(error instanceof ObjectTooLarge)) throw error;
      return undefined;
    });
  }
}
