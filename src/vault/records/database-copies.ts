import { type NetworkName, NodeName, toInstant } from '#core/names.ts';
import {
  type CopyJanitor,
  type CopyRecord,
  CopyRemoval,
  DATABASE_COPIES_PREFIX,
  DatabaseCopy,
} from '#core/restore/database-copy.ts';
import { NoSuchKey, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { type Document, NotADocument, putSigned, readDocument } from '../logs/documents.ts';
import { isSignedByTrustedKey, type SigningPorts, storeSignerPublicKey, type Trust } from '../logs/trust.ts';

/** What the keys say about a copy. */
export interface ListedCopy {
  readonly node: string;
  readonly name: string;
  /** When the store received the record of its removal. Undefined while it exists. */
  readonly removedAt: Date | undefined;
}

type CopyRef = Pick<ListedCopy, 'node' | 'name'>;
type Act = 'created' | 'removed';

const getName = ({ node, name }: CopyRef, act: Act): string => `${node}/${name}.${act}.json`;
const getKey = (copy: CopyRef, act: Act): string => DATABASE_COPIES_PREFIX + getName(copy, act);

/** Where a record belongs below `DATABASE_COPIES_PREFIX`. */
export const getCopyRecordName = (record: CopyRecord): string =>
  getName(record, record.format === 'ledgerhold/database-copy/1' ? 'created' : 'removed');

/** The copies of one node, or of all. It takes one listing, and reads no record. */
export async function listDatabaseCopies(vault: Vault, node?: string): Promise<ListedCopy[]> {
  const objects = await Array.fromAsync(vault.list(DATABASE_COPIES_PREFIX + (node === undefined ? '' : `${node}/`)));
  const times = new Map(objects.map(({ key, modifiedAt }) => [key, modifiedAt]));

  return [...times.keys()].flatMap((key) => {
    const [, owner, name] = /([^/]+)\/([^/]+)\.created\.json$/.exec(key) ?? [];
    if (owner === undefined || name === undefined) return [];
    return { node: owner, name, removedAt: times.get(getKey({ node: owner, name }, 'removed')) };
  });
}

export const isCopyRemoved = async (vault: Vault, copy: CopyRef): Promise<boolean> =>
  (await vault.stat(getKey(copy, 'removed'))) !== undefined;

function requireInPlace<T extends CopyRecord>(key: string, document: Document<T> | undefined): Document<T> {
  if (document !== undefined && key === DATABASE_COPIES_PREFIX + getCopyRecordName(document.value)) return document;
  throw new NotADocument(`${key} is missing or moved`);
}

/** Rejects with `NotADocument` if the record cannot be read. */
export async function readDatabaseCopy(vault: Vault, copy: CopyRef): Promise<Document<DatabaseCopy>> {
  const key = getKey(copy, 'created');
  return requireInPlace(key, await readDocument(vault, key, DatabaseCopy));
}

/** The copies of one node or of all that are not removed, oldest first. Rejects like `readDatabaseCopy`. */
export async function readOpenCopies(vault: Vault, node?: string): Promise<DatabaseCopy[]> {
  const open = (await listDatabaseCopies(vault, node)).filter(({ removedAt }) => removedAt === undefined);
  const copies = await mapConcurrent(open, async (each) => (await readDatabaseCopy(vault, each)).value);
  return copies.sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
}

export interface RecordedCopy {
  readonly copy: DatabaseCopy;
  /** Undefined while the copy exists. */
  readonly removal: CopyRemoval | undefined;
  /** Whether trusted keys have signed its records. */
  readonly isTrusted: boolean;
}

/** Every copy of one node or of all, oldest first. Rejects like `readDatabaseCopy`. */
export async function readCopyHistory(vault: Vault, trust: Trust, node?: string): Promise<RecordedCopy[]> {
  const history = await mapConcurrent(await listDatabaseCopies(vault, node), async (listed): Promise<RecordedCopy> => {
    const created = await readDatabaseCopy(vault, listed);
    const isTrusted = await isSignedByTrustedKey(vault, trust, created);
    if (listed.removedAt === undefined) return { copy: created.value, removal: undefined, isTrusted };

    const key = getKey(listed, 'removed');
    const removed = requireInPlace(key, await readDocument(vault, key, CopyRemoval));
    const areBothTrusted = isTrusted && (await isSignedByTrustedKey(vault, trust, removed));
    return { copy: created.value, removal: removed.value, isTrusted: areBothTrusted };
  });
  return history.sort((a, b) => Date.parse(a.copy.at) - Date.parse(b.copy.at));
}

/** Resolves to undefined if another copy has the name. */
export async function recordDatabaseCopy(
  { vault, signer }: Omit<SigningPorts, 'clock'>,
  copy: Omit<DatabaseCopy, 'format' | 'signer'>,
): Promise<DatabaseCopy | undefined> {
  const fingerprint = await storeSignerPublicKey(vault, signer);
  const record = DatabaseCopy.parse({ format: 'ledgerhold/database-copy/1', ...copy, signer: fingerprint });
  const { won } = await putSigned(vault, signer, getKey(record, 'created'), record);
  return won ? record : undefined;
}

export interface CopyRemovalPorts extends SigningPorts {
  readonly network: NetworkName;
  readonly copyJanitor: CopyJanitor;
}

/** Deletes what exists of a copy. Resolves to the databases that remain: then call it again later. */
export async function deleteCopyParts(
  { vault, copyJanitor }: CopyRemovalPorts,
  copy: CopyRef,
): Promise<readonly string[]> {
  // The store gives the record its time, so whoever writes one cannot make an older database part of a copy.
  const key = getKey(copy, 'created');
  const created = await vault.stat(key);
  if (created === undefined) throw new NoSuchKey(key);

  return copyJanitor.remove(copy.name, created.modifiedAt);
}

/** Like `deleteCopyParts`, and records the removal once nothing remains. */
export async function removeDatabaseCopy(
  ports: CopyRemovalPorts,
  copy: CopyRef,
  by: string,
): Promise<readonly string[]> {
  const { vault, network, signer, clock } = ports;
  const remaining = await deleteCopyParts(ports, copy);
  if (remaining.length > 0) return remaining;

  const removal: CopyRemoval = {
    format: 'ledgerhold/database-copy-removal/1',
    network,
    node: NodeName.parse(copy.node),
    name: copy.name,
    by,
    at: toInstant(clock.now()),
    signer: await storeSignerPublicKey(vault, signer),
  };
  await putSigned(vault, signer, getKey(copy, 'removed'), removal);
  return [];
}
