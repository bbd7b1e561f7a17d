/** Folders that macOS, Windows, Linux and NAS systems create on a disk or share. */
const FOLDERS = [
  String.raw`\.(?:Spotlight-V100|Trashes|Trash-\d+|fseventsd|TemporaryItems|DocumentRevisions-V100|Apple(?:Double|DB|Desktop))`,
  String.raw`System Volume Information|\$RECYCLE\.BIN|__MACOSX|\.zfs|[.#~]snapshot`,
  String.raw`@eaDir|#recycle|@Recycle|@Recently-Snapshot|\.@__thumb`,
];

/** Their files. `._NAME` and `NAME:Zone.Identifier` hold the attributes of the file NAME. */
const FILES = [
  String.raw`\.DS_Store|\.localized|\.apdisk|\._[^/]+|\.nfs[0-9a-f]+`,
  String.raw`[Dd]esktop\.ini|[Tt]humbs\.db|[^/]+:Zone\.Identifier`,
];

const SYSTEM_PATH = new RegExp(`(?:^|/)(?:(?:${FOLDERS.join('|')})(?:/|$)|(?:${FILES.join('|')})$)`);

/** Whether an operating system has created this path, or a folder above it. */
export const isSystemPath = (path: string): boolean => SYSTEM_PATH.test(path);
