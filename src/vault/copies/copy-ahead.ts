import pLimit from 'p-limit';
import { dropFailure } from '#core/errors.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { filterConcurrent } from '../access/concurrency.ts';
import { forwardVault } from '../access/forward.ts';
import { type CitedObject, listCitedObjects } from '../files/cited-objects.ts';
import { getLeasesPrefix, getSignatureKey } from '../layout/layout.ts';
import type { ManifestFields, ManifestLog } from '../logs/manifest-log.ts';
import { CopiesDiffer, copyObjects, type ObjectToCopy, readAhead, sumSizes } from './copy-object.ts';
import { MAX_AHEAD_BYTES, mayArriveEarly, OBJECTS_AT_ONCE } from './copy-order.ts';
import { type BackupToCopy, type CopyPass, isOfSlot, listMissingObjects } from './copy-pass.ts';

type ReadBackup = Omit<BackupToCopy, 'cited' | 'leases'>;
type Log = Pick<ManifestLog<ManifestFields>, 'getRunsPrefix'>;

/** Enough to keep all transfers busy, and few enough to hold their documents in memory. */
const BACKUPS_PER_BATCH = 32;

/**
 * Yields a log's backups in order, a batch at a time. The signatures and small files of a batch of new backups are
 * copied first, side by side, so that only large files, manifests and leases are left for each backup's turn.
 */
export async function* prepareBackups(
  pass: CopyPass,
  log: Log,
  seqs: readonly number[],
  read: (seq: number) => Promise<ReadBackup | undefined>,
): AsyncGenerator<BackupToCopy> {
  const isNew = ({ manifest }: ReadBackup): boolean => manifest.value.seq > pass.heads.theirs;

  for (let at = 0; at < seqs.length; at += BACKUPS_PER_BATCH) {
    pass.signal.throwIfAborted();
    const found = await mapConcurrent(seqs.slice(at, at + BACKUPS_PER_BATCH), read, OBJECTS_AT_ONCE);
    const batch = await addCitedObjects(
      pass.from,
      found.filter((each) => each !== undefined),
    );

    // The older backups go first, because their tombstones let a full disk make room.
    yield* batch.filter((backup) => !isNew(backup));

    const fresh = batch.filter(isNew);
    await copySmallObjects(pass, fresh);
    await copyObservations(pass, log, fresh);
    yield* await mapConcurrent(fresh, (backup) => addLeases(pass, backup), OBJECTS_AT_ONCE);
  }
}

/** A chain's records are read to find their files, and keep their content for their own copy. */
async function addCitedObjects(from: Vault, backups: readonly ReadBackup[]): Promise<BackupToCopy[]> {
  const contents = new Map<string, Uint8Array | undefined>();
  const limit = pLimit(OBJECTS_AT_ONCE);
  const get: Vault['get'] = async (key, maxBytes) => {
    contents.set(key, await limit(() => from.get(key, maxBytes)));
    return contents.get(key);
  };

  return mapConcurrent(backups, async (backup) => {
    const cited = await listCitedObjects({ ...forwardVault(from), get }, backup.manifest.value, backup.isExpired);
    return { ...backup, cited: cited.map((each) => ({ ...each, bytes: contents.get(each.key) })) };
  });
}

/** An object that is missing, damaged or different is left for its backup's turn, which reports it. */
async function copySmallObjects(pass: CopyPass, backups: readonly BackupToCopy[]): Promise<void> {
  const files = backups.flatMap(({ cited, manifest }) => cited.filter((each) => isOfSlot(each, manifest.value.slot)));
  const isMissing = async ({ key }: CitedObject): Promise<boolean> => (await pass.findCopy(key)) === undefined;
  const missing = await filterConcurrent(
    files.filter(({ key }) => mayArriveEarly(key)),
    isMissing,
  );
  pass.progress?.expect(sumSizes(missing));

  const largeFrom = Math.min(MAX_AHEAD_BYTES, pass.large?.atLeast ?? Infinity);
  const small = missing.filter(({ size = 0 }) => size < largeFrom);
  const documents = backups.flatMap(({ manifest, tombstone }) => (tombstone ? [tombstone, manifest] : [manifest]));
  const signatures = documents.map(({ key, sha256 }): ObjectToCopy => ({ key: getSignatureKey(key, sha256) }));

  const onObject = (key: string, size: number): void => {
    pass.visited.add(key);
    pass.onObject(key, size);
  };
  const context = { ...pass, onObject, damaged: new Set<string>() };
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the pass that follows reports the difference
  await copyObjects(context, [...small, ...signatures]).catch(dropFailure(CopiesDiffer));
}

/** A chain's run also has the observations of the validators, which no manifest cites. */
async function copyObservations(pass: CopyPass, log: Log, backups: readonly BackupToCopy[]): Promise<void> {
  const list = async ({ manifest: { value } }: BackupToCopy): Promise<ObjectToCopy[]> => {
    if (!('agreement' in value)) return [];
    return listMissingObjects(pass, log.getRunsPrefix(value.node, value.slot), (key) => key !== value.agreement.key);
  };
  await copyObjects(pass, (await mapConcurrent(backups, list, OBJECTS_AT_ONCE)).flat());
}

async function addLeases(pass: CopyPass, backup: BackupToCopy): Promise<BackupToCopy> {
  const { node, slot, seq } = backup.manifest.value;
  // The newest backup's lease may not have ended yet.
  if (seq === pass.heads.ours) return backup;

  const missing = await listMissingObjects(pass, getLeasesPrefix(node, slot));
  return { ...backup, leases: await mapConcurrent(missing, (lease) => readAhead(pass.from, lease), 1) };
}
