import { ChainManifest } from '#core/chain/chain.ts';
import { defineError } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { parseKnownFields } from '#core/parsing/unknown-fields.ts';
import { Manifest } from '#core/sets/manifest.ts';
import { listFolders } from '#core/storage/vault-folders.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { isListedAlike } from '../access/cold.ts';
import {
  getChainManifestsPrefix,
  getLightningKey,
  getLightningPrefix,
  getManifestsPrefix,
  getSignatureKey,
} from '../layout/layout.ts';
import { findNewestNumber, type NumberedKeys, recallNewestNumber, toLog } from '../logs/numbered.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { readMemberVersions } from './members.ts';

/** Another copy has records that this vault lacks, as after the vault came back from an older image. */
export const VaultOutdated = defineError('VaultOutdated', 'violation', (copyUrl: string, key: string) => [
  `this vault is older than ${copyUrl}: it lacks that copy’s ${key}. Nothing is written there`,
  'Keep that copy as it is, and run `ledgerhold catch-up`.',
]);
export type VaultOutdated = InstanceType<typeof VaultOutdated>;

/** The logs of a node in which each entry continues the one before, so that two branches must never be mixed. */
export const getNodeLogs = (node: string) => ({
  sets: toLog(getManifestsPrefix(node)),
  chain: toLog(getChainManifestsPrefix(node)),
  lightning: { prefix: getLightningPrefix(node), keyOf: (n: number) => getLightningKey(node, n) },
});

export const listMemberLogs = (member: string): NumberedKeys[] =>
  listFolders('member log').map((folder) => toLog(`${folder}/${member}/`));

export interface LogComparison {
  readonly log: NumberedKeys;
  /** The newest number in the vault, and in the copy; 0 if there is none. */
  readonly ours: number;
  readonly theirs: number;
  /**
   * - `contained`: the copy has nothing that the vault lacks
   * - `behind`: the copy continues the vault's log
   * - `forked`: both have another entry under `key`
   * - `copy-damaged`, `vault-damaged`: that side's `key` is missing, or is not what was signed
   */
  readonly state: 'contained' | 'behind' | 'forked' | 'copy-damaged' | 'vault-damaged';
  readonly key: string;
}

/** Compares a log with its copy. Each entry cites the one before, so the last common one decides. */
export async function compareLog(vault: Vault, copy: Vault, log: NumberedKeys): Promise<LogComparison> {
  // The copy first: while another process copies, it must not seem to be ahead. It is seldom more than one behind.
  const theirs = await findNewestNumber(copy, log, (await recallNewestNumber(vault, log)) - 1);
  const ours = await findNewestNumber(vault, log, theirs);
  const result = (state: LogComparison['state'], n: number) => ({ log, ours, theirs, state, key: log.keyOf(n) });
  const common = Math.min(ours, theirs);
  const key = log.keyOf(common);
  const entries = common > 0 ? await readBothEntries(vault, copy, key) : undefined;
  if (entries !== undefined) {
    const [own, other] = entries;
    if (own === undefined || other === undefined || Buffer.compare(own, other) !== 0) {
      // A copy of our entry has our signature beside it, even if its bytes have changed.
      const isOtherBranch =
        (await isAsSigned(copy, key, other)) ||
        (own !== undefined && isManifest(other) && !(await isAsSigned(copy, key, own)));
      if (!isOtherBranch) return result('copy-damaged', common);
      return result((await hasOtherEntry(vault, key, own, other)) ? 'forked' : 'vault-damaged', common);
    }
  }
  if (theirs <= ours) return result('contained', common);
  const newest = log.keyOf(theirs);
  const bytes = await copy.get(newest);
  return result(isManifest(bytes) || (await isAsSigned(copy, newest, bytes)) ? 'behind' : 'copy-damaged', theirs);
}

/** Undefined if one of them is cold, and the listings show that they are the same. */
async function readBothEntries(vault: Vault, copy: Vault, key: string) {
  try {
    return await Promise.all([vault.get(key), copy.get(key)]);
  } catch (error) {
    if (error instanceof ColdObject && (await isListedAlike(vault, copy, key))) return undefined;
    throw error;
  }
}

/** Also if the vault's entry is damaged: a repair would otherwise mix the two branches. */
async function hasOtherEntry(vault: Vault, key: string, own?: Uint8Array, copied?: Uint8Array): Promise<boolean> {
  if (await isAsSigned(vault, key, own)) return true;
  if (!isManifest(copied) || (await isAsSigned(vault, key, copied))) return false;
  // What is left of our entry is its bytes or its signature.
  return (await Array.fromAsync(vault.list(key.replace(/\.json$/, '')))).length > 0;
}

/** A manifest whose signature is lost still shows that the copy has a backup that the vault lacks. */
function isManifest(bytes: Uint8Array | undefined): boolean {
  const json = bytes && tryParseJson(bytes);
  return [Manifest, ChainManifest].some((schema) => parseKnownFields(schema, json).success);
}

/** Tells damage from another branch without a public key: a signature's name has the digest of its document. */
export async function isAsSigned(vault: Vault, key: string, bytes: Uint8Array | undefined): Promise<boolean> {
  if (bytes === undefined) return false;
  const [folder, name = ''] = key.split('/');
  // A member's versions are not signed, but have their own digest.
  if (folder === 'members')
    return (await readOrAddFinding([], key, () => readMemberVersions(vault, name))) !== undefined;
  return folder === 'lightning' || (await vault.stat(getSignatureKey(key, sha256(bytes)))) !== undefined;
}

export const isBehindOrForked = ({ state }: LogComparison): boolean => state === 'behind' || state === 'forked';
