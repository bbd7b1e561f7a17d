import { Rollback } from '#core/sets/rollback.ts';
import { findFolder, listFolders } from '#core/storage/vault-folders.ts';
import type { StoredObject, Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { filterConcurrent } from '../access/concurrency.ts';
import { listNamesInFolders } from '../copies/copy-vault.ts';
import {
  getFolder,
  getGenesisPrefix,
  getLeasesPrefix,
  getTombstoneKey,
  getTombstonesPrefix,
  parseKeyNumber,
} from '../layout/layout.ts';
import { isKeyOfKind, RETENTION_KINDS } from '../layout/parse-key.ts';
import { readDocument } from '../logs/documents.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';
import { type Branches, CatchUpRefused, type Copy, hasSameBytes } from './branches.ts';

/** What must change in the vault besides its backups. */
export interface RecordChanges {
  /** Keys to take from the copy, in order. */
  readonly take: readonly string[];
  /** Keys that must give way first, newest first. */
  readonly remove: readonly string[];
  /** Whether the copy continues a log of members, of restores or of a Lightning node. */
  readonly isBehind: boolean;
}

/** The number of a document or of its signature. */
const getEntryNumber = (key: string): number | undefined => parseKeyNumber(key.replace(/-[0-9a-f]{64}\.sig$/, '.json'));

/**
 * Compares everything but backups, folder by folder. Where a numbered log has forked, or cites a manifest that gives
 * way, the vault's entries from there on give way too.
 */
export async function planRecordChanges(vault: Vault, copy: Copy, all: readonly Branches[]): Promise<RecordChanges> {
  const nodes = await listNamesInFolders(copy.isRecovered ? [vault, copy.vault] : [vault], ['sets']);
  const prefixes = [
    ...listFolders('files', 'special', 'node log', 'member log').map((each) => `${each}/`),
    ...nodes.map(getTombstonesPrefix),
    ...(await listVaultSubfolderNames(copy.vault, 'chain')).map(getGenesisPrefix),
  ];
  const [ours, theirs] = await Promise.all([
    listByFolder(vault, prefixes),
    listByFolder(copy.vault, copy.isMember ? [] : prefixes),
  ]);
  const context = {
    vault,
    copy: copy.vault,
    replaced: all.flatMap(({ own }) => own),
    forkedMembers: new Set<string>(),
  };
  // Retention's summaries belong to one vault.
  const folders = [...new Set([...ours.keys(), ...theirs.keys()])].filter((each) => !isKeyOfKind(each, 'summary'));
  const planned: RecordChanges[] = [];
  for (const prefix of prefixes) {
    const changes = await mapConcurrent(
      folders.filter((each) => each.startsWith(prefix)),
      (folder) => planFolder(context, folder, ours.get(folder) ?? [], theirs.get(folder) ?? []),
    );
    for (const each of changes) planned.push(each);
  }
  return {
    take: planned.flatMap(({ take }) => take),
    remove: planned.flatMap(({ remove }) => remove).toReversed(),
    isBehind: planned.some(({ isBehind }) => isBehind),
  };
}

interface RecordContext {
  readonly vault: Vault;
  readonly copy: Vault;
  /** The vault's manifests that give way. */
  readonly replaced: Branches['own'];
  /** Members of which a record gives way. Their later records that only the vault has give way too. */
  readonly forkedMembers: Set<string>;
}

async function planFolder(
  { vault, copy, replaced, forkedMembers }: RecordContext,
  folder: string,
  own: readonly StoredObject[],
  other: readonly StoredObject[],
): Promise<RecordChanges> {
  const [top = '', name = ''] = folder.split('/');
  const isOfMember = findFolder(top)?.kind === 'member log';
  const ownKeys = own.map(({ key }) => key);
  const otherKeys = new Set(other.map(({ key }) => key));
  const conflicts = await listConflicts(vault, copy, own, other);
  if (top === 'lightning' && conflicts.length > 0) throw createLightningForkError(copy, conflicts);
  const citing = findFolder(top)?.citesManifests ? await listCitingKeys(vault, ownKeys, replaced) : [];
  const ownOnly = ownKeys.filter((key) => !otherKeys.has(key));
  if (top === 'rollbacks' && replaced.some(({ value }) => value.node === name && 'components' in value))
    citing.push(...(await listExpiredRollbacks(vault, copy, ownOnly)));
  const dependent = isOfMember && forkedMembers.has(name) ? ownOnly : [];
  const tombstones = replaced.map(({ value }) => getTombstoneKey(value.node, value.seq));
  const numbers = new Set(
    [...conflicts, ...citing, ...dependent, ...tombstones.filter((key) => getFolder(key) === folder)].flatMap(
      (key) => getEntryNumber(key) ?? [],
    ),
  );
  const isReplacedSlot = replaced.some(({ value }) => getLeasesPrefix(value.node, value.slot) === folder);
  // Tombstones do not depend on each other. In any other log, all entries after the first that gives way follow it.
  const first = top === 'sets' ? Infinity : Math.min(...numbers);
  const givesWay = (key: string): boolean => {
    const n = getEntryNumber(key);
    return isReplacedSlot || (n === undefined ? conflicts.includes(key) : n >= first || numbers.has(n));
  };
  const remove = ownKeys.filter(givesWay);
  if (isOfMember && remove.length > 0) forkedMembers.add(name);
  const kept = new Set(ownKeys.filter((key) => !givesWay(key)));
  const take = [...otherKeys].filter((key) => !kept.has(key));
  return { take, remove, isBehind: (isOfMember || top === 'lightning' || top === 'restores') && take.length > 0 };
}

async function listByFolder(vault: Vault, prefixes: readonly string[]): Promise<Map<string, StoredObject[]>> {
  const objects = await mapConcurrent(prefixes, (prefix) => Array.fromAsync(vault.list(prefix)));
  return Map.groupBy(objects.flat(), ({ key }) => getFolder(key));
}

/** Keys under which the two have different objects. Numbered ones are read from the newest back to the first match. */
async function listConflicts(
  vault: Vault,
  copy: Vault,
  own: readonly StoredObject[],
  other: readonly StoredObject[],
): Promise<string[]> {
  const sizes = new Map(other.map(({ key, size }) => [key, size]));
  const common = own.filter(({ key }) => sizes.has(key));
  const conflicts = common
    .filter(({ key, size }) => getEntryNumber(key) === undefined && sizes.get(key) !== size)
    .map(({ key }) => key);
  for (const { key } of common.filter((each) => parseKeyNumber(each.key) !== undefined).toReversed()) {
    if (!(await hasSameBytes(vault, copy, key))) conflicts.push(key);
    else if (!isKeyOfKind(key, ...RETENTION_KINDS)) break;
  }
  return conflicts;
}

async function listCitingKeys(vault: Vault, keys: readonly string[], manifests: readonly { sha256: string }[]) {
  if (manifests.length === 0) return [];
  const documents = keys.filter((key) => parseKeyNumber(key) !== undefined);
  return filterConcurrent(documents, async (key) => {
    const text = Buffer.from((await vault.get(key)) ?? []).toString();
    return manifests.some(({ sha256 }) => text.includes(sha256));
  });
}

/** The vault's rollbacks whose kept backup has expired in the copy. */
async function listExpiredRollbacks(vault: Vault, copy: Vault, keys: readonly string[]): Promise<string[]> {
  return filterConcurrent(keys, async (key) => {
    const rollback = (await readDocument(vault, key, Rollback))?.value;
    return rollback !== undefined && (await copy.stat(getTombstoneKey(rollback.node, rollback.seq))) !== undefined;
  });
}

const createLightningForkError = ({ url }: Vault, [key]: readonly string[]) =>
  new CatchUpRefused(
    `${key} is different in ${url}, and only the node can tell which channel state is the newest`,
    'Keep both. Run `ledgerhold lightning check` on each, and give `secondVault` an empty location.',
  );
