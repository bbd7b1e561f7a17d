import { toCanonicalBytes } from '#core/canonical.ts';
import { listData } from '#core/kinds/kinds.ts';
import { formatSetId } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { ObjectVersion, Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { matchesKeyFingerprint, toCanonicalPem } from '#io/crypto/signatures.ts';
import { mapNodes } from '../access/concurrency.ts';
import { type CitedObject, listCitedObjects } from '../files/cited-objects.ts';
import { FORMAT_KEY, getFolder, getPublicKeyObjectKey, getTombstoneKey } from '../layout/layout.ts';
import { parseKey } from '../layout/parse-key.ts';
import { resolveTrustedKeys } from '../logs/trust.ts';
import { readStoredConfigs, type StoredConfig } from '../records/configs.ts';
import type { AnyManifest, LeftOutBackup } from './branches.ts';
import { recoverLog, type SignedManifest } from './recover-manifests.ts';
import { chooseRecords, isRecordKey, type RecordContext } from './recover-records.ts';
import { VersionChoice, type VersionSource } from './versions.ts';

export interface RecoveryRequest extends VersionSource {
  readonly network: string;
  readonly publicKeys: readonly string[];
  /** The bucket is repaired from its own versions. */
  readonly isOwn?: boolean;
  /** If given, expired backups are taken too: those whose files are visible, and from a second vault all that match. */
  readonly isSecondVault?: ((configs: readonly StoredConfig[]) => Promise<boolean>) | undefined;
}

export interface Recovery {
  /** The bucket as it would be if nobody had deleted or overwritten anything. */
  readonly vault: Vault;
  /** Also has the expired backups that `vault` shows as kept, because the receiving vault may have their tombstones. */
  readonly leftOut: readonly LeftOutBackup[];
  /** The visible records that have no valid version. */
  readonly ignored: readonly string[];
  /** As of this time, the bucket has an earlier history of backups, whose loss nobody has accepted. */
  readonly restartedAt: Date | undefined;
}

function isManifestKey(key: string): boolean {
  const { kind, isSignature } = parseKey(key);
  return kind === 'manifest' && !isSignature;
}

/** Chooses among a bucket's versions: manifests by their signatures and links, and the files that they cite by digest. */
export async function recoverBucket(bucket: Vault, request: RecoveryRequest): Promise<Recovery> {
  const { histories, network } = request;
  const choice = new VersionChoice(bucket, request);
  const keys = [...histories.keys()];
  const isKeyFile = (key: string) => key.startsWith('keys/');
  await mapConcurrent(keys.filter(isKeyFile), (key) => chooseKeyFile(choice, key));
  const context = { choice, network, trust: await resolveTrustedKeys(choice.vault, request.publicKeys) };
  const groupByFolder = (isWanted: (key: string) => boolean) => Map.groupBy(keys.filter(isWanted), getFolder).values();
  // Logs and records are read side by side. `request.read` bounds the requests of all of them.
  const readingLogs = mapNodes(groupByFolder(isManifestKey), (each) => recoverLog(context, each));
  const restart = readingLogs.then((logs) => logs.flatMap((log) => log.restartedAt ?? []).sort((a, b) => +b - +a)[0]);
  const folders = groupByFolder((key) => isRecordKey(key) && !isKeyFile(key));
  const choosing = mapConcurrent(folders, (each) => chooseRecords(context, each, restart));
  const [logs, restartedAt, ignored] = await Promise.all([readingLogs, restart, choosing.then((each) => each.flat())]);
  const manifests = logs.flatMap((log) => log.manifests);
  // These are a vault's oldest files, so their locks end first.
  for (const signer of new Set(manifests.map(({ value }) => value.signer))) {
    choice.supply(FORMAT_KEY, toCanonicalBytes({ format: 'ledgerhold/vault/1', network }));
    choice.supply(getPublicKeyObjectKey(signer), Buffer.from(toCanonicalPem(context.trust.get(signer) ?? '')));
  }
  // The format of another network is refused with its own message.
  if (manifests.length === 0 && ignored.includes(FORMAT_KEY))
    choice.choose(...choice.listInTime(FORMAT_KEY).slice(0, 1));

  const isSecond = await request.isSecondVault?.((await readStoredConfigs(choice.vault, context.trust)).verified);
  const expired = await mapConcurrent(manifests, (each) => chooseBackup(context, each, isSecond, request.isOwn), 4);
  const acceptances = await Array.fromAsync(choice.vault.list('losses/0'));
  const isAccepted = restartedAt !== undefined && acceptances.some(({ modifiedAt }) => modifiedAt >= restartedAt);
  const leftOut = [...logs.flatMap((log) => log.leftOut), ...expired.flat()];
  return { vault: choice.vault, leftOut, ignored, restartedAt: isAccepted ? undefined : restartedAt };
}

/** Takes the oldest version. A public key has its digest in its name, and `resolveTrustedKeys` verifies an endorsement. */
async function chooseKeyFile(choice: VersionChoice, key: string): Promise<void> {
  const [, fingerprint] = /^keys\/(\w+)\.pem$/.exec(key) ?? [];
  for (const version of choice.listStored(key)) {
    const bytes = choice.isLate(version) ? undefined : await choice.get(version);
    if (bytes && (fingerprint === undefined || matchesKeyFingerprint(fingerprint, bytes)))
      return choice.choose(version);
  }
}

/** Chooses a manifest with its files. Resolves to the backup if it has a tombstone, and its files still have versions. */
async function chooseBackup(
  { choice, trust }: RecordContext,
  { value, version, signature, sha256 }: SignedManifest,
  isSecond: boolean | undefined,
  isOwn = false,
): Promise<LeftOutBackup[]> {
  choice.choose(version, signature);
  const stored = choice.listStored(getTombstoneKey(value.node, value.seq));
  const documents = await mapConcurrent(stored, (each) => choice.readDocument(each, trust), 4);
  const tombstone = documents.find((each) => each?.signature !== undefined && each.fields.manifest === sha256);
  const isExpired = tombstone?.signature !== undefined && ![tombstone.version, tombstone.signature].some(choice.isLate);
  await chooseFiles(choice, value, { isExpired });
  if (tombstone?.signature === undefined || !('components' in value)) return [];
  const artifacts = value.components.flatMap((each) => each.artifacts);
  const hasVersions = artifacts.every((each) => listFitting(choice, each).length > 0);
  const isVisible = artifacts.every(({ key, size }) => {
    const [current] = choice.listInTime(key);
    // Junk under the key of an expired file must not keep a repair from putting the tombstone back.
    return current?.isDeleteMarker === false && (!isOwn || current.size === size);
  });
  const isWanted = isSecond !== undefined && (isSecond || isVisible) && hasVersions && isAllInVault(value);
  if (isExpired && !(isWanted && (await chooseFiles(choice, value, { readsAll: true }))))
    choice.choose(tombstone.version, tombstone.signature);
  const at = tombstone.version.modifiedAt.toISOString();
  return hasVersions ? [{ backup: formatSetId(value.node, value.seq), slot: value.slot, reason: 'expired', at }] : [];
}

/** Snapshots and pgBackRest's backups are deleted when their backup expires in the first vault. */
const isAllInVault = (manifest: Manifest): boolean => listData(manifest).every(({ kind }) => kind.keptBy === 'vault');

const listFitting = (choice: VersionChoice, { key, size }: CitedObject): ObjectVersion[] =>
  choice.listStored(key).filter((version) => (size ?? version.size) === version.size);

/**
 * Resolves to whether each file has a version. A file's only version is not read unless `readsAll`: whoever copies it
 * compares its digest.
 */
async function chooseFiles(choice: VersionChoice, manifest: AnyManifest, { isExpired = false, readsAll = false }) {
  const handled = new Map<string, boolean>();
  const chooseFile = async (cited: CitedObject): Promise<boolean> => {
    const isOnly = !readsAll && choice.listStored(cited.key).length === 1;
    for (const version of listFitting(choice, cited)) {
      if (!isOnly && (await choice.hash(version)) !== cited.sha256) continue;
      choice.choose(version);
      return true;
    }

    // The right version may be cold. Whoever copies it then asks for its thaw, and reports no damage.
    const cold = readsAll ? undefined : listFitting(choice, cited).find(({ isArchived }) => isArchived);
    if (cold !== undefined) choice.choose(cold);
    return false;
  };
  // The first round chooses the chunk lists and the records of chain files, from which the second one reads more keys.
  for (let round = 0; round < 2; round += 1)
    for (const cited of await listCitedObjects(choice.vault, manifest, isExpired))
      if (!handled.has(cited.key)) handled.set(cited.key, await chooseFile(cited));
  return [...handled.values()].every(Boolean);
}
