import { globSync, readFileSync } from 'node:fs';
import { matchesGlob, resolve } from 'node:path';
import { expect, test } from '@jest/globals';

const root = resolve(import.meta.dirname, '../..');

const SIGNS = [
  /isSnapshotReferenceKey/,
  /(?:With\('|includes\('|[!=]== ')(?:\.snapshot\.json|\.dump|pgbackrest:|pg_dump-|snap-|rds-snapshot|ebs-volume)/,
  /\\\.snapshot\\\.json|\^pgbackrest:/,
  /(?:[!=]==| in) (?:SNAPSHOT_CONTENT|PGBACKREST_BACKUP|EBS_VOLUME|VOLUME_CLAIM|CUSTOM_DUMP|PLAIN_DUMP)/,
];

const OWNERS = [
  'src/core/kinds/*',
  // Takes, copies and tests RDS snapshots.
  '{src/{core,aws}/snapshots/*,src/{core,vault}/copies/*,lambdas/{shared/drill-*,drill-*/*,watch-copies/*}}',
  // Tells the two forms of a dump apart, and the two of a volume.
  '{src/io/postgres/**,src/features/restore/{shared/open-artifact.ts,drill/servers.ts,kinds/volume/*}}',
];

test('only the code of a kind of backup recognises it by a suffix, prefix or content type', () => {
  const others = globSync('{src,lambdas}/**/*.ts', { cwd: root }).filter(
    (file) => !OWNERS.some((each) => matchesGlob(file, each)),
  );
  const hasSign = (text: string) => SIGNS.some((sign) => sign.test(text));
  expect(others.filter((file) => hasSign(readFileSync(resolve(root, file), 'utf8')))).toEqual([]);
});
