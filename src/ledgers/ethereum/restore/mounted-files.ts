import { closeSync, openSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { MAX_NODE_FILE_BYTES } from '#core/chain/identity.ts';
import { getErrorMessage, tryOrUndefined } from '#core/errors.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { resolveLinks } from '#io/system/links.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import { deriveNodeId } from '#protocols/ethereum/nodes/node-id.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { isWithin, type Mounts } from '#protocols/ethereum/restore/mounts.ts';

// Nothing shows which files a start script has read. It can read only what its service mounts, so every small file there
// counts, except what a program writes while it runs, and the secrets of others: a vault keeps every version.

export interface MountSearch {
  readonly client: Client;
  readonly mounts: Mounts;
  /** The node's data directory on this machine. Undefined if it is not known. */
  readonly datadir: string | undefined;
  /** The folder of the config, which has Ledgerhold's own keys. */
  readonly configFolder: string;
  /** The node's own key on this machine. */
  readonly keyFile?: string | undefined;
  /** Gets an absolute path. */
  readonly isBackedUp: (path: string) => boolean;
}

export interface MountedFiles {
  /** The entries for `restore.files` that cover the files without a backup. */
  readonly paths: readonly string[];
  /** What a start script may read, and no entry can cover. */
  readonly leftOut: readonly { readonly path: string; readonly why: string }[];
}

interface Inspected extends MountedFiles {
  readonly bytes: number;
  /** Everything in it may be stored, so the folder around it can be one entry. */
  readonly isPlain: boolean;
}

const IGNORED: Inspected = { paths: [], leftOut: [], bytes: 0, isPlain: true };
const EXCLUDED: Inspected = { ...IGNORED, isPlain: false };
const leaveOut = (path: string, why: string): Inspected => ({ ...EXCLUDED, leftOut: [{ path, why }] });

/** Every machine has its own. */
const SYSTEM_PATH =
  /^\/(?:$|(?:proc|sys|dev|lib|usr\/(?:share|lib)|etc\/(?:localtime|timezone|passwd|group|hosts|resolv\.conf|ssl\/certs))(?:\/|$))/;

/** Other programs keep their files there, and most of those do not last. */
const SHARED_FOLDER = /^\/(?:etc|home|root|run|tmp|usr|var(?:\/(?:lib|run|tmp))?)$/;

/** A folder with one of these belongs to a person. */
const HOME_FILES = ['.bash_history', '.bashrc', '.profile', '.zshrc'];

const LOGIN_PATH = /\/\.(?:aws|azure|config\/gcloud|docker\/config\.json|git-credentials|gnupg|kube|netrc|ssh)(?:\/|$)/;

/** The usual names of a node's key. Other secrets, such as that for the Engine API, have the same form. */
export const KEY_NAMES = ['key', 'key.priv', 'nodekey'];

/** Such as `nodekey2` and `validator-3.key`, where one folder has the keys of several nodes. */
export const isNumberedKeyName = (name: string): boolean =>
  /\d/.test(name) && /key|node|validator|\.priv$/i.test(name) && !/account|engine|jwt/i.test(name);

const OUTPUT_NAME =
  /^(?:logs?|\.git|lost\+found|\.ledgerhold-.*|slashprotection)$|\.log(?:[.-]|$)|\.(?:lock|out|pid|swp|tmp)$|\.(?:db|sqlite3?)(?:-(?:journal|shm|wal))?$|(?:^|\.)replaced-/;

/** Keeps a folder for logs or data in a repository. */
const GIT_PLACEHOLDER = /\/\.git(?:ignore|keep)$/;

/** LevelDB, Pebble, RocksDB and geth's folder for old blocks have one of these. */
const DATABASE_LOCKS = ['LOCK', 'FLOCK'];

/** What a client writes into its data directory, besides its database. */
const CLIENT_OUTPUT = /^(?:history|raft-.*|quorum-raft-state|fastsync|uploads|txpool\.dump|besu\.(?:ports|networks))$/;

/** Leaves room for the files that options name, because `restore.files` takes 50. */
const MAX_ENTRIES = 30;
const MAX_INSPECTED_FILES = 2000;

/** One spelling for each folder. A link to a file stays, because the node needs that name too. */
function toCanonicalPath(path: string): string {
  const isFolder = tryOrUndefined(() => statSync(path).isDirectory()) === true;
  return isFolder ? resolveLinks(path) : join(resolveLinks(dirname(path)), basename(path));
}

/** Whether `path` is `entry` or lies below it, however their folders are spelled. Both are absolute. */
export const coversPath = (entry: string, path: string): boolean =>
  isWithin(entry, path) || isWithin(toCanonicalPath(entry), toCanonicalPath(path));

/** The files of this machine that the start script of a service may need. */
export function findMountedFiles(search: MountSearch): MountedFiles {
  const spellings = Object.values(search.mounts).map((source) => resolve(source));
  const sources = [...Map.groupBy(spellings, toCanonicalPath)]
    .filter(([canonical, same]) => ![canonical, ...same].some((path) => SYSTEM_PATH.test(path)))
    .flatMap(([, same]) => same.slice(0, 1));
  const outermost = sources.filter((source) => !sources.some((other) => other !== source && coversPath(other, source)));
  // A folder that is left out, such as that of the config, may have another mount or the data directory in it.
  const ordered = [...outermost, ...sources.filter((source) => !outermost.includes(source))];
  const { datadir } = search;
  if (datadir !== undefined && outermost.some((source) => coversPath(source, datadir))) ordered.push(resolve(datadir));

  const paths: string[] = [];
  const leftOut = new Map<string, string>();
  for (const source of ordered) {
    let found = inspectMount(search, source);
    const added = found.paths.filter((path) => !paths.some((earlier) => coversPath(earlier, path)));

    if (paths.length + added.length > MAX_ENTRIES) found = leaveOut(source, 'it has too many files');
    else paths.push(...added);
    for (const { path, why } of found.leftOut) leftOut.set(path, why);
  }
  return { paths, leftOut: Array.from(leftOut, ([path, why]) => ({ path, why })) };
}

function inspectMount(search: MountSearch, source: string): Inspected {
  const { client, keyFile, isBackedUp } = search;
  const datadir = search.datadir && resolveLinks(resolve(search.datadir));
  const configFolder = resolveLinks(search.configFolder);
  const ownId = keyFile === undefined ? undefined : tryOrUndefined(() => readKeyId(keyFile));
  const databaseNames = CLIENT_COMMANDS[client].database.map((path) => path.split('/')[0]);
  let count = 0;

  const inspectFolder = (folder: string, target: string): Inspected => {
    const names = readdirSync(folder).toSorted();
    const isDatadir = target === datadir;
    if (!isDatadir && names.some((name) => HOME_FILES.includes(name))) return refuse(folder, 'it is a home folder');

    const isOtherDatabase = names.some((name) => DATABASE_LOCKS.includes(name) || name === databaseNames[0]);
    if (!isDatadir && isOtherDatabase && !holdsDatadir(target)) return EXCLUDED;

    const parts = names.map((name) => inspect(join(folder, name)));
    const paths = parts.flatMap((part) => part.paths);
    const bytes = parts.reduce((sum, part) => sum + part.bytes, 0);
    // `init` looks before it creates the folder of the config.
    const willGrow = isDatadir || isWithin(target, configFolder);
    const isPlain = !willGrow && bytes <= MAX_NODE_FILE_BYTES && parts.every((part) => part.isPlain);
    const leftOut = parts.flatMap((part) => part.leftOut);
    return { paths: isPlain && paths.length > 0 ? [folder] : paths, leftOut, bytes, isPlain };
  };

  const holdsDatadir = (folder: string): boolean => datadir !== undefined && isWithin(folder, datadir);

  const refuse = (path: string, why: string): Inspected => (isBackedUp(path) ? EXCLUDED : leaveOut(path, why));

  const isOtherKey = (path: string): boolean => {
    const hasKeyName = KEY_NAMES.includes(basename(path)) || isNumberedKeyName(basename(path));
    return ownId !== undefined && hasKeyName && (readKeyId(path) ?? ownId) !== ownId;
  };

  const inspect = (path: string): Inspected => {
    const name = basename(path);
    const hasClientName = databaseNames.includes(name) || CLIENT_OUTPUT.test(name);
    const isOfClient = hasClientName && resolveLinks(dirname(path)) === datadir;

    count += 1;
    if (count > MAX_INSPECTED_FILES || isOfClient || OUTPUT_NAME.test(name)) return EXCLUDED;
    if (SHARED_FOLDER.test(path) || SHARED_FOLDER.test(resolveLinks(path)))
      return refuse(path, 'other programs keep their files there');

    try {
      const stats = statSync(path, { throwIfNoEntry: false });
      if (stats === undefined) return IGNORED;

      const target = realpathSync(path);
      if (target === configFolder) return leaveOut(path, 'it also has Ledgerhold’s own files');
      if (LOGIN_PATH.test(path) || LOGIN_PATH.test(target)) return refuse(path, 'it has a person’s logins');
      if (stats.isDirectory()) return inspectFolder(path, target);
      if (!stats.isFile() || GIT_PLACEHOLDER.test(path)) return IGNORED;
      if (stats.size > MAX_NODE_FILE_BYTES)
        return leaveOut(path, `it has more than ${formatBytes(MAX_NODE_FILE_BYTES)}`);

      // A backup stores a folder whole, or not at all.
      closeSync(openSync(path, 'r'));
      if (isOtherKey(path)) return refuse(path, 'it is the key of another node');

      return { ...IGNORED, paths: isBackedUp(path) ? [] : [path], bytes: stats.size + path.length };
    } catch (error) {
      return refuse(path, `it cannot be read: ${getErrorMessage(error)}`);
    }
  };

  const found = inspect(source);
  return count > MAX_INSPECTED_FILES ? leaveOut(source, 'it has too many files') : found;
}

const readKeyId = (path: string): string | undefined => deriveNodeId(readFileSync(path, 'utf8'));

/** The entries for `restore.files` that cover both. */
export const mergeWithMounted = (named: readonly string[], { paths }: MountedFiles): string[] => [
  ...named.filter((file) => !paths.some((path) => coversPath(path, file))),
  ...paths,
];

export const describeLeftOut = ({ leftOut }: MountedFiles): string =>
  `the node’s service mounts what no backup has: ${leftOut.map(({ path, why }) => `${path} (${why})`).join(', ')}`;

export const LEFT_OUT_REMEDY =
  'If its start script reads files there, add them to `restore.files`, or keep copies of them yourself.';
