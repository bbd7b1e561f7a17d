import { Readable } from 'node:stream';
import * as z from 'zod';
import { NodeId, type StoredNodeFile } from '#core/chain/identity.ts';
import { BINARY_MARK, getSecretName, isKeySecretRecord, type SecretVersion } from '#core/chain/key-secrets.ts';
import { decryptNodeFile } from '#features/backup/chain/own-node.ts';
import { writeSecretFile } from '#features/restore/shared/secret-files.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { openDecryption } from '#features/shared/decryption.ts';
import type { Json } from '#features/shared/json.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { findValidConfig } from '#features/shared/vaults.ts';
import { findNodeKeys, type NodeKey } from '#protocols/ethereum/nodes/node-key.ts';
import { listFolderNames } from '#vault/access/listing.ts';
import {
  describeNewerDamage,
  type IdentityLog,
  NODE_FILES,
  NODE_IDS,
  readIdentityLog,
  readIdentityRecords,
} from '#vault/chain/identity.ts';
import { groupStoredKeys } from '#vault/chain/key-secrets.ts';
import { NotADocument } from '#vault/logs/documents.ts';

export interface RestoreKeyRequest {
  /** The name or ARN of its secret, the validator's name or id, or its field in a secret. Default: the only key. */
  readonly key?: string | undefined;
  /** The chain. Default: any. */
  readonly node?: string;
  /** The `version` of the key's record. Default: the newest that was a validator's. */
  readonly keyVersion?: string;
  readonly identity?: string;
  /** A new file. */
  readonly to?: string;
  /** The name of a new secret. */
  readonly toSecret?: string;
  /** Converts the key to the digits that a client reads from its key file. */
  readonly hex?: boolean;
}

export const RestoredKeyJson = z.strictObject({
  node: z.string(),
  /** The ARN of the secret, or the path of the file, that the key was stored from. */
  source: z.string(),
  version: z.int(),
  storedAt: z.string(),
  /** The validator's name or id. Absent if no validator was known to have the key. */
  validator: z.string().optional(),
  /** The node id that the key gives. */
  id: z.string().optional(),
  /** Present if what was written has several keys: the name by which each can be restored alone. */
  keys: z.array(z.string()).optional(),
  /** The absolute path of the new file, or the ARN of the new secret. */
  to: z.string(),
  /** Whether a client can read what was written as its key file. */
  isKeyFile: z.boolean(),
});
export type RestoredKey = Json<typeof RestoredKeyJson>;

type Versions = readonly StoredNodeFile[];

type StoredValue = Pick<SecretVersion, 'value' | 'isBinary'>;

interface NamedKey extends NodeKey {
  /** Its validator's name or id, if one was known. */
  readonly validator: string | undefined;
}

/** A decrypted record. */
interface OpenedRecord extends StoredValue {
  readonly record: StoredNodeFile;
  readonly keys: readonly NamedKey[];
}

interface StoredKeys {
  readonly groups: readonly Versions[];
  /** The names that the backups have recorded for node ids. */
  readonly names: ReadonlyMap<string, string>;
  /** By chain. */
  readonly logs: ReadonlyMap<string, IdentityLog<StoredNodeFile>>;
}

/** Writes one stored key of a validator to a new file or a new secret. Nothing that exists is changed. */
export async function restoreKey(ctx: VaultContext, request: RestoreKeyRequest): Promise<RestoredKey> {
  const write = chooseWriter(ctx, request);
  const stored = await readStoredKeys(ctx, request.node);
  const opened = await openNamedRecord(ctx, stored, request);
  const { record, keys } = opened;
  if (request.keyVersion === undefined) assertNotReplaced(record, stored);

  const key = keys.length === 1 ? keys[0] : keys.find((each) => hasName(each, request.key));
  const written = request.hex === true ? { value: toKeyFile(opened, key) } : opened;

  const result: RestoredKey = {
    node: record.node,
    source: record.path,
    version: record.version,
    storedAt: record.storedAt,
    ...(key?.validator !== undefined && { validator: key.validator }),
    ...(key !== undefined && { id: key.id }),
    to: await write(written),
    isKeyFile: /^(0x)?[0-9a-f]{64}$/i.test(Buffer.from(written.value).toString().trim()),
  };
  return request.hex !== true && keys.length > 1 ? { ...result, keys: keys.map(getKeyName) } : result;
}

