import { ignoreViolation } from '../core/errors.ts';
import type { KeyHistory, ObjectVersion, Vault, VaultVersions } from '../core/vault.ts';
import { mapConcurrent } from '../io/async/map-concurrent.ts';
import { HISTORY } from './chain/history.ts';
import { listCitedObjects } from './copies/cited-objects.ts';
import { CONFIGS_PREFIX, FORKS_PREFIX, getTombstoneKey, parseKeyNumber } from './layout.ts';
import { listFolderNames } from './listing.ts';
import { findHeadSeq, readHeadManifest, SETS } from './manifest-log.ts';

/** A node whose manifests are searched. */
export interface NodeLog {
  readonly name: string;
  readonly kind: 'sets' | 'chain';
}

/** Backups that were deleted or overwritten, and of which the bucket still has versions. Times are the store's. */
export interface HiddenBackups {
  readonly nodes: readonly string[];
  /** The first deletion or overwrite that was found. */
  readonly since: Date;
  /** The newest version of the changed files. */
  readonly until: Date;
  /** A time at which the bucket had all backups from before `since`. */
  readonly asOf: Date;
}

export interface HiddenBackupSearch {
  /** Default: all that the bucket has, or had. */
  readonly nodes?: readonly NodeLog[] | undefined;
  /** Also looks at the files of each node's newest backup, with a request for each. */
  readonly includesFiles?: boolean;
  /** Changes up to this time, in milliseconds, do not count. Called only if there are changes. */
  readonly readAcceptedUntil: () => Promise<number>;
}

/** A deletion of the newest backups stays in view for this many later ones. That of the first one stays for ever. */
const RECENT_BACKUPS = 100;
const MAX_FILES = 20;
/** Records that may be newer than the newest backup, and that a recovery needs. */
const RECORD_PREFIXES = [CONFIGS_PREFIX, 'holds/', 'restores/', 'rollbacks/'];
const DAY_MS = 86_400_000;

/**
 * Searches a bucket's versions for manifests that were deleted or overwritten. Nothing but `catch-up` ever does that.
 * Takes one or two requests for each node. Undefined if there are none, or if versions cannot be listed.
 */
export async function findHiddenBackups(vault: Vault, search: HiddenBackupSearch): Promise<HiddenBackups | undefined> {
  const { versions } = vault;
  if (versions === undefined || search.nodes?.length === 0 || !(await versions.canList())) return undefined;
  const logs = await mapConcurrent(search.nodes ?? (await listEverStoredNodes(versions)), async (node) => ({
    node: node.name,
    histories: [
      ...(await listManifestHistories(vault, versions, node)),
      ...(search.includesFiles === true ? await listNewestFileHistories(vault, versions, node) : []),
    ],
  }));
  if (logs.every(({ histories }) => listChanges(histories, 0).length === 0)) return undefined;
  const acceptedUntil = await search.readAcceptedUntil();
  const forks = await Array.fromAsync(versions.list(FORKS_PREFIX));
  const forksByKey = Map.groupBy(forks, ({ key }) => key.split('/').slice(2).join('/'));
  // `catch-up` copies a manifest to a fork before it replaces it.
  const isSetAside = ({ key, at }: Change) =>
    forksByKey.get(key)?.some(({ versions: copies }) => Math.abs(at - getTime(copies.at(-1))) < DAY_MS) === true;
  const changes = logs.flatMap(({ node, histories }) =>
    listChanges(histories, acceptedUntil).flatMap((change) => (isSetAside(change) ? [] : { ...change, node })),
  );
  if (changes.length === 0) return undefined;
  const since = changes.reduce((first, { at }) => Math.min(first, at), Infinity);
  const records = await mapConcurrent(RECORD_PREFIXES, (prefix) => Array.fromAsync(versions.list(prefix)));
  // A record with one version may be the attacker's.
  const histories = [
    ...logs.flatMap((log) => log.histories),
    ...records.flat().filter((each) => each.versions.length > 1),
  ];
  // Other files may have been deleted long before the manifests, so the time is that of the last write before.
  const lastWrite = histories
    .map((history) => (history.key.endsWith('.json') ? getTime(listSinceOriginal(history, acceptedUntil).at(-1)) : 0))
    .reduce((last, time) => (time < since ? Math.max(last, time) : last), 0);
  return {
    nodes: [...new Set(changes.map(({ node }) => node))],
    since: new Date(since),
    until: new Date(changes.reduce((last, { lastAt }) => Math.max(last, lastAt), 0)),
    asOf: new Date(lastWrite === 0 ? since : lastWrite + 1),
  };
}

