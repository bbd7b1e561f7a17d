import type { ChainManifest } from '#core/chain/chain.ts';
import { FILE_COPY_LAG_SECONDS } from '#core/copies/copies.ts';
import { ignoreError, ignoreViolation, type LedgerholdError } from '#core/errors.ts';
import { hasKind } from '#core/kinds/kinds.ts';
import { RDS } from '#core/kinds/rds.ts';
import { formatSetId } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { ColdObject, type StoredObject, type Vault, VaultUnavailable } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoize } from '#io/async/memoize.ts';
import { withBorrowedDocuments } from '../access/cold.ts';
import { type CitedObject, hashObject, listCitedObjects } from '../files/cited-objects.ts';
import { FORMAT_KEY, getTombstoneKey } from '../layout/layout.ts';
import { readFormatBytes } from '../logs/format.ts';
import { getManifestLog, readSealedManifest } from '../logs/manifest-log.ts';
import {
  compareLog,
  getNodeLogs,
  isBehindOrForked,
  type LogComparison,
  VaultOutdated,
} from '../members/compare-logs.ts';
import { findCopyDeadline, findCopyLag } from './copy-lag.ts';
import { CopiesDiffer, CopyDamaged } from './copy-object.ts';

export type SecondVaultState =
  /** `newest`: the newest manifest of both vaults. Undefined if the node has no backup. */
  | { readonly state: 'ok'; readonly newest: Manifest | ChainManifest | undefined }
  | {
      /** The second vault has no complete copy of the newest `backups`; the oldest of them was sealed at `since`. */
      readonly state: 'lagging' | 'empty';
      readonly backups: number;
      readonly since: string | undefined;
      /** When the lag raises an alarm, in epoch milliseconds. */
      readonly overdueAt: number;
    }
  /** `behind` and `forked` describe this vault; `foreign` (another network) and `unreachable` the second. */
  | { readonly state: 'behind' | 'forked' | 'foreign' | 'unreachable'; readonly error: LedgerholdError }
  /** `about`: the id of the backup whose copy is damaged, or the key of a chain's file. */
  | { readonly state: 'damaged'; readonly error: LedgerholdError; readonly about: string };

/**
 * Compares one node's backups with those in the second vault, and checks the files of the newest backup there. Reads
 * only; the number of requests grows with the logarithm of the number of backups. `copiesSnapshots`: a complete copy
 * includes the RDS snapshots.
 */
export async function inspectSecondVault(
  vault: Vault,
  second: Vault,
  node: string,
  { copiesSnapshots = false } = {},
): Promise<SecondVaultState> {
  let format: Uint8Array | undefined;
  try {
    format = await readFormatBytes(second);
  } catch (error) {
    if (error instanceof VaultUnavailable) return { state: 'unreachable', error };
    throw error;
  }
  const ownFormat = await readFormatBytes(vault);
  if (format !== undefined && ownFormat !== undefined && Buffer.compare(format, ownFormat) !== 0)
    return { state: 'foreign', error: new CopiesDiffer(FORMAT_KEY, vault, second) };
  const logs = getNodeLogs(node);
  const [sets, chain] = await Promise.all([
    compareLog(vault, second, logs.sets),
    compareLog(vault, second, logs.chain),
  ]);
  const ahead = [sets, chain].find(isBehindOrForked);
  if (ahead !== undefined)
    return { state: ahead.state === 'forked' ? 'forked' : 'behind', error: new VaultOutdated(second.url, ahead.key) };
  const compared = chain.ours + chain.theirs > 0 ? chain : sets;
  const log = getManifestLog({ kind: compared === chain ? 'chain' : 'sets' });
  const readManifest = (from: Vault, seq: number) => readSealedManifest(from, log, node, seq).catch(ignoreViolation);
  const readCopy = memoize((seq: number) => readManifest(withBorrowedDocuments(second, vault), seq));
  const damaged = await listDamagedKeysOfNewestCopy(second, node, compared, readCopy);
  const { ours, theirs } = compared;
  const [firstDamaged] = damaged;
  if (firstDamaged !== undefined) {
    const about = compared === chain ? firstDamaged : formatSetId(node, theirs);
    return { state: 'damaged', error: new CopyDamaged(second, damaged), about };
  }

  const state = format === undefined ? 'empty' : 'lagging';
  const newest = theirs === 0 ? undefined : (await readCopy(theirs))?.value;
  const needsSnapshots = copiesSnapshots && newest !== undefined && 'components' in newest && hasKind(newest, RDS);
  if (ours <= theirs && !needsSnapshots) return { state: 'ok', newest };
  if (compared === chain) {
    const since = (await readManifest(vault, theirs + 1))?.value.sealedAt;
    return { state, backups: ours - theirs, since, overdueAt: Date.parse(since ?? '') + FILE_COPY_LAG_SECONDS * 1000 };
  }
  const lag = await findCopyLag(vault, second, node, { newestSeq: theirs, copiesSnapshots });
  const oldest = lag.missing.at(-1);
  if (oldest === undefined) return { state: 'ok', newest };
  const backups = Math.max(lag.missing.length, ours - theirs);
  return { state, backups, since: oldest.sealedAt, overdueAt: await findCopyDeadline(vault, lag) };
}

/** Larger files are left to the copy and to `verify`, so that a status stays fast. */
const MAX_HASHED_BYTES = 64 << 20;

async function listDamagedKeysOfNewestCopy(
  second: Vault,
  node: string,
  { state, key, log, theirs }: LogComparison,
  readCopy: (seq: number) => Promise<{ value: Parameters<typeof listCitedObjects>[1] } | undefined>,
): Promise<string[]> {
  if (state === 'copy-damaged') return [key];
  if (theirs === 0) return [];
  const [manifest, copied] = await Promise.all([readCopy(theirs), second.stat(log.keyOf(theirs))]);
  if (manifest === undefined || copied === undefined) return [log.keyOf(theirs)];
  const isExpired = 'components' in manifest.value && (await second.stat(getTombstoneKey(node, theirs))) !== undefined;
  const damaged = await mapConcurrent(await listCitedObjects(second, manifest.value, isExpired), async (cited) => {
    const stored = await second.stat(cited.key);
    const isSuspect = stored !== undefined && stored.size <= MAX_HASHED_BYTES && wasWrittenAfter(stored, copied);
    return stored === undefined || (await hasChanged(second, cited, stored, isSuspect)) ? [cited.key] : [];
  });
  return damaged.flat();
}

/** A backup's files are copied before its manifest. One that is newer was put back, or has been changed. */
export const wasWrittenAfter = (file: StoredObject, manifest: StoredObject): boolean =>
  file.modifiedAt > manifest.modifiedAt;

/** Compares an object with what its manifest says: by size, and with `readsBytes` also by digest. */
export async function hasChanged(
  vault: Vault,
  { key, size, sha256 }: CitedObject,
  stored: StoredObject,
  readsBytes: boolean,
  signal?: AbortSignal,
): Promise<boolean> {
  if (size !== undefined && size !== stored.size) return true;
  // Retention may remove the object meanwhile.
  return readsBytes && ((await hashObject(vault, key, signal).catch(ignoreError(ColdObject))) ?? sha256) !== sha256;
}
