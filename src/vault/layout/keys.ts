import { defineError } from '#core/errors.ts';
import { isSystemPath } from '#core/storage/system-files.ts';

/** Folders in a vault that hold no objects: unfinished writes, and `lost+found` of the file system. */
export const UNFINISHED = '.ledgerhold-tmp';
const RESERVED: readonly string[] = [UNFINISHED, 'lost+found'];

/** S3 allows 1024 bytes, of which a bucket's prefix needs some. File systems allow 255 for one name. */
const MAX_KEY = 900;
const MAX_SEGMENT = 255;

const printable = /^[\x20-\x7e]+$/;

/** The key is not valid. All vaults have the same rules, so that each can be copied into any other. */
export const InvalidKey = defineError('InvalidKey', 'usage', (key: string, why: string) => [
  `${JSON.stringify(key)} is not a valid key in a vault: ${why}`,
  'Give a key such as `sets/node/file`.',
]);
export type InvalidKey = InstanceType<typeof InvalidKey>;

/** What is wrong with `key`; undefined if it is valid. Avoids splitting it, because listings check every key. */
function findKeyError(key: string): string | undefined {
  if (key === '') return 'it is empty';
  if (key.length > MAX_KEY) return `it is longer than ${MAX_KEY} characters`;
  if (!printable.test(key)) return 'it has characters that are not printable ASCII';
  if (key.includes('\\')) return 'it has a backslash';
  if (/^\/|\/\/|\/$/.test(key)) return 'it begins or ends with `/`, or has two in a row';
  if (/(?:^|\/)\.\.?(?:\/|$)/.test(key)) return 'it has a `.` or `..` segment';
  if (key.length > MAX_SEGMENT && key.split('/').some((segment) => segment.length > MAX_SEGMENT))
    return `a segment is longer than ${MAX_SEGMENT}`;
  if (isSystemPath(key)) return 'operating systems use this name';
  const reserved = RESERVED.find((name) => key.startsWith(name) && (key[name.length] ?? '/') === '/');
  return reserved && `${reserved} is reserved`;
}

export const isValidKey = (key: string): boolean => findKeyError(key) === undefined;

/** Throws `InvalidKey`. Does not find a key that is also a folder (`a` beside `a/b`): only folder vaults refuse it. */
export function assertValidKey(key: string): void {
  const why = findKeyError(key);
  if (why !== undefined) throw new InvalidKey(key, why);
}

/** Throws `InvalidKey` if no key can start with `prefix`. */
export function assertValidPrefix(prefix: string): void {
  const why = findKeyError(`${prefix}x`);
  if (why !== undefined) throw new InvalidKey(prefix, why);
}
