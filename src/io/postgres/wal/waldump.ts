import type { ListedCommit, LogStop } from '#core/restore/log-stop.ts';
import { formatLsn, parseLsn } from '#core/restore/lsn.ts';
import { quoteShellArg as quote } from '#core/text/shell-quote.ts';
import { LONG_TIMEOUT_SECONDS } from './repository.ts';
import type { ServerShell } from './server-shell.ts';
import { parseSegmentStart } from './timelines.ts';

// Asks `pg_waldump` where an archived log first passes a time. It shares no code with our reader of the log.

export interface WaldumpRequest {
  readonly stanza: string;
  /** A data folder of this server, whose control file `pgbackrest archive-get` reads. */
  readonly data: string;
  /** The folder of the server's programs. */
  readonly tools: string;
  /** Consecutive segments, oldest first. */
  readonly names: readonly string[];
  readonly segmentBytes: number;
  /** Commits before this position are left out. */
  readonly fromLsn: number;
  /** Milliseconds since 1970. */
  readonly time: number;
}

/** The server's temporary folder holds this much of the log at once, and at least two segments. */
const BATCH_BYTES = 128 * 2 ** 20;

/** Rejects with `ServerCommandFailed`. `onBatch` gets the number of segments that were read before it. */
export async function findStopWithWaldump(
  shell: ServerShell,
  request: WaldumpRequest,
  onBatch: (done: number) => void = () => {},
): Promise<LogStop> {
  const { names, segmentBytes } = request;
  const largestStep = Math.max(1, BATCH_BYTES / segmentBytes - 1);
  let lastWanted: ListedCommit | undefined;

  // Each batch begins with the last segment of the one before, because a record can cross from one into the next.
  for (let first = 0; ; first += largestStep) {
    onBatch(first);
    const batch = names.slice(first, first + largestStep + 1);
    const answer = parseAnswer(await shell(formatScript(request, batch), LONG_TIMEOUT_SECONDS));
    lastWanted = answer.lastWanted ?? lastWanted;

    const isLast = first + batch.length >= names.length;
    if (isLast || answer.firstLater !== undefined || answer.unread !== undefined) return { ...answer, lastWanted };
  }
}

/** Times and padded positions are compared as text. A busy log has millions of commits, so only three lines leave the server. */
const FILTER = String.raw`
/^rmgr: / {
  isPrepare = $0 ~ /desc: PREPARE gid /
  if (later != "" || (!isPrepare && $0 !~ /desc: (COMMIT|ABORT)(_PREPARED [0-9]+:)? [0-9]/)) next
  match($0, /lsn: [0-9A-F]+\/[0-9A-F]+/); lsn = substr($0, RSTART + 5, RLENGTH - 5)
  if (sprintf("%17s", lsn) < sprintf("%17s", from)) next
  if (isPrepare) { match($0, /desc: PREPARE gid .*: [0-9][0-9][0-9][0-9]-[0-9]/); $0 = substr($0, RSTART + RLENGTH - 6) }
  match($0, /[0-9]+-[0-9]+-[0-9]+ [0-9:.]+/); at = substr($0, RSTART, RLENGTH)
  if (at > time) { if (!isPrepare) later = lsn " " at }
  else if ($0 !~ /desc: ABORT [0-9]/) wanted = lsn " " at
  next
}
/^status 0$/ { isRead = 1; next }
NF > 0 && !/^status |first record is after/ { message = $0 }
END {
  if (wanted != "") print "wanted " wanted
  if (later != "") print "later " later
  else if (isRead && missing == "") print "end"
  else print "unread " (isRead ? missing : message)
}`;

/** `pg_waldump` reads the files of one timeline, so all get the name of the last. */
function formatScript({ stanza, data, tools, segmentBytes, fromLsn, time }: WaldumpRequest, names: readonly string[]) {
  const timeline = names.at(-1)?.slice(0, 8) ?? '';
  const start = parseSegmentStart(names[0] ?? '', segmentBytes);
  const files = names.map((name, index) => `${name}:${formatLsn(start + (index + 1) * segmentBytes)}`);
  const get = `pgbackrest --stanza=${stanza} --pg1-path=${quote(data)} --no-archive-async --log-level-console=error archive-get`;
  const dump = `${quote(`${tools}/pg_waldump`)} -p "$folder" -t ${Number.parseInt(timeline, 16)} -r Transaction`;
  const stamp = new Date(time).toISOString().replace('T', ' ').replace('Z', '000');
  const from = formatLsn(fromLsn).replace(/(?<=\/).*/, (low) => low.padStart(8, '0'));

  return `export LC_ALL=C TZ=UTC
folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT; end=; missing=
for file in ${files.join(' ')}; do
  name=\${file%:*}
  if ! said=$(${get} "$name" "$folder/${timeline}\${name#????????}" 2>&1); then
    missing="pgBackRest cannot get $name"; break
  fi
  end=\${file#*:}
done
if [ -z "$end" ]; then echo "unread $missing: $said" | head -n 1; else
  { status=0; ${dump} -s ${formatLsn(start)} -e "$end" 2> "$folder/errors" || status=$?; cat "$folder/errors"; echo "status $status"; } |
    awk -v from=${from} -v time='${stamp}' -v missing="$missing" '${FILTER}'
fi`;
}

function parseAnswer(output: string): LogStop {
  const findCommit = (word: string): ListedCommit | undefined => {
    const [, lsn, day, time] = new RegExp(`^${word} (\\S+) (\\S+) (\\S+)$`, 'm').exec(output) ?? [];
    return lsn === undefined ? undefined : { lsn: formatLsn(parseLsn(lsn)), at: `${day}T${time}Z` };
  };
  const firstLater = findCommit('later');
  const isRead = firstLater !== undefined || /^end$/m.test(output);
  const unread = isRead ? undefined : (/^unread (.+)/m.exec(output)?.[1] ?? 'pg_waldump has given no answer');
  return { firstLater, lastWanted: findCommit('wanted'), unread };
}
