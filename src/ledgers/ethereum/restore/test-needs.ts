import { join, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { MASK } from '#config/yaml/without-secrets.ts';
import { isKeySecretRecord } from '#core/chain/key-secrets.ts';
import { toPublicGenesis } from '#core/chain/public-genesis.ts';
import { MAX_JSON_FILE_BYTES } from '#core/parsing/input-limits.ts';
import type { Decryption } from '#core/ports.ts';
import { cannotTell, notDone } from '#core/restore/steps.ts';
import { decryptNodeFile, readOwnNode } from '#features/backup/chain/own-node.ts';
import { openWithOriginal } from '#features/backup/chain/store-files.ts';
import type { RunCondition } from '#features/restore/contracts/recovery.ts';
import { getTestRoot, type TestOptions } from '#features/restore/loop/run-list.ts';
import { succeeds } from '#io/async/succeeds.ts';
import { readTextFile } from '#io/system/text-file.ts';
import type { EthereumNode } from '#protocols/schema/chain-node.ts';
import { isGenesisStorable } from '#vault/chain/genesis.ts';
import { NODE_FILES, readIdentityRecords } from '#vault/chain/identity.ts';
import { isDeliveredCopy } from '#vault/members/delivered-copy.ts';
import { locateNodeFiles, type NodeIdentity } from './node-files.ts';

/**
 * The own node's files, with places in the test's folder, and the key for them. Unless a person's key `mustOpen` them,
 * their originals on this machine do. If nothing opens one, it is enough that its signed record is whole.
 */
export async function locateTestedFiles(
  chain: EthereumNode | undefined,
  datadir: string,
  options: TestOptions & { readonly mustOpen?: boolean },
): Promise<{ readonly identity?: NodeIdentity; readonly decrypt?: Decryption }> {
  const { vault, publicKeys, local, mustOpen = false } = options;
  // A member's copy never has a node's files.
  if (chain === undefined || (await isDeliveredCopy(vault))) return {};
  const path = (file: string): string => join(getTestRoot(options), resolve('/', file));
  // Masked addresses do not show which validator the monitor is.
  const records = JSON.stringify(chain.monitor).includes(MASK)
    ? await readIdentityRecords(vault, NODE_FILES, chain.name, publicKeys)
    : [];
  const lastOwner = records.findLast((each) => !isKeySecretRecord(each))?.owner;
  const own = await readOwnNode(vault, chain, publicKeys, chain.restore?.validator ?? lastOwner);
  const identity = locateNodeFiles({ path }, chain, own, datadir);
  const files = new Map(identity.files);
  const keys = new Map<string, Decryption>();
  for (const [place, record] of identity.files) {
    if (record === undefined) continue;
    const key = (mustOpen ? undefined : local && (await openWithOriginal(local, record))) ?? options.decrypt;
    if (key !== undefined && (mustOpen || (await succeeds(decryptNodeFile(record, key))))) {
      keys.set(record.data, key);
      // No node runs on them, so root may own them.
      files.set(place, { ...record, isOwnedByRoot: true });
    } else files.delete(place);
  }
  const decrypt: Decryption = async function* (source) {
    const bytes = await buffer(source);
    yield* keys.get(bytes.toString('base64'))?.(Readable.from([bytes])) ?? [];
  };
  return { identity: { ...identity, files }, decrypt };
}

export const GENESIS_NEED = 'the vault has the genesis';

/** For a test that has taken the genesis from `file`. */
export const requireStoredGenesis = (file: string, isExpected: boolean): RunCondition => ({
  id: 'stored-genesis',
  title: GENESIS_NEED,
  remedy: 'Take a backup.',
  read: async () =>
    isExpected && isGenesisStorable(toPublicGenesis(await readTextFile(file, MAX_JSON_FILE_BYTES)))
      ? notDone(`only ${file} has it`)
      : cannotTell(),
});
