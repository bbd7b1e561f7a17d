import { createHash } from 'node:crypto';
import type { Checkpoint } from '../../core/checkpoint.ts';
import { Instant, Sha256 } from '../../core/names.ts';
import type { StoredObject, Vault } from '../../core/vault.ts';
import {
  chainManifestsPrefix,
  chainPrefix,
  deliveriesPrefix,
  manifestsPrefix,
  proofsPrefix,
  tombstonesPrefix,
} from '../layout.ts';
import { nodesIn } from '../manifests.ts';
import { sideBySide } from '../side-by-side.ts';

/** All documents that a complete proof reads, as they were listed once. */
export interface Listing {
  /** The vault. It answers from this listing what is in it. */
  readonly vault: Vault;
  /** In the order of their keys. */
  readonly objects: readonly StoredObject[];
}

/**
 * Lists the documents of a vault. The vault may grow meanwhile, so whatever cites others is listed before them: what a
 * listed document cites is listed too.
 */
export async function listDocuments(vault: Vault): Promise<Listing> {
  const objects: StoredObject[] = [];
  const read = async (prefix: string, after?: string, end?: string): Promise<void> => {
    for await (const each of vault.list(prefix, after)) {
      if (end !== undefined && each.key > end) return;
      objects.push(each);
    }
  };
  const readAll = (prefixes: readonly string[]) => sideBySide(prefixes, (prefix) => read(prefix));
  await readAll(['leases/', 'drills/', ...(await nodesIn(vault, 'proofs')).map(proofsPrefix)]);
  await readAll((await nodesIn(vault, 'deliveries')).map(deliveriesPrefix));
  const [nodes, chains] = [await nodesIn(vault), await nodesIn(vault, 'chain')];
  await readAll(['members/', ...nodes.map(tombstonesPrefix)]);
  await readAll([...nodes.map(manifestsPrefix), ...chains.map(chainManifestsPrefix)]);
  await sideBySide(chains, async (node) => {
    const [all, manifests] = [chainPrefix(node), chainManifestsPrefix(node)];
    await read(all, undefined, manifests);
    // '0' is the byte after '/', so this skips the manifests.
    await read(all, `${manifests.slice(0, -1)}0`);
  });
  objects.sort((a, b) => (a.key < b.key ? -1 : 1));
  return { vault: answering(vault, objects), objects };
}

const LISTED = /^(leases|drills|members|deliveries|proofs|chain)\/|^sets\/[^/]+\/(manifests|tombstones)\//;

function answering(vault: Vault, objects: readonly StoredObject[]): Vault {
  /** The first object whose key is not before `key`. */
  const placeOf = (key: string): number => {
    let [low, high] = [0, objects.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((objects[middle]?.key ?? '') < key) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  async function* list(prefix: string, startAfter = ''): AsyncGenerator<StoredObject> {
    for (let at = placeOf(startAfter > prefix ? startAfter : prefix); at < objects.length; at += 1) {
      const object = objects[at];
      if (object?.key.startsWith(prefix) !== true) {
        if ((object?.key ?? '') > prefix) return;
        continue;
      }
      if (object.key > startAfter) yield object;
    }
  }
  return {
    url: vault.url,
    putOnce: (...given) => vault.putOnce(...given),
    writeOnce: (...given) => vault.writeOnce(...given),
    get: (...given) => vault.get(...given),
    read: (...given) => vault.read(...given),
    stat: (...given) => vault.stat(...given),
    list: (prefix, startAfter) => (LISTED.test(prefix) ? list(prefix, startAfter) : vault.list(prefix, startAfter)),
  };
}

/** Names, sizes and times of the documents up to the time `upTo`; default: of all. */
export function digestOf({ objects }: Pick<Listing, 'objects'>, upTo?: string): Checkpoint['listed'] | undefined {
  const newest = () => objects.reduce((last, { modifiedAt }) => Math.max(last, modifiedAt.getTime()), 0);
  const last = upTo === undefined ? newest() : Date.parse(upTo);
  const hash = createHash('sha256');
  let count = 0;
  for (const { key, size, modifiedAt } of objects) {
    if (modifiedAt.getTime() > last) continue;
    count += 1;
    hash.update(`${key} ${size} ${modifiedAt.toISOString()}\n`);
  }
  if (count === 0) return undefined;
  return {
    upTo: Instant.parse(new Date(last).toISOString()),
    objects: count,
    sha256: Sha256.parse(hash.digest('hex')),
  };
}
