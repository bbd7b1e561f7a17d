import { type ColdKey, isDocument } from '#core/storage/thaw.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { DEFAULT_CONCURRENCY, mapConcurrent } from '#io/async/map-concurrent.ts';
import { type CopyProgress, sumSizes } from '../copies/copy-object.ts';
import { createTransferLimit } from '../copies/copy-order.ts';
import { MAX_KEPT_BYTES, MAX_KEPT_OBJECT_BYTES } from '../copies/read-once.ts';
import { hashObject } from '../files/cited-objects.ts';
import { tapStream } from '../transfer/artifact.ts';
import type { Copy } from './branches.ts';
import type { Repair } from './repairs.ts';
import type { Histories } from './versions.ts';

export interface ObjectToTake extends Partial<Repair> {
  readonly key: string;
  /** Only its size was compared. Its digest is compared while it is copied. */
  readonly isUnread?: boolean;
}

export interface CheckContext {
  readonly vault: Vault;
  readonly copy: Copy;
  readonly signal: AbortSignal;
  /** A listing of the vault. It saves a request for each key that the vault has never had. */
  readonly histories?: Histories | undefined;
  readonly progress?: CopyProgress;
}

export interface CheckedObjects {
  readonly take: ObjectToTake[];
  readonly remove: string[];
  /** The keys that are missing or changed in the copy, and their backups. */
  readonly damaged: string[];
  readonly incomplete: string[];
  readonly cold: ColdFile[];
}

/** A file that the vault lacks, and that is cold in the copy. */
export type ColdFile = ColdKey & Pick<Repair, 'backup'>;

/** `damaged` and `cold` describe the copy's object; the other states describe the vault's. */
type ObjectState = 'present' | 'missing' | 'different' | 'damaged' | 'cold';

export const dropRepeatedKeys = (objects: readonly ObjectToTake[]): ObjectToTake[] =>
  [...Map.groupBy(objects, ({ key }) => key).values()].flatMap((same) => same.slice(0, 1));

/** Marks the files that cannot stay in memory until their copy, so that they are downloaded only then. */
export function deferLargeFiles(objects: readonly ObjectToTake[]): ObjectToTake[] {
  // The other half is for the documents.
  let room = MAX_KEPT_BYTES / 2;
  return objects.map((object) => {
    const { size = 0 } = object;
    if (size > Math.min(room, MAX_KEPT_OBJECT_BYTES)) return { ...object, isUnread: true };
    room -= size;
    return object;
  });
}

/** Finds the objects that the vault lacks, and verifies them in the copy. `replaced`: keys that will be free. */
export async function checkObjects(
  context: CheckContext,
  objects: readonly ObjectToTake[],
  replaced: ReadonlySet<string> = new Set(),
): Promise<CheckedObjects> {
  const wanted = dropRepeatedKeys(objects);
  context.progress?.expect(sumSizes(wanted.filter(({ isUnread }) => isUnread !== true)));
  const limit = createTransferLimit(DEFAULT_CONCURRENCY);
  const cold: ColdFile[] = [];
  const check = (object: ObjectToTake): Promise<ObjectState> =>
    checkObject(context, object, replaced).catch((error: unknown) => {
      // A log cannot continue without its documents.
      if (!(error instanceof ColdObject) || isDocument(object.key)) throw error;
      cold.push(...error.objects.map((each) => ({ ...object, ...each })));
      return 'cold';
    });
  const states = await mapConcurrent(wanted, (each) => limit(each, () => check(each)));

  const having = (...some: ObjectState[]) => wanted.filter((_, index) => some.includes(states[index] ?? 'present'));
  const damaged = new Set(having('damaged').map(({ key }) => key));
  return {
    take: await mapConcurrent(having('missing', 'different'), (each) => addSize(context.copy, each)),
    remove: having('different').map(({ key }) => key),
    cold,
    damaged: [...damaged],
    incomplete: [...new Set(objects.flatMap(({ key, backup }) => (damaged.has(key) && backup) || []))],
  };
}

/** A member's store tells a size only by a download. */
async function addSize({ vault, isMember }: Copy, object: ObjectToTake): Promise<ObjectToTake> {
  if (object.size !== undefined || isMember) return object;
  return { ...object, size: (await vault.stat(object.key))?.size ?? 0 };
}

async function checkObject(
  { vault, copy, signal, histories, progress }: CheckContext,
  { key, sha256, size, isUnread = false }: ObjectToTake,
  replaced: ReadonlySet<string>,
): Promise<ObjectState> {
  signal.throwIfAborted();
  const mayExist = !replaced.has(key) && histories?.has(key) !== false;
  const own = mayExist ? await vault.stat(key) : undefined;
  const exists = own !== undefined;
  if (sha256 === undefined) return exists ? 'present' : 'missing';

  if (isUnread && !exists) return checkWithoutReading(copy, key, size);

  const isIntactIn = async (place: Vault): Promise<boolean> => {
    const read: Vault['read'] = (...args) => tapStream(place.read(...args), ({ length }) => progress?.advance(length));
    return (await hashObject({ read }, key, signal)) === sha256;
  };
  if (own?.isArchived === true && own.size === (size ?? own.size)) return 'present';
  if (exists && (await isIntactIn(vault))) return 'present';
  if (!(await isIntactIn(copy.vault))) return 'damaged';
  return exists ? 'different' : 'missing';
}

async function checkWithoutReading(copy: Copy, key: string, size: number | undefined): Promise<ObjectState> {
  if (copy.isMember) return 'missing';
  const stored = await copy.vault.stat(key);
  if (stored === undefined || stored.size !== size) return 'damaged';

  // Rejects if the file is cold, before anything is copied.
  if (stored.isArchived ?? stored.mayBeArchived) await Array.fromAsync(copy.vault.read(key, { start: 0, end: 0 }));
  return 'missing';
}
