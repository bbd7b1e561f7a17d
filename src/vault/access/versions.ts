import type { KeyHistory, ObjectVersion, Vault, VaultVersions } from '#core/vault.ts';
import { computeStreamSha256 } from '#io/crypto/digest.ts';
import { CONFIGS_PREFIX, getChainManifestsPrefix, getManifestsPrefix } from '../layout/layout.ts';

export const getVersionTime = (version: ObjectVersion | undefined): number => version?.modifiedAt.getTime() || 0;

/** Undefined if the store has no versions, or denies their listing. */
export const findVersions = async ({ versions }: Vault): Promise<VaultVersions | undefined> =>
  (await versions?.canList()) === true ? versions : undefined;

/** Lists each key with its versions. Where these cannot be listed, it has only the current one. */
export async function* listKeyHistories(vault: Vault, prefix: string, startAfter = ''): AsyncGenerator<KeyHistory> {
  const versions = await findVersions(vault);
  if (versions !== undefined) return yield* versions.list(prefix, startAfter);
  const current = { id: '', etag: undefined, isCurrent: true, isDeleteMarker: false };
  for await (const object of vault.list(prefix, startAfter))
    yield { key: object.key, versions: [{ ...object, ...current }] };
}

/** A second version of the same size within this time may be a retried upload. */
const RETRY_MS = 600_000;

export interface Replacement {
  readonly current: ObjectVersion;
  /** The first version, and the one that was current when earlier changes were settled. */
  readonly originals: readonly ObjectVersion[];
  /** When the store deleted or overwrote it, in milliseconds. */
  readonly at: number;
}

/** Finds out from the listing whether a key was deleted or written again after a time. Its bytes may be the same. */
export function findReplacement({ versions }: KeyHistory, settledUntil: number): Replacement | undefined {
  const [current] = versions;
  if (current === undefined || versions.length === 1 || getVersionTime(current) <= settledUntil) return undefined;
  const oldestFirst = versions.toReversed();
  const settled = oldestFirst.findLastIndex((version) => getVersionTime(version) <= settledUntil);
  const start = oldestFirst.findIndex(({ isDeleteMarker }, index) => index >= settled && !isDeleteMarker);
  const [original, ...later] = start < 0 ? [] : oldestFirst.slice(start);
  if (original === undefined || later.length === 0) return undefined;
  const isRetry = (version: ObjectVersion) =>
    !version.isDeleteMarker &&
    version.size === original.size &&
    getVersionTime(version) - getVersionTime(original) < RETRY_MS;
  const first = oldestFirst.find(({ isDeleteMarker }) => !isDeleteMarker) ?? original;
  const at = getVersionTime(later.find((version) => !isRetry(version)) ?? current);
  return { current, originals: [...new Set([original, first])], at };
}

export const hasSameEtag = (one: ObjectVersion, other: ObjectVersion): boolean =>
  one.etag !== undefined && one.etag === other.etag;

/** With KMS each write has another ETag, so versions of the same size are read. */
export async function isPutBack(versions: VaultVersions, { current, originals }: Replacement): Promise<boolean> {
  const candidates = originals.filter(({ size }) => size === current.size && !current.isDeleteMarker);
  if (candidates.some((original) => hasSameEtag(original, current))) return true;
  for (const original of candidates)
    if ((await hashVersion(versions, original)) === (await hashVersion(versions, current))) return true;
  return false;
}

export const hashVersion = (versions: VaultVersions, version: ObjectVersion): Promise<string> =>
  computeStreamSha256(versions.read(version));

/** Records that may be newer than the newest backup, and that a recovery needs. */
const RECORD_PREFIXES = [CONFIGS_PREFIX, 'holds/', 'restores/', 'rollbacks/'];

/**
 * A time at which the bucket had all backups from before an attack. Their files may have been deleted long before their
 * manifests, so it is just after the last write before `since`.
 */
export async function findTimeBefore(vault: Vault, nodes: readonly string[], since: number): Promise<Date> {
  const manifests = nodes.flatMap((node) => [getManifestsPrefix(node), getChainManifestsPrefix(node)]);
  let lastWrite = 0;
  for (const prefix of [...manifests, ...RECORD_PREFIXES]) {
    for await (const { key, versions } of listKeyHistories(vault, prefix)) {
      // A record with one version may be the attacker's.
      if (!key.endsWith('.json') || (versions.length === 1 && !manifests.includes(prefix))) continue;
      const write = versions.find((version) => !version.isDeleteMarker && getVersionTime(version) < since);
      lastWrite = Math.max(lastWrite, getVersionTime(write));
    }
  }
  return new Date(lastWrite === 0 ? since : lastWrite + 1);
}
