import { defineError } from '#core/errors.ts';
import { NoSuchKey, type ObjectVersion, type Vault, type VaultVersions } from '#core/vault.ts';
import { memoizeSuccesses } from '#io/async/memoize.ts';
import { assertValidKey, assertValidPrefix } from '../layout/keys.ts';
import { forwardVault } from './forward.ts';
import { readSmallObject } from './get-small.ts';
import { hasObjects } from './listing.ts';

export const VaultReadOnly = defineError('VaultReadOnly', 'refused', (url: string, asOf?: string) =>
  asOf === undefined
    ? [
        `${url} is a copy that is only read`,
        'Back up into a vault of your own. To replace a lost operator, see docs/restore-chain.md.',
      ]
    : [
        `${url} is read as of ${asOf}, so nothing is written or deleted there`,
        'Back up into a new vault, with a new signing key: see docs/attack.md.',
      ],
);

export function viewVaultReadOnly(vault: Vault, asOf?: string): Vault {
  const refuse = () => Promise.reject(new VaultReadOnly(vault.url, asOf));
  return { ...forwardVault(vault), putOnce: refuse, writeOnce: refuse };
}

/** The bucket behind a view of `viewVaultAsOf`, and the view's time. For any other vault, the vault itself. */
export const unwrapAsOf = (vault: Vault | VaultAsOf): Pick<VaultAsOf, 'bucket'> & Partial<VaultAsOf> =>
  'bucket' in vault ? vault : { bucket: vault };

interface VaultAsOf extends Vault {
  readonly bucket: Vault;
  readonly asOf: string;
}

type Reader = Pick<Vault, 'stat' | 'read' | 'list'>;

/**
 * A read-only view of a bucket as it was just before `asOf`. Whoever has stolen the signing key can sign any date, but
 * the store itself dates each write. If the bucket's versions cannot be listed, the view has the current objects from
 * before that time, and `warn` is told.
 */
export function viewVaultAsOf(vault: Vault, asOf: string, warn?: (message: string) => void): Vault {
  const time = Date.parse(asOf);
  const chooseReader = async (): Promise<Reader> => {
    if (vault.versions !== undefined && (await vault.versions.canList()))
      return createVersionReader(vault.versions, time);
    // A wrong address or login is reported as that.
    await hasObjects(vault, '');
    const needs = vault.versions === undefined ? 'only S3 buckets allow that' : 'that needs s3:ListBucketVersions';
    warn?.(`the versions of ${vault.url} cannot be listed (${needs}): files deleted or overwritten since are missing`);
    return createCurrentReader(vault, time);
  };
  const openReader = memoizeSuccesses<void, Reader>(chooseReader);
  const { versions: _, ...readOnly } = viewVaultReadOnly(vault, asOf);
  const view: VaultAsOf = {
    ...readOnly,
    bucket: vault,
    asOf,
    get: (key, limit) => readSmallObject(view.read, key, limit),
    stat: async (key) => (await openReader()).stat(key),
    async *read(...args) {
      yield* (await openReader()).read(...args);
    },
    async *list(...args) {
      yield* (await openReader()).list(...args);
    },
  };
  return view;
}

function createCurrentReader(vault: Vault, time: number): Reader {
  const stat: Reader['stat'] = async (key) => {
    const object = await vault.stat(key);
    return object !== undefined && object.modifiedAt.getTime() < time ? object : undefined;
  };
  return {
    stat,
    async *read(key, range, options) {
      if ((await stat(key)) === undefined) throw new NoSuchKey(key);
      yield* vault.read(key, range, options);
    },
    async *list(prefix, startAfter) {
      for await (const object of vault.list(prefix, startAfter)) if (object.modifiedAt.getTime() < time) yield object;
    },
  };
}

/** The first keys under a prefix. With `last`, more keys may follow that one. */
interface Page {
  readonly objects: readonly ObjectVersion[];
  readonly last?: string;
}

/** One request lists 1,000 versions, and after an attack most keys have two. */
const KEYS_PER_PAGE = 490;

/** Each read needs a version's id. The past does not change, so listed pages are kept, and most reads need no listing. */
function createVersionReader(versions: VaultVersions, time: number): Reader {
  const pick = (history: readonly ObjectVersion[]): ObjectVersion[] => {
    const version = history.find(({ modifiedAt }) => modifiedAt.getTime() < time);
    return version === undefined || version.isDeleteMarker ? [] : [version];
  };
  const readPage = memoizeSuccesses(async (prefix: string): Promise<Page> => {
    const objects: ObjectVersion[] = [];
    let keys = 0;
    for await (const history of versions.list(prefix)) {
      objects.push(...pick(history.versions));
      if (++keys === KEYS_PER_PAGE) return { objects, last: history.key };
    }
    return { objects };
  });
  async function* list(prefix: string, startAfter = ''): AsyncGenerator<ObjectVersion> {
    assertValidPrefix(prefix);
    let page = await readPage('');
    const endsEarly = ({ last }: Page) => last !== undefined && (last < prefix || last.startsWith(prefix));
    // Narrows the listed prefix to the shortest one that skips the keys of the page before.
    for (let listed = ''; endsEarly(page) && listed !== prefix; page = await readPage(listed))
      listed = prefix.slice(0, countCommonCharacters(prefix, page.last ?? '') + 1);
    yield* page.objects.filter(({ key }) => key.startsWith(prefix) && key > startAfter);
    if (!endsEarly(page)) return;
    const { last = '' } = page;
    for await (const history of versions.list(prefix, last > startAfter ? last : startAfter))
      yield* pick(history.versions);
  }
  const stat = async (key: string): Promise<ObjectVersion | undefined> => {
    assertValidKey(key);
    const { value: first } = await list(key).next();
    return first?.key === key ? first : undefined;
  };
  return {
    list,
    stat,
    async *read(key, range) {
      const version = await stat(key);
      if (version === undefined) throw new NoSuchKey(key);
      yield* versions.read(version, range);
    },
  };
}

function countCommonCharacters(one: string, other: string): number {
  let count = 0;
  while (count < one.length && one[count] === other[count]) count += 1;
  return count;
}
