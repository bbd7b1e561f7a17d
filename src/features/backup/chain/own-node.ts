import { basename, join } from 'node:path';
import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import type { Config } from '#config/schema.ts';
import { FileContents, type NodeFileModes, type StoredNodeFile } from '#core/chain/identity.ts';
import { isKeySecretRecord } from '#core/chain/key-secrets.ts';
import type { ByteFilter } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { isWithin } from '#protocols/ethereum/restore/mounts.ts';
import { type EthereumNode, getOwnNodeName, listOwnFiles } from '#protocols/schema/chain-node.ts';
import {
  describeNewerDamage,
  NODE_FILE_MODES,
  NODE_FILES,
  NODE_IDS,
  readIdentityLog,
  readIdentityRecords,
} from '#vault/chain/identity.ts';

/** What the config and the vault know about the operator's own node of a chain. */
export interface OwnNode {
  readonly name: string;
  /** The id that it must have. Undefined if none is known. */
  readonly id: string | undefined;
  /** The newest record for each path of the config, or of `listUnnamedFiles`, that has one. The key's is that of `id`. */
  readonly stored: ReadonlyMap<string, StoredNodeFile>;
  /** For each path of `stored` whose record may not be the newest, the reason. */
  readonly doubts?: ReadonlyMap<string, string>;
  /** The records of all validators' keys from Secrets Manager, oldest first. Neither a test nor a recovery opens them. */
  readonly secrets: readonly StoredNodeFile[];
}

/** The places in the data directory from which the client reads without an option, unless the config names them. */
export function listUnnamedFiles(chain: EthereumNode): string[] {
  const datadir = chain.restore?.datadir;
  if (datadir === undefined) return [];

  const paths = CLIENT_COMMANDS[chain.client].unnamedFiles.map((name) => join(datadir, name));
  return paths.filter((path) => !listOwnFiles(chain).some((named) => isWithin(named, path)));
}

/** The paths whose files each backup stores. A node's files are only stored encrypted. */
export const listBackedUpPaths = ({ encryption }: Config, chain: EthereumNode): string[] =>
  encryption === 'none' ? [] : [...listOwnFiles(chain), ...listUnnamedFiles(chain)];

export async function readOwnNode(
  vault: Vault,
  chain: EthereumNode,
  publicKeys: readonly string[],
  name: string = getOwnNodeName(chain),
): Promise<OwnNode> {
  const recorded = (await readIdentityRecords(vault, NODE_IDS, chain.name, publicKeys)).at(-1)?.ids[name];
  const log = await readIdentityLog(vault, NODE_FILES, chain.name, publicKeys);
  const { records } = log;
  const all = records.filter((each) => !isKeySecretRecord(each));
  const own = all.filter(({ owner }) => owner === name);
  const id = chain.restore?.nodeId ?? recorded ?? own.findLast((each) => each.id !== undefined)?.id;
  const paths = [...listOwnFiles(chain), ...listUnnamedFiles(chain)];
  const findRecord = (path: string) =>
    path === chain.restore?.keyFile
      ? all.findLast((each) => id !== undefined && each.id === id)
      : (own.findLast((each) => each.path === path) ??
        // On a new machine, the file may belong into another folder.
        own.findLast((each) => !paths.includes(each.path) && basename(each.path) === basename(path)));
  const entries = paths.flatMap((path) => {
    const record = findRecord(path);
    return record === undefined ? [] : [[path, record] as const];
  });

  const doubts = new Map<string, string>();
  for (const [path, record] of entries) {
    const damage = describeNewerDamage(log, record);
    if (damage !== undefined) doubts.set(path, damage);
  }

  return { name, id, stored: new Map(entries), doubts, secrets: records.filter(isKeySecretRecord) };
}

/** The owners and modes of the own node's files and data directory, newest first. */
export async function readNodeFileModes(
  vault: Vault,
  chain: EthereumNode,
  publicKeys: readonly string[],
): Promise<NodeFileModes[]> {
  const records = await readIdentityRecords(vault, NODE_FILE_MODES, chain.name, publicKeys);
  return records.filter(({ owner }) => owner === getOwnNodeName(chain)).reverse();
}

export const decryptNodeFile = async ({ data }: StoredNodeFile, decrypt: ByteFilter): Promise<FileContents> =>
  FileContents.parse(await json(decrypt(Readable.from([Buffer.from(data, 'base64')]))));

export const formatOtherKeyRemedy = (id: string): string =>
  `Stop the node, and put its own key back. Only if the new key is intended, set \`restore.nodeId: "${id}"\` in the config.`;
