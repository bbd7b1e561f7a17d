import { formatSetId } from '#core/names.ts';
import { Tombstone } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { forwardVault } from '../access/forward.ts';
import { listKeys } from '../access/listing.ts';
import { readGenesisVersionIfWarm } from '../chain/genesis.ts';
import { listNamesInFolders } from '../copies/copy-vault.ts';
import { type CitedObject, listCitedObjects } from '../files/cited-objects.ts';
import {
  FORMAT_KEY,
  getChainPrefix,
  getGenesisPrefix,
  getTombstoneKey,
  getTombstonesPrefix,
} from '../layout/layout.ts';
import { isKeyOfKind, parseKey, RETENTION_KINDS } from '../layout/parse-key.ts';
import { type Document, readDocument } from '../logs/documents.ts';
import { readVaultFormat } from '../logs/format.ts';
import { HISTORY, type ManifestLog, SETS } from '../logs/manifest-log.ts';
import { isSignedByTrustedKey, resolveTrustedKeys } from '../logs/trust.ts';
import { SIGNER_UNTRUSTED } from '../logs/verify-log.ts';
import { verifyVault } from '../verify/verify.ts';
import {
  type AnyManifest,
  assertSignedByTrustedKey,
  type BranchContext,
  type Branches,
  CatchUpRefused,
  type Copy,
  listSignedKeys,
  readBranches,
} from './branches.ts';
import {
  type CheckContext,
  type ColdFile,
  checkObjects,
  deferLargeFiles,
  dropRepeatedKeys,
  type ObjectToTake,
} from './check-objects.ts';
import { viewListedVault } from './listed-copy.ts';
import { planRecordChanges } from './records.ts';
import { citeKeys, listBackupRepairs, listJunkLeases, listRecordRepairs } from './repairs.ts';
import { readHistories } from './versions.ts';

export interface CatchUpInput extends Omit<CheckContext, 'histories'> {
  readonly network: string;
  /** The chains to look for in a copy that cannot be listed. */
  readonly chains: readonly string[];
  readonly publicKeys: readonly string[];
  readonly lookupProtocol: (name: string) => Protocol;
  /** The plan will be applied, so large files can be verified while they are copied. */
  readonly readsOnce?: boolean;
}

/** How a vault would catch up with one copy. Nothing is changed yet. */
export interface CatchUpPlan {
  readonly branches: readonly Branches[];
  /** In order: a manifest comes after all that it cites. */
  readonly take: readonly ObjectToTake[];
  /** Keys that are moved to `forks/`, in order: a manifest goes before all that it cites. */
  readonly remove: readonly string[];
  /** Keys that are only copied there, so that the backups which are set aside can be restored. */
  readonly duplicate: readonly string[];
  /** What is wrong with the copy. Files that are missing or changed are not in `take`. */
  readonly damage: readonly string[];
  /** Set if `damage` also names records, which `take` includes. */
  readonly hasInvalidRecords?: boolean;
  /** The backups of which neither the vault nor the copy has all files. */
  readonly incomplete: readonly string[];
  /** These are not in `take` either. After their thaw, another catch-up takes them. */
  readonly cold: readonly ColdFile[];
}

/**
 * Finds what only the copy has, and verifies it: signatures and links of the manifests, and the files that they cite.
 * Undefined if the vault is not behind. Rejects with `CatchUpRefused` or `CopyOnOldBranch`.
 */
