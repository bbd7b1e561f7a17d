import { findFolder } from '#core/storage/vault-folders.ts';
import type { ObjectVersion } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { FORMAT_KEY, isGenesisKey } from '../layout/layout.ts';
import { isKeyOfKind, parseKey } from '../layout/parse-key.ts';
import type { Trust } from '../logs/trust.ts';
import type { VersionChoice } from './versions.ts';

export interface RecordContext {
  readonly choice: VersionChoice;
  readonly trust: Trust;
  readonly network: string;
}

/** We or the user delete these, so a deleted one stays deleted. */
const isRemovable = (key: string): boolean =>
  isKeyOfKind(key, 'fork', 'ledger file', 'summary') || ['states', 'canary'].includes(parseKey(key).folder);

/** Its content is not a document, or does not matter to another vault. */
const isOpaque = (key: string): boolean =>
  isKeyOfKind(key, 'fork', 'ledger file') ||
  ['states', 'reports', 'begun'].includes(parseKey(key).folder) ||
  !/\.(json|sig)$/.test(key) ||
  findFolder(key)?.kind === 'local';

/** Whether a key is not a part of a backup. */
export const isRecordKey = (key: string): boolean =>
  findFolder(key)?.kind === 'backups'
    ? isGenesisKey(key) || isKeyOfKind(key, 'accepted gap', 'summary')
    : key === FORMAT_KEY || findFolder(key) !== undefined;

/**
 * Chooses the records of one folder, which no manifest cites. A key is written only while it is free, so a record is the
 * version that was written first, or first after a deletion. Resolves to the visible keys that have no valid version.
 * `restart`: when the vault began another history of backups. Deleted records from before that may cite the earlier one.
 */
export async function chooseRecords(
  context: RecordContext,
  keys: readonly string[],
  restart: Promise<Date | undefined>,
) {
  const { choice } = context;
  const records = keys.filter((key) => isOpaque(key) || !key.endsWith('.sig'));
  const invalid: string[] = [];
  const versions = await mapConcurrent(records, (each) => readValidVersions(context, each));
  let restartedAt = findFolder(keys[0] ?? '')?.citesManifests ? await restart : undefined;
  for (const { key, isVisible, valid } of versions) {
    const [newest] = valid;
    if (newest === undefined && isVisible) invalid.push(key);
    const isOfEarlierLog = restartedAt !== undefined && newest !== undefined && newest.version.modifiedAt < restartedAt;
    if (newest === undefined || (!isVisible && (isOfEarlierLog || isRemovable(key)))) continue;
    choice.choose(newest.version, ...(newest.signature === undefined ? [] : [newest.signature]));
    // A number that was given twice starts another log, which the deleted records after it do not continue.
    if (/\/\d{8}\.\w+$/.test(key) && valid.some(({ sha256 }) => sha256 !== newest.sha256))
      restartedAt = newest.version.modifiedAt;
  }
  return invalid;
}

interface ValidVersion {
  readonly version: ObjectVersion;
  readonly sha256?: string | undefined;
  readonly signature?: ObjectVersion | undefined;
}

/** Newest first. */
async function readValidVersions({ choice, trust, network }: RecordContext, key: string) {
  const history = choice.listInTime(key);
  const isVisible = history[0]?.isDeleteMarker === false;
  const originals = history.filter(
    (version, at) => !version.isDeleteMarker && history[at + 1]?.isDeleteMarker !== false,
  );
  // A person may have put a document back over a damaged one.
  const versions = new Set([...originals, ...(isVisible && !isOpaque(key) ? history.slice(0, 1) : [])]);
  const validate = async (version: ObjectVersion): Promise<ValidVersion[]> => {
    // A fork has copies of the format and of a chain's folder, which stay in the vault.
    const staysInVault = key === FORMAT_KEY || findFolder(key)?.kind === 'backups';
    if (!staysInVault && (await choice.isSetAside(version))) return [];
    if (isOpaque(key)) return [{ version, sha256: originals.length > 1 ? await choice.hash(version) : undefined }];
    const document = await choice.readDocument(version, trust);
    if (document === undefined || (document.fields.network ?? network) !== network) return [];
    const { signature, fields } = document;
    return fields.signer === undefined || (signature !== undefined && !choice.isLate(signature)) ? [document] : [];
  };
  return { key, isVisible, valid: (await mapConcurrent(versions, validate, 4)).flat() };
}
