import { FOLDER_KEY_PATTERN, findFolder } from '#core/storage/vault-folders.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { Vault } from '#core/vault.ts';
import { createNote, type Finding } from '#core/verify/proof.ts';
import { FORMAT_KEY, getChainPrefix, isGenesisKey } from '../layout/layout.ts';
import { isNewerFormatMarkerKey } from '../logs/format.ts';

/** All names that a history may have under `chain/<node>/`. */
const CHAIN_KEY_PATTERN =
  /^([^/]+\.rlp(\.gz|\.zst)?|records\/[^/]+\.json|runs\/[^/]+\/\d+\/(agreement|observations)\.json|manifests\/\d{8}(\.json|-[0-9a-f]{64}\.sig))$/;

/** Whether a key can belong to a chain's history. */
export const isChainKey = (node: string, key: string): boolean =>
  key.startsWith(getChainPrefix(node)) && CHAIN_KEY_PATTERN.test(key.slice(getChainPrefix(node).length));

/** Observations, validators and the genesis are part of a chain's folder, but no manifest cites them. */
const isNeverCited = (key: string): boolean =>
  isGenesisKey(key) ||
  /^chain\/[^/]+\/genesis\/checks\/\d{8}(\.json|-[0-9a-f]{64}\.sig)$/.test(key) ||
  /^chain\/[^/]+\/(runs\/[^/]+\/\d+\/observations|validators\/0x[0-9a-f]{64}_[0-9a-f]{16})\.json$/.test(key);

/** Whether a key can belong to a vault. */
export function isVaultKey(key: string): boolean {
  const [folder, node = ''] = key.split('/');
  if (folder === 'chain') return isChainKey(node, key) || isNeverCited(key);
  return key === FORMAT_KEY || FOLDER_KEY_PATTERN.test(key);
}

/** Number of keys to name: enough to find out where they come from. */
const MAX_KEYS_SHOWN = 3;

/**
 * Finds objects that are not part of a chain's history: files whose manifest has not arrived yet, leftovers of
 * interrupted runs, and foreign files. These are notes, because the history does not need them.
 */
export function noteStrayChainObjects(node: string, keys: Iterable<string>, cited: ReadonlySet<string>): Finding[] {
  const uncited = [...keys].filter((key) => !cited.has(key) && !isNeverCited(key));
  const belongsToChain = (key: string): boolean => isChainKey(node, key);
  const why = 'the manifest has not arrived yet, or the run was interrupted';
  return [
    ...summarizeKeysInOneNote(
      'OBJECT_UNCITED',
      getChainPrefix(node),
      uncited.filter(belongsToChain),
      `that no manifest of ${node} refers to: ${why}`,
    ),
    ...summarizeKeysInOneNote(
      'OBJECT_FOREIGN',
      getChainPrefix(node),
      uncited.filter((key) => !belongsToChain(key)),
      'outside the layout of a vault',
    ),
  ];
}

/** A bucket has sent this many keys already, so a jump over fewer would only add a request. */
const KEYS_PER_PAGE = 1000;

/** Finds objects outside the folders of a vault. These are notes, because the vault does not need them. */
export async function noteObjectsOutsideVaultLayout(vault: Vault): Promise<Finding[]> {
  const foreign: string[] = [];
  for (let after: string | undefined = ''; after !== undefined;) {
    const from: string = after;
    after = undefined;
    let listed = 0;
    for await (const { key } of vault.list('', from === '' ? undefined : from)) {
      const [folder = '', rest] = key.split('/');
      listed += 1;
      if (rest !== undefined && findFolder(key) !== undefined) {
        if (listed < KEYS_PER_PAGE) continue;
        // '0' is the byte after '/', so this skips the whole folder.
        after = `${folder}0`;
        break;
      }
      if (key !== FORMAT_KEY && !isNewerFormatMarkerKey(key)) foreign.push(key);
    }
  }
  return summarizeKeysInOneNote('OBJECT_FOREIGN', vault.url, foreign, 'outside the layout of a vault');
}

/** A bucket may hold much else, so the search for vaults visits only this many folders. */
const MAX_FOLDERS_SEARCHED = 200;

/** Finds the vaults in folders below this place, as at a member's bucket, nearest first. Each prefix ends with `/`. */
export async function listNestedVaultPrefixes(vault: Vault): Promise<string[]> {
  const found: string[] = [];
  const folders = [''];
  for (const folder of folders) {
    if ((await vault.stat(`${folder}${FORMAT_KEY}`)) !== undefined) {
      if (folder === '') return [];
      found.push(folder);
      continue;
    }
    for (let after: string | undefined = folder; after !== undefined && folders.length < MAX_FOLDERS_SEARCHED;) {
      const from: string = after;
      after = undefined;
      for await (const { key } of vault.list(folder, from === '' ? undefined : from)) {
        const end = key.indexOf('/', folder.length);
        if (end < 0) continue;
        folders.push(key.slice(0, end + 1));
        // '0' is the byte after '/', so this skips the whole folder.
        after = `${key.slice(0, end)}0`;
        break;
      }
    }
  }
  return found;
}

/** Says which vaults are in folders below this place, for the end of a message. Empty if there is none. */
export async function describeNestedVaults(vault: Vault): Promise<string> {
  const below = await listNestedVaultPrefixes(vault);
  return below.length === 0 ? '' : `; there is a vault in a folder below: add ${below.join(' or ')} to the address`;
}

function summarizeKeysInOneNote(code: string, about: string, keys: readonly string[], description: string): Finding[] {
  if (keys.length === 0) return [];
  const more = keys.length > MAX_KEYS_SHOWN ? ` and ${keys.length - MAX_KEYS_SHOWN} more` : '';
  const text = `${formatCount(keys.length, 'object')} ${description} (${keys.slice(0, MAX_KEYS_SHOWN).join(', ')}${more})`;
  return [createNote(code, about, text)];
}
