import { quoteShellArg as quote } from '#core/text/shell-quote.ts';
import type { ServerShell } from './server-shell.ts';

// Renames the old server's files, so that neither a restore nor its replay of the log writes into them.

/** All that a restore and its replay may write. */
export interface ServerPlaces {
  readonly major: string;
  readonly data: string;
  /** The targets of the data folder's links, such as `pg_wal`. */
  readonly links: readonly string[];
  /** The locations of tablespaces. Those that the present data folder links to are always included. */
  readonly tablespaces: readonly string[];
}

/** A file or folder that holds anything. */
export interface OldPlace {
  readonly kind: 'data' | 'link' | 'tablespace';
  /** With all links resolved. */
  readonly path: string;
  /** The first free number for `PATH.before-restore-N`. */
  readonly number: number;
  /** It is this user's, it is no mount point, and the folder above it is writable. */
  readonly canRename: boolean;
  /** A running PostgreSQL has this tablespace. */
  readonly isUsed: boolean;
}

/** Sets `$n` to the first number with which `$p` can be set aside. */
export const FIND_FREE_NUMBER = 'n=1; while [ -e "$p.before-restore-$n" ]; do n=$((n + 1)); done';

/** Every process of PostgreSQL has its data folder as its working folder. */
const DESCRIBE_PLACES = `describe() {
  kind=$1; shift
  for p; do
    if [ ! -e "$p" ] || [ -z "$(ls -A "$p" 2>&1)" ]; then continue; fi
    p=$(readlink -f "$p"); flags=; ${FIND_FREE_NUMBER}
    if [ ! -O "$p" ] || [ ! -w "$(dirname "$p")" ] || mountpoint -q "$p"; then flags=fixed; fi
    for link in /proc/[0-9]*/cwd/pg_tblspc/*; do
      if [ "$link/\${p##*/}" -ef "$p" ] && grep -qs ^post "\${link%/cwd/*}/comm"; then flags="$flags used"; break; fi
    done
    printf '%s %s\\0%s\\0%s\\0' "$kind" "$flags" "$n" "$p"
  done
}`;

/** Leaves out a place that lies in another one. The data folder is last, because its links lead to the others. */
export async function listOldPlaces(shell: ServerShell, places: ServerPlaces): Promise<OldPlace[]> {
  const { major, data, links, tablespaces } = places;
  // Servers of other versions may share a tablespace's location. The pattern must not match what was set aside.
  const locations = [...tablespaces.map(quote), `${quote(data)}/pg_tblspc/*`];
  const output = await shell(`${DESCRIBE_PLACES}
describe tablespace ${locations.map((location) => `${location}/PG_${major}_?????????`).join(' ')}
describe link ${links.map(quote).join(' ')}
describe data ${quote(data)}`);

  const found = new Map<string, OldPlace>();
  for (const [, kind, flags = '', number, path = ''] of output.matchAll(/(\w+) ([^\0]*)\0(\d+)\0([^\0]+)\0/g))
    found.set(path, {
      kind: kind === 'data' || kind === 'link' ? kind : 'tablespace',
      path,
      number: Number(number),
      canRename: !flags.includes('fixed'),
      isUsed: flags.includes('used'),
    });

  const all = [...found.values()];
  return all.filter(({ path }) => !all.some((outer) => path.startsWith(`${outer.path}/`)));
}

/** For an interrupted restore, which may have had another plan. Only the tablespaces that it links to are its own. */
export async function listUnlinkedTablespaces(shell: ServerShell, places: ServerPlaces): Promise<OldPlace[]> {
  const own = await listOldPlaces(shell, { ...places, tablespaces: [] });
  const all = await listOldPlaces(shell, places);
  return all.filter(({ path }) => !own.some((each) => each.path === path));
}

const getKeptPath = ({ path, number }: OldPlace): string => `${path}.before-restore-${number}`;

/**
 * Renames the places. Resolves to the path of the script that takes this back, unless the data folder was empty. The
 * script is written first, and continued after an interruption, so it knows every rename.
 */
export async function setAside(shell: ServerShell, places: readonly OldPlace[]): Promise<string | undefined> {
  const data = places.find(({ kind }) => kind === 'data');
  const undoFile = data && (await writeUndoScript(shell, data, places));

  const lines = places.flatMap((place) => {
    const path = quote(place.path);
    const kept = quote(getKeptPath(place));
    // A link to a folder must stay valid. An empty folder in a location would refuse a later `CREATE TABLESPACE`.
    const refill = place.kind === 'tablespace' ? [] : [`if [ -d ${kept} ]; then mkdir -m 700 ${path}; fi`];
    return [`mv ${path} ${kept}`, ...refill];
  });
  await shell(lines.join('\n'));
  return undoFile;
}

async function writeUndoScript(shell: ServerShell, data: OldPlace, places: readonly OldPlace[]): Promise<string> {
  const file = `${data.path}.undo-restore-${data.number}`;
  const header = `# Gives PostgreSQL the files that it had before a recovery. The restored ones are kept as NAME.undone-N.
set -e
data=${quote(data.path)} kept=${quote(getKeptPath(data))}
if [ ! -d "$kept" ]; then echo "Nothing was changed: $kept does not exist." >&2; exit 1; fi
if kill -0 "$(head -n 1 "$data/postmaster.pid")"; then echo "Stop PostgreSQL in $data first."; exit 1; fi 2>/dev/null
put_back() {
  if [ ! -e "$2" ]; then return; fi
  n=1; while [ -e "$1.undone-$n" ]; do n=$((n + 1)); done
  if [ -e "$1" ]; then mv "$1" "$1.undone-$n"; fi
  mv "$2" "$1"; echo "$1 is back."
}`;
  const lines = places.map((place) => `put_back ${quote(place.path)} ${quote(getKeptPath(place))}`);

  await shell(`if [ ! -s ${quote(file)} ]; then printf '%s\\n' ${quote(header)} > ${quote(file)}; fi
printf '%s\\n' ${lines.map(quote).join(' ')} >> ${quote(file)}`);
  return file;
}
