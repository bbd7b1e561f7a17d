import { createHash } from 'node:crypto';
import { closeSync, mkdirSync, openSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { formatLsn } from '#core/restore/lsn.ts';
import { formatSegmentName } from '#io/postgres/wal/timelines.ts';
import { buildSegment } from '#test/support/postgres/fake-backrest.ts';

const SEGMENT_BYTES = 16 * 2 ** 20;
const PER_FOLDER = 256;
const SEGMENTS_PER_BACKUP = 7 * 1440;
/** Only the newest segments can be read. */
const STORED_SEGMENTS = 3;

const getName = (n: number) =>
  formatSegmentName({ timeline: 1, high: Math.floor(n / PER_FOLDER), low: n % PER_FOLDER });

/** Puts a `pgbackrest` into `folder` whose archive has a segment for each minute until now, and weekly base backups. */
export function writeArchive(folder: string, segments: number, major: number): void {
  const now = Math.floor(Date.now() / 1000);
  const getSeconds = (n: number) => now - (segments - n) * 60;
  mkdirSync(folder, { recursive: true });

  const listing = openSync(join(folder, 'listing'), 'w');
  writeSync(listing, '{".":{"type":"path"}');
  for (let first = 1; first <= segments; first += PER_FOLDER) {
    const entries = Array.from({ length: Math.min(PER_FOLDER, segments + 1 - first) }, (_, offset) => {
      const name = getName(first + offset);
      const path = `${name.slice(0, 16)}/${name}-${createHash('sha1').update(name).digest('hex')}.gz`;
      return `,"${path}":{"type":"file","size":18000,"time":${getSeconds(first + offset)}}`;
    });
    writeSync(listing, entries.join(''));
  }
  writeSync(listing, '}\n');
  closeSync(listing);

  for (let n = segments + 1 - STORED_SEGMENTS; n <= segments; n += 1)
    writeFileSync(
      join(folder, getName(n)),
      gzipSync(buildSegment(`1:${n}`, [getSeconds(n) * 1000 - 500], SEGMENT_BYTES)),
    );

  const database = { id: 1, 'repo-key': 1 };
  const starts = Array.from(
    { length: Math.ceil(segments / SEGMENTS_PER_BACKUP) },
    (_, n) => 1 + n * SEGMENTS_PER_BACKUP,
  );
  const backup = starts.map((n) => ({
    label: `backup-${n}`,
    type: 'full',
    database,
    archive: { start: getName(n), stop: getName(n) },
    lsn: { start: formatLsn(n * SEGMENT_BYTES), stop: formatLsn(n * SEGMENT_BYTES + 256) },
    info: { size: 1, repository: { delta: 1 } },
    timestamp: { stop: getSeconds(n) },
  }));
  const db = [{ ...database, version: String(major), 'system-id': 1 }];
  const archive = [{ id: `${major}-1`, database, max: getName(segments) }];
  writeFileSync(join(folder, 'info'), JSON.stringify([{ status: { code: 0, message: 'ok' }, db, archive, backup }]));

  const folders = [...backup.map(({ label }) => label), 'backup.manifest'].map((name) => [name, {}]);
  writeFileSync(join(folder, 'folders'), JSON.stringify(Object.fromEntries(folders)));
  writeFileSync(join(folder, 'pgbackrest'), SCRIPT, { mode: 0o755 });
}

const SCRIPT = `#!/bin/sh
cd "\${0%/*}"
for last; do :; done
case "$*" in
  version) echo pgBackRest 2.58.0 ;;
  *' info'*) cat info ;;
  *' repo-ls backup/'*) cat folders ;;
  *' repo-ls '*) cat listing ;;
  *' repo-get '*) file="\${last##*/}"; cat "\${file%-*}" ;;
esac
`;
