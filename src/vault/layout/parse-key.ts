/**
 * Reads the keys that `layout.ts` builds. Users choose the names of nodes, members, slots and components, and may call
 * one `tasks` or `receipts`. So a segment has a meaning only by its position, and no caller searches a key for a word.
 */

import { type Attempt, FORMAT_KEY } from './layout.ts';

/** The objects of one attempt at a slot. */
type AttemptKind = 'artifact' | 'receipt' | 'task' | 'snapshot copy' | 'chunk' | 'other run file' | 'chain run';

/** Numbered by the backup that they are about. */
type BackupRecordKind = 'manifest' | 'tombstone';

type OtherKind =
  // Below `sets/<node>/tombstones/`:
  | 'summary'
  | 'accepted gap'
  | 'retention record'
  // Below `chain/<node>/`:
  | 'chain file'
  | 'chain record'
  | 'genesis'
  | 'genesis check'
  | 'validators'
  // Below `leases/<node>/<slot>/seen/`:
  | 'progress'
  // Below `ledgers/`, except the records about all nodes:
  | 'ledger file'
  | 'format'
  // Its folder says all that there is to know.
  | 'other';

type KeyDetails =
  | { readonly kind: AttemptKind; readonly attempt: Attempt }
  | { readonly kind: BackupRecordKind; readonly seq: number }
  /** `original` is the key that the object had before `catch-up` set it aside. */
  | { readonly kind: 'fork'; readonly original: string }
  | { readonly kind: OtherKind };

export type KeyKind = KeyDetails['kind'];

export type ParsedKey = KeyDetails & {
  /** The first segment. `core/storage/vault-folders.ts` describes each folder. */
  readonly folder: string;
  /** The name of the subfolder, which in most folders is that of a node or member. Undefined if there is none. */
  readonly owner: string | undefined;
  /** A signature has the kind of its document. */
  readonly isSignature: boolean;
};

/** Says what a key is for. It accepts any text, and a folder's prefix too: `isVaultKey` says whether a key is valid. */
export function parseKey(key: string): ParsedKey {
  const [folder = '', owner = '', ...path] = key.split('/');
  const details: KeyDetails = key === FORMAT_KEY ? { kind: 'format' } : parsePath(folder, owner, path);

  return { folder, owner: path.length > 0 ? owner : undefined, isSignature: key.endsWith('.sig'), ...details };
}

export const isKeyOfKind = (key: string, ...kinds: readonly KeyKind[]): boolean => kinds.includes(parseKey(key).kind);

/** The attempt that has stored an object. Undefined if the object belongs to none. */
export function parseAttempt(key: string): Attempt | undefined {
  const parsed = parseKey(key);
  return 'attempt' in parsed ? parsed.attempt : undefined;
}

/** The kinds below `sets/<node>/runs/`. */
export const RUN_KINDS: readonly KeyKind[] = ['artifact', 'receipt', 'task', 'snapshot copy', 'other run file'];

/** The kinds below `sets/<node>/tombstones/`. */
export const RETENTION_KINDS: readonly KeyKind[] = ['tombstone', 'summary', 'accepted gap', 'retention record'];

function parsePath(folder: string, owner: string, path: readonly string[]): KeyDetails {
  if (folder === 'sets') return parseSetsPath(owner, path);
  if (folder === 'chain') return parseChainPath(owner, path);
  if (folder === 'forks') return { kind: 'fork', original: path.join('/') };
  if (folder === 'ledgers' && owner !== 'all') return { kind: 'ledger file' };
  if (folder === 'leases' && getSubfolder(path.slice(1)) === 'seen') return { kind: 'progress' };
  return { kind: 'other' };
}

function parseSetsPath(node: string, [section, ...path]: readonly string[]): KeyDetails {
  if (section === 'manifests') return parseBackupRecord('manifest', path) ?? { kind: 'other' };
  if (section === 'tombstones') return parseTombstonesPath(path);
  if (section === 'pieces') return parseAttemptPath('chunk', node, path);
  if (section === 'runs') return parseAttemptPath(getRunKind(path.slice(2)), node, path);
  return { kind: 'other' };
}

function getRunKind(pathInAttempt: readonly string[]): AttemptKind {
  const subfolder = getSubfolder(pathInAttempt);

  if (subfolder === undefined) return 'artifact';
  if (subfolder === 'receipts') return 'receipt';
  if (subfolder === 'tasks') return 'task';
  if (subfolder === 'copies') return 'snapshot copy';
  return 'other run file';
}

function parseTombstonesPath(path: readonly string[]): KeyDetails {
  if (getSubfolder(path) === 'summaries') return { kind: 'summary' };
  if (path[0]?.startsWith('gap-') === true) return { kind: 'accepted gap' };
  return parseBackupRecord('tombstone', path) ?? { kind: 'retention record' };
}

function parseChainPath(node: string, path: readonly string[]): KeyDetails {
  if (path.length === 1) return { kind: 'chain file' };

  const [section, ...rest] = path;
  if (section === 'manifests') return parseBackupRecord('manifest', rest) ?? { kind: 'other' };
  if (section === 'runs') return parseAttemptPath('chain run', node, rest);
  if (section === 'records') return { kind: 'chain record' };
  if (section === 'genesis' && rest[0] === 'checks') return { kind: 'genesis check' };
  if (section === 'genesis' || section === 'validators') return { kind: section };
  return { kind: 'other' };
}

function parseAttemptPath(kind: AttemptKind, node: string, [slot = '', fence, name]: readonly string[]): KeyDetails {
  return name === undefined ? { kind: 'other' } : { kind, attempt: { node, slot, fence: Number(fence) } };
}

function parseBackupRecord(kind: BackupRecordKind, path: readonly string[]): KeyDetails | undefined {
  const [, digits] = /^(\d{8})(?:\.json|-[^/]+\.sig)$/.exec(path.join('/')) ?? [];
  return digits === undefined ? undefined : { kind, seq: Number(digits) };
}

/** The first segment of a path, unless that is the name of a file. */
const getSubfolder = (path: readonly string[]): string | undefined => (path.length > 1 ? path[0] : undefined);