/** An unreadable record does not show whose key it held. */
function assertNotReplaced(record: StoredNodeFile, { logs }: StoredKeys): void {
  const log = logs.get(record.node);
  const damage = log && describeNewerDamage(log, record);
  if (damage === undefined) return;

  throw new NotADocument(
    `version ${record.version} of the key (stored ${record.storedAt}) may be outdated: ${damage}`,
    `Try the second vault with --vault. To take this version all the same, add --key-version ${record.version}.`,
  );
}

const hasName = ({ validator, field, id }: NamedKey, name: string | undefined): boolean =>
  name !== undefined && [validator, field, id].includes(name);

const getKeyName = ({ validator, field, id }: NamedKey): string =>
  validator === undefined || validator === id ? (field ?? id) : validator;

/** A name that no record has may be inside a secret, as that of a field. */
async function openNamedRecord(
  ctx: VaultContext,
  stored: StoredKeys,
  request: RestoreKeyRequest,
): Promise<OpenedRecord> {
  const { key: name } = request;
  const open = (versions: Versions) => openRecord(ctx, chooseVersion(ctx, versions, request), stored, request.identity);

  const isInRecord = name === undefined || stored.groups.flat().some((record) => listNames(record).includes(name));
  if (!isInRecord) {
    const found = await findInSecrets(ctx, stored, request);
    if (found !== undefined) return found;
  }

  return open(chooseKey(stored.groups, name));
}

/** The newest version of a secret that has a key of this name. Undefined unless all such secrets have the same key. */
async function findInSecrets(
  ctx: VaultContext,
  stored: StoredKeys,
  { key: name, keyVersion, identity }: RestoreKeyRequest,
): Promise<OpenedRecord | undefined> {
  const byId = new Map<string, OpenedRecord>();

  for (const versions of stored.groups) {
    const record = keyVersion === undefined ? findUsual(versions) : findVersion(versions, keyVersion);
    if (record === undefined || !isKeySecretRecord(record)) continue;

    const opened = await openRecord(ctx, record, stored, identity);
    for (const key of opened.keys) if (hasName(key, name)) byId.set(key.id, opened);
  }

  if (byId.size <= 1) return [...byId.values()][0];
  throw new UsageError(
    `${byId.size} different keys have this name`,
    `Name one by its id: ${Array.from(byId, ([id, { record }]) => `${id} in ${record.path}`).join('; ')}.`,
  );
}

/** The writer resolves to the file's path or the secret's ARN. */
function chooseWriter(
  ctx: VaultContext,
  { to, toSecret }: RestoreKeyRequest,
): (stored: StoredValue) => Promise<string> {
  if (to !== undefined && toSecret === undefined) {
    const file = ctx.resolvePath(to);
    return ({ value }) => writeSecretFile(file, Readable.from([value]), ctx.signal).then(() => file);
  }
  if (toSecret !== undefined && to === undefined) {
    const region = findValidConfig(ctx)?.config.aws?.region;
    return async (stored) => (await import('#aws/secrets/key-secrets.ts')).createSecret(toSecret, stored, region);
  }

  throw new UsageError('the key needs exactly one destination', 'Give either --to FILE or --to-secret NAME.');
}

async function readStoredKeys(ctx: VaultContext, node: string | undefined): Promise<StoredKeys> {
  const vault = await ctx.openVault();
  const publicKeys = await ctx.readTrustedKeys();
  if (publicKeys.length === 0)
    throw new UsageError('a key is only taken from a record with a trusted signature', 'Add --public-key FILE.');

  const chains = node === undefined ? await listFolderNames(vault, NODE_FILES.folder.slice(0, -1)) : [node];
  const groups: Versions[] = [];
  const names = new Map<string, string>();
  const logs = new Map<string, IdentityLog<StoredNodeFile>>();
  for (const chain of chains) {
    const log = await readIdentityLog(vault, NODE_FILES, chain, publicKeys);
    logs.set(chain, log);
    groups.push(...groupStoredKeys(log.records));

    const ids = (await readIdentityRecords(vault, NODE_IDS, chain, publicKeys)).at(-1)?.ids ?? {};
    for (const [name, id] of Object.entries(ids)) if (!names.has(id) || name !== 'the monitor') names.set(id, name);
  }
  if (groups.length > 0) return { groups, names, logs };

  throw new UsageError(
    `${vault.url} has no key of a validator${node === undefined ? '' : ` of ${node}`} with a trusted signature`,
    'Check --node and --public-key, or try the second vault with --vault. A member’s copy never has keys.',
  );
}

function listNames(record: StoredNodeFile): string[] {
  const { path, owner, id, hasKeyOf } = record;
  const names = [isKeySecretRecord(record) ? getSecretName(path) : path, path, owner, id ?? hasKeyOf ?? ''];
  return names.filter((name) => name !== '');
}