export async function planCatchUp(request: CatchUpInput): Promise<CatchUpPlan | undefined> {
  const { vault, copy, network, publicKeys } = request;
  const format = await readVaultFormat(copy.vault);
  if (format === undefined) return undefined;
  if (format.network !== network)
    throw new CatchUpRefused(
      `${copy.vault.url} is a vault of ${format.network}, not of ${network}`,
      'Use another copy.',
    );
  const [histories, ...trusts] = await Promise.all([
    copy.isMember ? undefined : readHistories(vault),
    resolveTrustedKeys(vault, publicKeys),
    resolveTrustedKeys(copy.vault, publicKeys),
  ]);
  const context = {
    ...request,
    histories,
    trust: new Map(trusts.flatMap((each) => [...each])),
    keysNeeded: new Set<string>(),
  };
  const logs = await listLogs(copy, request.chains);
  const repairs = await planRepairs(context, logs);
  // A manifest or record that will be repaired must not be taken for the start of a branch.
  const repairedKeys = new Set(repairs.take.map(({ key }) => key));
  const listed = histories === undefined ? vault : viewListedVault(vault, histories);
  const repaired = viewWithRepairs(listed, copy.vault, repairedKeys);
  const found = await mapConcurrent(logs, ([log, node]) => readBranches({ ...context, vault: repaired }, log, node), 1);
  const branches = found.filter((each) => each !== undefined);
  const records = await planRecordChanges(repaired, copy, branches);
  // The telling records come last, so that a catch-up which is killed after its last manifest still lacks one.
  const { telling = [], other = [] } = Object.groupBy(records.take, (key) => (mayBeAbsent(key) ? 'other' : 'telling'));
  const lacksRecords = telling.length > 0 && records.remove.every((key) => repairedKeys.has(key));
  if (branches.length === 0 && !records.isBehind && !lacksRecords) {
    const { take, remove, incomplete, cold } = repairs;
    if (take.length + remove.length + incomplete.length + cold.length === 0) return undefined;
    return { branches, take, remove, incomplete, cold, duplicate: [], damage: [] };
  }

  const manifests = branches.flatMap((each) => each.theirs);
  const theirs = (await mapConcurrent(manifests, (manifest) => listObjectsOfBackup(context, manifest))).flat();
  const own = await mapConcurrent(branches, (each) => planOwnBranch(vault, each, theirs), 1);
  const replaced = new Set([...records.remove, ...own.flatMap(({ remove }) => remove)]);
  const basics = [FORMAT_KEY, ...context.keysNeeded].map((key) => ({ key }));
  const damage = copy.isMember ? [] : await listViolationsOfCopy(request, [...context.trust.values()]);
  const genesis = copy.isMember ? await mapConcurrent(branches, (each) => listGenesisAtMember(context, each), 1) : [];
  const wanted = [...basics, ...genesis.flat(), ...theirs, ...[...other, ...telling].map((key) => ({ key }))];
  // The vault's own backups give way only to files that are known to be intact.
  const mayDefer = request.readsOnce === true && branches.every((each) => each.own.length === 0);
  const checked = await checkObjects(context, mayDefer ? deferLargeFiles(wanted) : wanted, replaced);
  return {
    branches,
    take: dropRepeatedKeys([...repairs.take, ...checked.take]),
    remove: [...new Set([...replaced, ...checked.remove, ...repairs.remove])],
    duplicate: own.flatMap(({ duplicate }) => duplicate),
    damage: [...checked.damaged.map((key) => `${key} is missing or has changed`), ...damage],
    hasInvalidRecords: damage.length > 0,
    incomplete: [...repairs.incomplete, ...checked.incomplete],
    cold: [...repairs.cold, ...checked.cold],
  };
}

type NodeLog = readonly [ManifestLog<AnyManifest>, node: string];

async function listLogs({ vault, isMember }: Copy, chains: readonly string[]): Promise<NodeLog[]> {
  if (isMember) return chains.map((node) => [HISTORY, node]);
  return [
    ...(await listNamesInFolders([vault], ['sets'])).map((node): NodeLog => [SETS, node]),
    ...(await listNamesInFolders([vault], ['chain'])).map((node): NodeLog => [HISTORY, node]),
  ];
}

/** Finds what the vault has lost of the backups and records that it had. What the copy lacks too is no refusal. */
async function planRepairs(request: CheckContext & BranchContext, logs: readonly NodeLog[]) {
  const { histories } = request;
  // A member's copy repairs nothing.
  if (histories === undefined) return checkObjects(request, []);
  const context = { ...request, histories };
  const ofBackups = await mapConcurrent(logs, ([log, node]) => listBackupRepairs(context, log, node), 1);
  const checked = await checkObjects(request, [...(await listRecordRepairs(context)), ...ofBackups.flat()]);
  return { ...checked, remove: [...checked.remove, ...(await listJunkLeases(context))] };
}

const viewWithRepairs = (vault: Vault, copy: Vault, keys: ReadonlySet<string>): Vault => ({
  ...forwardVault(vault),
  get: (key, limit) => (keys.has(key) ? copy : vault).get(key, limit),
  stat: (key) => (keys.has(key) ? copy : vault).stat(key),
});

const readTombstoneOf = async (vault: Vault, { value }: Document<AnyManifest>) =>
  'components' in value ? readDocument(vault, getTombstoneKey(value.node, value.seq), Tombstone) : undefined;

async function listObjectsOfBackup(context: BranchContext, manifest: Document<AnyManifest>): Promise<ObjectToTake[]> {
  const { vault } = context.copy;
  const tombstone = await readTombstoneOf(vault, manifest);
  if (tombstone !== undefined) await assertSignedByTrustedKey(context, tombstone);
  const documents = tombstone === undefined ? [manifest] : [tombstone, manifest];
  const cited = await listCitedObjects(vault, manifest.value, tombstone !== undefined);
  const backup = formatSetId(manifest.value.node, manifest.value.seq);
  return [...cited.map((each) => ({ ...each, backup })), ...(await citeKeys(vault, documents.flatMap(listSignedKeys)))];
}

