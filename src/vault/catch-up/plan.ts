import { Tombstone } from '../../core/sets/manifest.ts';
import type { Vault } from '../../core/vault.ts';
import { mayBeAbsent } from '../../core/vault-folders.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import type { Protocol } from '../../protocols/protocol.ts';
import { HISTORY } from '../chain/history.ts';
import { type CitedObject, hashObject, listCitedObjects } from '../copies/cited-objects.ts';
import { listNamesInFolders } from '../copies/copy-vault.ts';
import { type Document, readDocument } from '../documents.ts';
import { readVaultFormat } from '../format.ts';
import { FORMAT_KEY, getChainPrefix, getSignatureKey, getTombstoneKey, getTombstonesPrefix } from '../layout.ts';
import { listKeys } from '../listing.ts';
import { type ManifestLog, SETS } from '../manifest-log.ts';
import { resolveTrustedKeys } from '../trust.ts';
import { verifyVault } from '../verify/verify.ts';
import { SIGNER_UNTRUSTED } from '../verify-log.ts';
import {
  type AnyManifest,
  assertSignedByTrustedKey,
  type BranchContext,
  type Branches,
  CatchUpRefused,
  type Copy,
  readBranches,
} from './branches.ts';
import { planRecordChanges } from './records.ts';

export interface CatchUpInput {
  readonly vault: Vault;
  readonly copy: Copy;
  readonly network: string;
  /** The chains to look for in a copy that cannot be listed. */
  readonly chains: readonly string[];
  readonly publicKeys: readonly string[];
  readonly lookupProtocol: (name: string) => Protocol;
  readonly signal: AbortSignal;
  readonly onVerified?: (key: string) => void;
}

export type ObjectToTake = Pick<CitedObject, 'key'> & Partial<CitedObject>;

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
}

/**
 * Finds what only the copy has, and verifies it: signatures and links of the manifests, and every byte that they cite.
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
  const trusts = await Promise.all([vault, copy.vault].map((each) => resolveTrustedKeys(each, publicKeys)));
  const context = { ...request, trust: new Map(trusts.flatMap((each) => [...each])), keysNeeded: new Set<string>() };
  const branches = await readAllBranches(context, request.chains);
  const records = await planRecordChanges(vault, copy, branches);
  // The telling records come last, so that a catch-up which is killed after its last manifest still lacks one.
  const { telling = [], other = [] } = Object.groupBy(records.take, (key) => (mayBeAbsent(key) ? 'other' : 'telling'));
  const lacksRecords = telling.length > 0 && records.remove.length === 0;
  if (branches.length === 0 && !records.isBehind && !lacksRecords) return undefined;

  const theirs: ObjectToTake[] = [];
  for (const { theirs: manifests } of branches)
    for (const manifest of manifests) theirs.push(...(await listObjectsOfBackup(context, manifest)));
  const own = await mapConcurrent(branches, (each) => planOwnBranch(vault, each, theirs), 1);
  const replaced = new Set([...records.remove, ...own.flatMap(({ remove }) => remove)]);
  const basics = [FORMAT_KEY, ...context.keysNeeded].map((key) => ({ key }));
  const wanted = new Map<string, ObjectToTake>();
  for (const each of [...basics, ...theirs, ...[...other, ...telling].map((key) => ({ key }))])
    if (!wanted.has(each.key)) wanted.set(each.key, each);
  const damage = copy.isMember ? [] : await listViolationsOfCopy(request, [...context.trust.values()]);
  const checked = await mapConcurrent(wanted.values(), (each) => checkObject(request, each, replaced), 4);
  const having = (state: ObjectState) => [...wanted.values()].filter((_, index) => checked[index] === state);
  return {
    branches,
    take: [...wanted.values()].filter((_, index) => checked[index] === 'missing' || checked[index] === 'different'),
    remove: [...replaced, ...having('different').map(({ key }) => key)],
    duplicate: own.flatMap(({ duplicate }) => duplicate),
    damage: [...having('damaged').map(({ key }) => `${key} is missing or has changed`), ...damage],
  };
}

async function readAllBranches(context: BranchContext, chains: readonly string[]): Promise<Branches[]> {
  const { vault, isMember } = context.copy;
  const logs: [ManifestLog<AnyManifest>, readonly string[]][] = [
    [SETS, isMember ? [] : await listNamesInFolders([vault], ['sets'])],
    [HISTORY, isMember ? chains : await listNamesInFolders([vault], ['chain'])],
  ];
  const found: (Branches | undefined)[] = [];
  for (const [log, nodes] of logs) for (const node of nodes) found.push(await readBranches(context, log, node));
  return found.filter((each) => each !== undefined);
}

const listSignedKeys = ({ key, sha256 }: Document<unknown>): string[] => [getSignatureKey(key, sha256), key];

const readTombstoneOf = async (vault: Vault, { value }: Document<AnyManifest>) =>
  'components' in value ? readDocument(vault, getTombstoneKey(value.node, value.seq), Tombstone) : undefined;

async function listObjectsOfBackup(context: BranchContext, manifest: Document<AnyManifest>): Promise<ObjectToTake[]> {
  const { vault } = context.copy;
  const tombstone = await readTombstoneOf(vault, manifest);
  if (tombstone !== undefined) await assertSignedByTrustedKey(context, tombstone);
  const documents = tombstone === undefined ? [manifest] : [tombstone, manifest];
  const cited = await listCitedObjects(vault, manifest.value, tombstone !== undefined);
  return [...cited, ...documents.flatMap(listSignedKeys).map((key) => ({ key }))];
}

type ObjectState = 'present' | 'missing' | 'different' | 'damaged';

/** `damaged` describes the copy's object; the other states describe the vault's. */
async function checkObject(
  { vault, copy, signal, onVerified }: CatchUpInput,
  { key, sha256 }: ObjectToTake,
  replaced: ReadonlySet<string>,
): Promise<ObjectState> {
  signal.throwIfAborted();
  const exists = !replaced.has(key) && (await vault.stat(key)) !== undefined;
  if (sha256 === undefined) return exists ? 'present' : 'missing';
  if (exists && (await hashObject(vault, key, signal)) === sha256) return 'present';
  const isIntact = (await hashObject(copy.vault, key, signal)) === sha256;
  onVerified?.(key);
  return isIntact ? (exists ? 'different' : 'missing') : 'damaged';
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
    const isOwnOnly = ({ key, sha256 }: CitedObject) => !key.includes('/pieces/') && digests.get(key) !== sha256;
    // A record goes before its file. If an interruption left it alone, the file would count as lost.
    remove.push(...cited.toReversed().flatMap((each) => (isOwnOnly(each) ? [each.key] : [])));
  }
  if ('components' in ownHead) {
    const tombstones = await listKeys(vault, getTombstonesPrefix(node));
    remove.push(...tombstones.filter((key) => key.includes('/summaries/')));
    duplicate.push(...tombstones);
  } else if ('head' in theirHead && (ownHead.head?.number ?? -1) > (theirHead.head?.number ?? -1)) {
    // No other copy has the newest blocks, and they can be restored only with all blocks before them.
    duplicate.push(...(await listKeys(vault, getChainPrefix(node))));
  }
  return { remove, duplicate };
}