function chooseKey(keys: readonly Versions[], name: string | undefined): Versions {
  const isNamed = (record: StoredNodeFile) => name === undefined || listNames(record).includes(name);
  const found = keys.map((versions) => versions.filter(isNamed)).filter((versions) => versions.length > 0);

  // After a recovery, the old secret and the new one have the same key.
  const identities = new Set(found.map((versions) => getIdentity(versions)));
  if (identities.size === 1) return found.flat().toSorted((one, other) => one.storedAt.localeCompare(other.storedAt));

  const problem = found.length === 0 ? 'no stored key has this name' : `the vault has ${found.length} such keys`;
  const candidates = (found.length === 0 ? keys : found).map(describeKey).join('; ');
  throw new UsageError(problem, `Name one of these by its secret’s name or ARN, or by its validator: ${candidates}.`);
}

const findUsual = (versions: Versions): StoredNodeFile | undefined =>
  versions.findLast(({ owner }) => owner !== '') ?? versions.at(-1);

const findVersion = (versions: Versions, wanted: string): StoredNodeFile | undefined =>
  versions.findLast(({ version }) => String(version) === wanted);

function getIdentity(versions: Versions): string | undefined {
  const { id, hasKeyOf, path } = findUsual(versions) ?? {};
  return id ?? hasKeyOf ?? path;
}

function describeKey(versions: Versions): string {
  const { node, path, mac } = findUsual(versions) ?? {};
  const owners = versions.filter((each) => each.mac === mac).map(({ owner }) => owner);
  const names = owners.filter((owner) => owner !== '' && !NodeId.safeParse(owner).success);
  return names.length > 0 ? `${path} (${[...new Set(names)].join(' and ')} of ${node})` : `${path} (${node})`;
}

/** A secret that was created anew may have a placeholder or a fresh key, so the newest version is not always the one. */
function chooseVersion(
  { report }: VaultContext,
  versions: Versions,
  { keyVersion }: RestoreKeyRequest,
): StoredNodeFile {
  const chosen = keyVersion === undefined ? findUsual(versions) : findVersion(versions, keyVersion);
  if (chosen === undefined) {
    const known = versions.map(({ version, storedAt }) => `${version} (${storedAt})`).join(', ');
    throw new UsageError(`this key has no version ${keyVersion}`, `Give one of these: ${known}.`);
  }

  const newest = versions.at(-1) ?? chosen;
  if (keyVersion === undefined && newest !== chosen) {
    const message = `version ${newest.version} is newer, but was no validator’s key. To get it, add --key-version ${newest.version}`;
    report({ type: 'warning', message });
  }

  return chosen;
}

async function openRecord(
  ctx: VaultContext,
  record: StoredNodeFile,
  { groups, names }: StoredKeys,
  identity: string | undefined,
): Promise<OpenedRecord> {
  const isForRecipients = record.encoding === 'age';
  const lacksIdentity = identity === 'kms' && isKeySecretRecord(record);
  const decrypt = lacksIdentity ? undefined : await openDecryption(ctx, isForRecipients ? identity : 'kms');
  if (decrypt === undefined)
    throw new UsageError('the key is encrypted', 'Add --identity FILE, with the private key of one of the recipients.');

  const contents = await decryptNodeFile(record, decrypt);
  const value = Buffer.from(contents[''] ?? '', 'base64');

  // A secret has a record for each of its validators.
  const owners = new Map<string, string>();
  for (const { id, hasKeyOf, owner } of [...groups.flat().filter(({ mac }) => mac === record.mac), record])
    if (owner !== '') owners.set(id ?? hasKeyOf ?? '', owner);

  const knownIds = [...owners.keys(), ...names.keys(), ...(record.hasKeyOf === undefined ? [] : [record.hasKeyOf])];
  const found = new Map(findNodeKeys(value, knownIds).map((key) => [key.id, key]));
  const keys = Array.from(found.values(), (key) => ({ ...key, validator: owners.get(key.id) ?? names.get(key.id) }));

  return { record, value, isBinary: BINARY_MARK in contents, keys };
}

function toKeyFile({ record, keys }: OpenedRecord, key: NodeKey | undefined): Buffer {
  if (key !== undefined) return Buffer.from(key.hex);

  if (keys.length === 0)
    throw new UsageError('the stored value holds no key in a known form', 'Leave out --hex to get it as it is.');
  throw new UsageError(
    `${record.path} holds ${keys.length} keys, and a key file has only one`,
    `Name the key instead of its secret: ${keys.map(getKeyName).join(', ')}.`,
  );
}