const getTime = (version: ObjectVersion | undefined): number => version?.modifiedAt.getTime() ?? Number.NaN;

async function listEverStoredNodes(versions: VaultVersions): Promise<NodeLog[]> {
  const names = await mapConcurrent(['sets', 'chain'] as const, async (kind) =>
    (await listFolderNames(versions, kind)).map((name) => ({ name, kind })),
  );
  return names.flat();
}

/** The first manifest, the recent ones and all after the newest, with their signatures. */
async function listManifestHistories(vault: Vault, versions: VaultVersions, node: NodeLog): Promise<KeyHistory[]> {
  const log = node.kind === 'chain' ? HISTORY : SETS;
  const skipped = Math.max(0, (await findHeadSeq(vault, log, node.name)) - RECENT_BACKUPS);
  const first = skipped === 0 ? [] : await Array.fromAsync(versions.list(toStem(log.getKey(node.name, 1))));
  const startAfter = skipped === 0 ? '' : log.getKey(node.name, skipped);
  return [...first, ...(await Array.fromAsync(versions.list(log.getPrefix(node.name), startAfter)))];
}

async function listNewestFileHistories(vault: Vault, versions: VaultVersions, node: NodeLog): Promise<KeyHistory[]> {
  const reading =
    node.kind === 'chain' ? readHeadManifest(vault, HISTORY, node.name) : readHeadManifest(vault, SETS, node.name);
  const manifest = (await reading.catch(ignoreViolation))?.value;
  if (manifest === undefined || (await vault.stat(getTombstoneKey(node.name, manifest.seq))) !== undefined) return [];
  const files = (await listCitedObjects(vault, manifest)).slice(-MAX_FILES);
  return (await mapConcurrent(files, ({ key }) => Array.fromAsync(versions.list(key)))).flat();
}

/** What a document's key has in common with those of its signatures. */
const toStem = (key: string): string => key.replace(/(\.json|-[0-9a-f]{64}\.sig)$/, '');

/** A key's versions, newest first, back to its first content, or to the one that it had at `acceptedUntil`. */
function listSinceOriginal({ versions }: KeyHistory, acceptedUntil: number): readonly ObjectVersion[] {
  const accepted = versions.findIndex((version) => getTime(version) <= acceptedUntil);
  const later = accepted < 0 ? versions : versions.slice(0, accepted + 1);
  return later.slice(0, later.findLastIndex(({ isDeleteMarker }) => !isDeleteMarker) + 1);
}

interface Change {
  readonly key: string;
  /** When the file was first deleted or overwritten, and when it was last changed. */
  readonly at: number;
  readonly lastAt: number;
}

/**
 * The files that differ from their original. With KMS each write has another ETag, so a file also counts as put back if it
 * follows a deletion with its old size, and a manifest with its old signature, whose name has the digest.
 */
function listChanges(histories: readonly KeyHistory[], acceptedUntil: number): Change[] {
  const { signatures = [], files = [] } = Object.groupBy(histories, ({ key }) =>
    key.endsWith('.sig') ? 'signatures' : 'files',
  );
  const signaturesByStem = Map.groupBy(signatures, ({ key }) => toStem(key));
  return files.flatMap((history) => {
    const { key } = history;
    const versions = listSinceOriginal(history, acceptedUntil);
    const [current] = versions;
    const [original, replacement] = versions.toReversed();
    if (current === undefined || original === undefined || replacement === undefined) return [];
    const hasOldSignature = (signaturesByStem.get(toStem(key)) ?? []).some(
      (each) => each.versions[0]?.isDeleteMarker === false && getTime(each.versions.at(-1)) <= getTime(original),
    );
    const isManifest = key.includes('/manifests/') && parseKeyNumber(key) !== undefined;
    const isRewritten = versions[1]?.isDeleteMarker === true && current.size === original.size;
    const isPutBack =
      (current.etag !== undefined && current.etag === original.etag) ||
      (isRewritten && (hasOldSignature || !isManifest));
    return isPutBack ? [] : { key, at: getTime(replacement), lastAt: getTime(current) };
  });
}
