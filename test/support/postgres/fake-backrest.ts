import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { buildCommit, buildPrepare, createLogWriter, type FakeRecord, SWITCH } from './log-writer.ts';

const SEGMENT_BYTES = 2 ** 20;
const PAGE_BYTES = 8192;

/** A number is the time of a commit. `damage` must follow another entry. */
export type LogEntry = number | { readonly preparedAt: number } | 'drop database' | 'damage';

/** The contents of a fake WAL archive. A segment is named `timeline:number` and has 1 MiB, so 4096 fill a folder. */
export interface FakeArchive {
  /** `stop`: milliseconds since 1970. */
  readonly backups: readonly { readonly segment: string; readonly stop: number; readonly error?: boolean }[];
  readonly segments: Readonly<Record<string, readonly LogEntry[]>>;
  /** Other files, such as histories. */
  readonly files?: Readonly<Record<string, string>>;
  /** When the files were stored. Default: after all backups. */
  readonly storedAt?: number;
  /** The same for single segments. */
  readonly segmentsStoredAt?: Readonly<Record<string, number>>;
  /** There is a second repository, and its folder is gone. */
  readonly hasLostRepo?: boolean;
  /** When its server was created. Default: `info` names no server. */
  readonly createdAt?: number;
  /** A server that has had the stanza since. Its log has the same files, and it may have the same backups. */
  readonly successor?: { readonly createdAt: number; readonly hasBackups: boolean };
  /** Replaces what `info` answers. */
  readonly info?: unknown;
}

export function formatSegmentName(segment: string): string {
  const [timeline = 0, number = 0] = segment.split(':').map(Number);
  const parts = [timeline, Math.floor(number / 4096), number % 4096];
  return parts.map((part) => part.toString(16).toUpperCase().padStart(8, '0')).join('');
}

function toRecord(entry: LogEntry): FakeRecord {
  if (typeof entry === 'object') return buildPrepare(entry.preparedAt);
  if (entry === 'drop database') return { manager: 4, operation: 0x20, data: Buffer.alloc(12) };
  return entry === 'damage' ? { ...buildCommit(0), link: 8 } : buildCommit(entry);
}

/** A segment that a switch has ended. */
export function buildSegment(segment: string, entries: readonly LogEntry[], size = SEGMENT_BYTES): Buffer {
  const writer = createLogWriter({ first: Number(segment.split(':')[1]), segmentBytes: size, pageBytes: PAGE_BYTES });
  for (const entry of entries) writer.append(toRecord(entry));
  writer.append(SWITCH);
  return writer.segments[0] ?? Buffer.alloc(0);
}

/** Puts a `pgbackrest` into `folder` that answers for every stanza with this archive. */
export async function writeFakeBackrest(folder: string, archive: FakeArchive): Promise<void> {
  const files: Record<string, string | Buffer> = { ...archive.files };
  const storedAt: Record<string, number | undefined> = {};
  for (const [segment, commits] of Object.entries(archive.segments)) {
    const name = formatSegmentName(segment);
    const path = `${name.slice(0, 16)}/${name}-ab.gz`;
    files[path] = gzipSync(buildSegment(segment, commits));
    storedAt[path] = archive.segmentsStoredAt?.[segment];
  }
  const database = { id: 1, 'repo-key': 1 };
  const info = {
    status: { code: 0, message: 'ok' },
    ...(archive.hasLostRepo === true && {
      status: { code: 4, message: 'different across repos' },
      repo: [
        { key: 1, status: { code: 0, message: 'ok' } },
        { key: 2, status: { code: 1, message: 'missing stanza path' } },
      ],
    }),
    db: [{ ...database, version: '15', 'system-id': archive.createdAt && (archive.createdAt / 1000) * 2 ** 32 }],
    archive: [{ id: '15-1', database, max: Object.keys(archive.segments).map(formatSegmentName).at(-1) ?? null }],
    backup: archive.backups.map(({ segment, stop, error = false }) => ({
      label: `backup-${segment}`,
      error,
      database,
      archive: { start: formatSegmentName(segment), stop: formatSegmentName(segment) },
      lsn: { stop: `0/${(Number(segment.split(':')[1]) * SEGMENT_BYTES + 256).toString(16)}` },
      timestamp: { stop: stop / 1000 },
    })),
  };
  if (archive.successor !== undefined) {
    const { createdAt, hasBackups } = archive.successor;
    const next = { ...database, id: 2 };
    info.db.push({ ...next, version: '15', 'system-id': (createdAt / 1000) * 2 ** 32 });
    info.archive.push(...info.archive.map((log) => ({ ...log, id: '15-2', database: next })));
    if (hasBackups) info.backup.push(...info.backup.map((each) => ({ ...each, label: 'later', database: next })));
  }
  const getTime = (path: string) => (storedAt[path] ?? archive.storedAt ?? Date.UTC(2100, 0)) / 1000;
  const listing = Object.fromEntries(Object.keys(files).map((path) => [path, { type: 'file', time: getTime(path) }]));
  const answers = { info: JSON.stringify(archive.info ?? [info]), listing: JSON.stringify(listing) };
  for (const [path, content] of Object.entries({ ...files, ...answers })) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), content);
  }
  const script = `#!/bin/sh
cd '${folder}'
for last; do :; done
case "$*" in
  *' info '*) cat info ;;
  *' repo-ls '*) cat listing ;;
  *' repo-get '*) cat "\${last#*/15-?/}" ;;
esac
`;
  await writeFile(join(folder, 'pgbackrest'), script, { mode: 0o755 });
}