/** A member's store cannot be listed, so its newest manifest tells the versions. One that it has lost is no refusal. */
async function listGenesisAtMember({ copy, trust }: BranchContext, { theirs }: Branches): Promise<ObjectToTake[]> {
  const newest = theirs.at(-1)?.value;
  const cited = newest !== undefined && 'records' in newest ? (newest.genesis ?? []) : [];

  const objects: ObjectToTake[] = [];
  for (const { key, sha256 } of cited) {
    const stored = await readGenesisVersionIfWarm(copy.vault, key);
    if (stored?.sha256 !== sha256 || !(await isSignedByTrustedKey(copy.vault, trust, stored))) continue;
    objects.push(...(await citeKeys(copy.vault, listSignedKeys(stored))));
  }
  return objects;
}

/** Verifies the copy's other documents. A receipt that was copied before its manifest is no damage. */
async function listViolationsOfCopy({ copy, lookupProtocol, signal }: CatchUpInput, publicKeys: readonly string[]) {
  const options = { vault: copy.vault, publicKeys, lookupProtocol, signal, newest: true };
  const { findings, members } = await verifyVault({ ...options, depth: 'structure', chainFiles: false });
  return [...findings, ...members.flatMap((each) => each.findings)]
    .filter(({ level, code }) => (level === 'violation' && code !== 'DELIVERED_UNKNOWN') || code === SIGNER_UNTRUSTED)
    .map(({ text }) => text);
}

/** Decides what becomes of the backups that the vault has made since the fork. */
async function planOwnBranch(vault: Vault, branches: Branches, taken: readonly ObjectToTake[]) {
  const { log, node, own, theirs } = branches;
  const ownHead = own.at(-1)?.value;
  const theirHead = theirs.at(-1)?.value;
  if (ownHead === undefined || theirHead === undefined) return { remove: [], duplicate: [] };
  const digests = new Map(taken.map(({ key, sha256 }) => [key, sha256]));
  const slots = new Set(theirs.map(({ value }) => value.slot));
  const remove = own.flatMap(listSignedKeys).toReversed();
  const duplicate = [FORMAT_KEY, ...(await listKeys(vault, 'keys/')), ...(await listKeys(vault, log.getPrefix(node)))];
  duplicate.push(...(await listKeys(vault, getGenesisPrefix(node))));
  for (const manifest of own) {
    const { value } = manifest;
    const isExpired = (await readTombstoneOf(vault, manifest)) !== undefined;
    const cited = await listCitedObjects(vault, value, isExpired);
    const isInTheWay = cited.some(({ key, sha256 }) => (digests.get(key) ?? sha256) !== sha256);
    // Such a backup keeps its files where they are, and gets a new number after the copy's backups.
    const canFollow = !isExpired && !isInTheWay && !slots.has(value.slot) && value.sealedAt >= theirHead.sealedAt;
    if ('components' in value && canFollow) continue;
    duplicate.push(...cited.map(({ key }) => key));
    // Chunks may be shared with backups that stay. Retention removes those that nothing needs.
    const isOwnOnly = ({ key, sha256 }: CitedObject) => !isKeyOfKind(key, 'chunk') && digests.get(key) !== sha256;
    // A record goes before its file. If an interruption left it alone, the file would count as lost.
    remove.push(...cited.toReversed().flatMap((each) => (isOwnOnly(each) ? [each.key] : [])));
  }
  if ('components' in ownHead) {
    const tombstones = await listKeys(vault, getTombstonesPrefix(node));
    remove.push(...tombstones.filter((key) => isKeyOfKind(key, 'summary')));
    duplicate.push(...tombstones);
  } else if ('head' in theirHead && (ownHead.head?.number ?? -1) > (theirHead.head?.number ?? -1)) {
    // No other copy has the newest blocks, and they can be restored only with all blocks before them.
    duplicate.push(...(await listKeys(vault, getChainPrefix(node))));
  }
  return { remove, duplicate };
}

/** Whether a vault can lack this record without being behind its copy: it may have removed it, or it is the copy's own. */
function mayBeAbsent(key: string): boolean {
  const { folder, kind } = parseKey(key);
  return folder === 'ledgers' || kind === 'fork' || kind === 'progress' || RETENTION_KINDS.includes(kind);
}
